package workflows

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/adoption"
	"clusterctl/phases/workflows/defrag"
	"clusterctl/phases/workflows/down"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/phases/workflows/reboot"
	"clusterctl/phases/workflows/recovery"
	"clusterctl/phases/workflows/replace"
	"clusterctl/phases/workflows/restore"
	"clusterctl/phases/workflows/rotate"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/phases/workflows/up"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/spec"
)

// leaveUnfinished stores the record of an operation. It returns a part of the operation's message.
func leaveUnfinished(t *testing.T, o session.Session, kind pending.Kind) string {
	t.Helper()
	id, _, err := o.State.Identity()
	run := func(result, pause string) error {
		journal, _ := o.State.Journal()
		journal.Rollout.PauseAfter = pause
		return errors.Join(journal.Begin(time.Now(), "1", "upgrade"), journal.End(time.Now(), "1", "upgrade", result, nil), journal.Close())
	}
	stages := map[pending.Kind]state.AdoptionStage{pending.PartialAdoption: state.Converting, pending.OpenAdoption: state.Converted, pending.FinalizingAdoption: state.Finalizing}
	switch kind {
	case pending.InterruptedRestore:
		id.Restore = &state.Restore{ID: "now", Former: []string{id.EtcdClusterID}}
	case pending.PartialAdoption, pending.OpenAdoption, pending.FinalizingAdoption:
		id.Adoption = &state.Adoption{Stage: stages[kind], Expires: time.Now().Add(time.Hour), Settings: cluster.AdoptionSettings(o.Spec)}
	case pending.Revocation:
		id.Leaked = []string{"kubeconfig"}
	case pending.Rotation:
		keys, _ := o.Keys()
		err = errors.Join(keys.Introduce(pki.Material(pki.FrontProxyCA), "", time.Now(), o.Rand), o.State.SaveSecrets(keys))
	case pending.PausedUpgrade:
		err = run(state.Done, workflowtest.CP)
	case pending.StoppedRollout:
		err = run(state.Failed, "")
	case pending.RollingReboot:
		err = o.State.SaveReboot(state.Reboot{Started: time.Now(), Hosts: map[string]state.HostReboot{workflowtest.CP: {Done: true}}})
	case pending.Replacement:
		err = o.State.SaveReplacement(state.Replacement{Host: workflowtest.Worker})
	}
	if err := errors.Join(err, o.State.SaveIdentity(id)); err != nil {
		t.Fatal(err)
	}
	list, err := o.Unfinished()
	if err != nil || len(list) != 1 || list[0].Kind != kind {
		t.Fatalf("unfinished operations %+v, error %v", list, err)
	}
	return list[0].Message
}

// invoke runs the command of a row up to its prompt.
func invoke(t *testing.T, o session.Session, c command.Command) (err error) {
	ctx, etcdCA := t.Context(), []pki.Material{pki.Material(pki.EtcdCA)}
	switch o.Invocation = string(c); c {
	case command.Up:
		_, err = up.Apply(ctx, o, run.Intent{})
	case command.RotateCertificates:
		_, err = rotate.Rotate(ctx, o, rekey.Request{Materials: []pki.Material{pki.Leaves}})
	case command.RotateKeys:
		_, err = rotate.Rotate(ctx, o, rekey.Request{Materials: etcdCA})
	case command.Revoke:
		_, err = rotate.Revoke(ctx, o, "etcd", etcdCA)
	case command.RecoverCerts:
		_, err = rotate.Rotate(ctx, o, rekey.Request{})
	case command.RecoverState:
		o.RecordStop(ctx, workflowtest.ErrNo) // Only a recovery that has stopped runs on a current state.
		_, err = recovery.Recover(ctx, o)
	case command.Reboot:
		_, err = reboot.Hosts(ctx, o, reboot.Request{}, func(reboot.Plan) error { return nil })
	case command.Replace:
		_, err = replace.Host(ctx, o, replace.Request{Host: workflowtest.Worker, Force: true})
	case command.ReplaceOutdated:
		o.Provider = outdatedWorker{o.Provider}
		_, err = replace.Outdated(ctx, o, replace.Roll{NoSurge: true})
	case command.Backup:
		_, err = etcdsnapshot.Take(ctx, o, nil)
	case command.Defragment:
		_, err = defrag.Run(ctx, o)
	case command.Import:
		file := filepath.Join(t.TempDir(), "objects.yaml")
		workflowtest.NoError(t, os.WriteFile(file, []byte("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"), 0o600))
		_, err = etcdsnapshot.Import(ctx, o, file)
	case command.Restore:
		id, _, _ := o.State.Identity()
		file := filepath.Join(t.TempDir(), "etcd.db")
		workflowtest.WriteSnapshot(t, file, &backup.Record{ClusterUID: id.ClusterUID})
		_, err = restore.Restore(ctx, o, restore.Options{Source: etcdsnapshot.Source{From: file}})
	case command.Adopt:
		if id, _, _ := o.State.Identity(); id.Adoption == nil {
			err = o.State.SaveAdoption(&state.Adoption{Stage: state.Finalizing})
		}
		if err == nil {
			_, err = adoption.Finalize(ctx, o)
		}
	case command.Down:
		err = down.Down(ctx, o, down.Options{})
	default:
		t.Fatalf("no test invokes %q", c)
	}
	return err
}

// outdatedWorker is a provider whose worker differs from the spec.
type outdatedWorker struct{ provision.Provider }

func (outdatedWorker) Preview(context.Context, *spec.Cluster) ([]provision.Change, error) {
	return []provision.Change{{Verb: provision.Replace, Kind: "host", Name: workflowtest.Worker}}, nil
}

func TestUnfinishedOperationsAdmitCommandsAsTheTableSays(t *testing.T) {
	base, _, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, "net.ipv4.ip_forward", "0") // Every plan has a step, and so a prompt.
	for _, row := range pending.Table() {
		for i, kind := range pending.Kinds() {
			t.Run(string(row.Command)+"/"+string(kind), func(t *testing.T) {
				o, p := workflowtest.Open(t, base.Spec.Path)
				o.State, p.Answer = state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev"), func(string) error { return workflowtest.ErrNo }
				if err := os.CopyFS(o.State.Path(), os.DirFS(base.State.Path())); err != nil {
					t.Fatal(err)
				}
				message, rule := leaveUnfinished(t, o, kind), row.Rules[i]
				hosts.Forget()
				err := invoke(t, o, row.Command)
				refused := workflowtest.Says(err, fmt.Sprintf("%s, so %q cannot run", message, row.Command))
				warned := p.Warned(message) || slices.ContainsFunc(p.Found, func(f finding.Finding) bool { return f.Message == message })
				announced := strings.Contains(fmt.Sprint(p.Found), "applies the spec to the remaining hosts")
				changed := len(hosts.Done()) > 0 && (refused || row.Command != command.Import) // An import has no prompt.
				passesPause := kind == pending.PausedUpgrade && rule == pending.Continue && row.Command != command.Up
				if refused != (rule == pending.Refuse) || warned != (rule == pending.Warn) || announced != passesPause || refused && len(p.Asked) > 0 || changed {
					t.Errorf("want %s; error %v, findings %v, prompts %q, changes %q", rule, err, p.Found, p.Asked, hosts.Done())
				}
			})
		}
	}
}

func TestPauseThatBeginsDuringThePromptStopsAKeyRotation(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	p.Answer = func(string) error { leaveUnfinished(t, o, pending.PausedUpgrade); return nil }
	err := invoke(t, o, command.RotateKeys)
	if keys, _ := o.Keys(); !workflowtest.Says(err, "an upgrade is paused") || len(hosts.Done()) > 0 || len(keys.Unfinished()) > 0 {
		t.Errorf("error %v, changes %q", err, hosts.Done())
	}
}

func TestUpAbandonsAReboot(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	leaveUnfinished(t, o, pending.RollingReboot)
	_, err := up.Apply(t.Context(), o, run.Intent{})
	if list, _ := o.Unfinished(); err != nil || len(list) > 0 {
		t.Errorf("error %v, unfinished operations %+v", err, list)
	}
}

func TestCertificateRotationLeavesSpecChangesUnapplied(t *testing.T) {
	o, p, _ := workflowtest.Living(t)
	o.Spec.Spec.Kubernetes.APIServerArgs, p.Answer = map[string]string{"event-ttl": "2h"}, func(string) error { return workflowtest.ErrNo }
	_, err := rotate.Rotate(t.Context(), o, rekey.Request{Materials: []pki.Material{pki.Leaves}})
	var steps string
	for _, phase := range p.Plans[0].Phases {
		for _, h := range phase.Hosts {
			for _, s := range h.Steps {
				steps += s.Describe() + "\n"
			}
		}
	}
	if strings.Contains(steps, "kube-apiserver.service") || !strings.Contains(steps, components.Certificates[pki.APIServer].Path) {
		t.Errorf("error %v, steps:\n%s", err, steps)
	}
}

func TestRevocationIsReportedUntilItHasFinished(t *testing.T) {
	const want = "the leaked kubeconfig credential may still work, because its revocation has not finished; finish the revocation: clusterctl certs revoke SPEC --leaked kubeconfig"
	o, _, hosts := workflowtest.Living(t)
	ctx, interrupt := context.WithCancel(t.Context())
	hosts.Break(interrupt)
	_, err := rotate.Revoke(ctx, o, "kubeconfig", []pki.Material{pki.Material(pki.ClusterCA)})
	workflowtest.RequireAdvice(t, o, fmt.Sprint(err), want)
	o, _ = workflowtest.Open(t, o.Spec.Path)
	seen, statusErr := troubleshoot.Status(t.Context(), o)
	v, err := up.Preview(t.Context(), o, run.Intent{})
	if err := errors.Join(statusErr, err); err != nil {
		t.Fatal(err)
	}
	workflowtest.RequireAdvice(t, o, seen.Problems[0].Text(), want)
	workflowtest.RequireAdvice(t, o, strings.Join(v.Plan().Warnings, "\n"), want)
}
