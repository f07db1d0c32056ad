package up

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/sim"
	"clusterctl/e2e/standin/buckettest"
	"clusterctl/e2e/workflowtest"
	"clusterctl/e2e/world"
	"clusterctl/phases/backup"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/storage/state/bucket"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

func TestEmptyPlanNeedsNoConfirmation(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	r, err := Apply(t.Context(), o, run.Intent{})
	if err != nil || r == nil || r.Kubeconfig == "" {
		t.Fatalf("result %+v, error %v", r, err)
	}
	if len(p.Asked)+len(p.Plans)+len(hosts.Done()) > 0 {
		t.Errorf("asked %q, shown %d plans, done %q", p.Asked, len(p.Plans), hosts.Done())
	}
}

func TestUpDoesWhatWasConfirmedAndNothingElse(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	if _, err := Apply(t.Context(), o, run.Intent{}); err != nil {
		t.Fatal(err)
	}
	if len(p.Plans) != 1 || len(p.Asked) != 1 {
		t.Errorf("%d plans, asked %q", len(p.Plans), p.Asked)
	}
	if want := []string{workflowtest.Worker + ": sysctl " + workflowtest.Forwarding}; !slices.Equal(hosts.Done(), want) {
		t.Errorf("done %q, want %q", hosts.Done(), want)
	}
}

func TestNothingIsDoneWithoutAYes(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	p.Answer = func(string) error { return workflowtest.ErrNo }
	if _, err := Apply(t.Context(), o, run.Intent{}); !errors.Is(err, workflowtest.ErrNo) || len(hosts.Done()) > 0 {
		t.Errorf("error %v, done %q", err, hosts.Done())
	}
}

func TestLargerPlanIsConfirmedAgain(t *testing.T) {
	for _, second := range []error{nil, workflowtest.ErrNo} {
		o, p, hosts := workflowtest.Living(t)
		hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
		p.Answer = func(string) error {
			if len(p.Asked) == 1 {
				hosts.SetSysctl(workflowtest.CP, workflowtest.Forwarding, "0")
				return nil
			}
			return second
		}
		_, err := Apply(t.Context(), o, run.Intent{})
		if !errors.Is(err, second) || len(p.Plans) != 2 || len(p.Asked) != 2 || !p.Warned("the plan now also includes", workflowtest.Forwarding) {
			t.Errorf("error %v, %d plans, asked %q, events %+v", err, len(p.Plans), p.Asked, p.Events)
		}
		if want := map[error]int{nil: 2, workflowtest.ErrNo: 0}[second]; len(hosts.Done()) != want {
			t.Errorf("done %q, want %d", hosts.Done(), want)
		}
	}
}

func TestSmallerPlanNeedsNoSecondConfirmation(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.CP, workflowtest.Forwarding, "0")
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	p.Answer = func(string) error { hosts.SetSysctl(workflowtest.CP, workflowtest.Forwarding, "1"); return nil }
	if _, err := Apply(t.Context(), o, run.Intent{}); err != nil || len(p.Asked) != 1 || len(hosts.Done()) != 1 {
		t.Errorf("error %v, asked %q, done %q", err, p.Asked, hosts.Done())
	}
}

func TestUpWarnsIfPodsCannotResolveExternalNames(t *testing.T) {
	for _, isolated := range []bool{false, true} {
		o, p, hosts := workflowtest.Living(t)
		hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
		hosts.SetConditions(world.Conditions{NoUpstreamDNS: isolated})
		if _, err := Apply(t.Context(), o, run.Intent{}); err != nil || p.Warned("cannot resolve external names", "; set spec.network.upstreamDNS to working name servers, then run: clusterctl up "+o.Spec.Path) != isolated {
			t.Errorf("isolated %v: error %v, events %+v", isolated, err, p.Events)
		}
	}
}

func TestLockIsReportedBeforeThePlan(t *testing.T) {
	spoil := map[string]func(session.Session, *sim.Cluster){
		"something is to be done": func(_ session.Session, hosts *sim.Cluster) {
			hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
		},
		"a check finds an error": func(_ session.Session, hosts *sim.Cluster) { hosts.SetProcessor(workflowtest.Worker, "x86_64") },
	}
	for name, spoil := range spoil {
		for _, here := range []bool{true, false} {
			o, p, hosts := workflowtest.Living(t)
			spoil(o, hosts)
			other, _ := workflowtest.Open(t, o.Spec.Path)
			release, by := workflowtest.LockedBy(t, other, here)
			_, err := Apply(t.Context(), o, run.Intent{})
			release()
			do := map[bool]string{true: "or stop its process to release the lock", false: "or release the lock: clusterctl unlock SPEC"}[here]
			if c, ok := errors.AsType[workflowtest.Coded](err); !ok || c.ExitCode() != 5 || !strings.Contains(err.Error(), by) || !strings.HasSuffix(err.Error(), do) {
				t.Errorf("%s: error %v, want one with code 5 that names %s", name, err, by)
			}
			if len(p.Plans)+len(p.Found)+len(p.Asked)+len(hosts.Done()) > 0 {
				t.Errorf("%s: %d plans, findings %v, asked %q, done %q", name, len(p.Plans), p.Found, p.Asked, hosts.Done())
			}
		}
	}
}

func TestWhatStopsARunDecidesItsExitCode(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(cancel func(), hosts *sim.Cluster)
		want  int
	}{
		"nothing":                 {func(func(), *sim.Cluster) {}, 0},
		"a setting is made right": {func(_ func(), hosts *sim.Cluster) { hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0") }, 0},
		"a check finds an error":  {func(_ func(), hosts *sim.Cluster) { hosts.SetProcessor(workflowtest.Worker, "x86_64") }, 1},
		"a step fails": {func(_ func(), hosts *sim.Cluster) {
			hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
			hosts.Break(func() {})
		}, 1},
		"somebody stops it in the middle": {func(cancel func(), hosts *sim.Cluster) {
			hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
			hosts.Break(cancel)
		}, 130},
	} {
		t.Run(name, func(t *testing.T) {
			o, _, hosts := workflowtest.Living(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			c.spoil(cancel, hosts)
			_, err := Apply(ctx, o, run.Intent{})
			code := 0
			if err != nil {
				code = 1
			}
			if e, ok := errors.AsType[workflowtest.Coded](err); ok {
				code = e.ExitCode()
			}
			if err != nil && ctx.Err() != nil {
				code = 130
			}
			if code != c.want {
				t.Errorf("code %d, want %d: %v", code, c.want, err)
			}
		})
	}
}

func TestUnreachableControlPlaneStopsTheRunAndAWorkerDoesNot(t *testing.T) {
	for _, name := range []string{workflowtest.CP, workflowtest.Worker} {
		o, p, hosts := workflowtest.Living(t)
		hosts.Stop(name)
		r, err := Apply(t.Context(), o, run.Intent{})
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s is away: error %v", name, err)
		}
		if away, ok := errors.AsType[*host.UnreachableError](err); name == workflowtest.Worker && (!ok || away.Host != name) {
			t.Errorf("%s is away: error %v", name, err)
		}
		if (r != nil) != (name == workflowtest.Worker) || r != nil && (r.Hosts != 2 || r.Skipped != 1) {
			t.Errorf("%s is away: result %+v", name, r)
		}
		if !slices.ContainsFunc(p.Found, func(f finding.Finding) bool { return f.Host == name && f.Check == "reachable" }) {
			t.Errorf("%s is away: findings %v", name, p.Found)
		}
	}
}

func TestUnknownPauseIsRefused(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	_, err := Apply(t.Context(), o, run.Intent{PauseAfter: "lunch"})
	if c, ok := errors.AsType[workflowtest.Coded](err); !ok || c.ExitCode() != 3 || !strings.Contains(err.Error(), "vacate, os, bundle") {
		t.Errorf("error %v, want one with code 3 that names the phases", err)
	}
}

func TestUnlistedNodeIsReportedByUp(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	hosts.Store(workflowtest.CP, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "returned"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady}}}})
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	p.Answer = func(string) error { return workflowtest.ErrNo }
	if _, err := Apply(t.Context(), o, run.Intent{}); !errors.Is(err, workflowtest.ErrNo) {
		t.Fatalf("error %v, want the prompt", err)
	}
	workflowtest.RequireAdvice(t, o, p.Found[len(p.Found)-1].Text(), `keep new pods away from it: clusterctl kubectl SPEC -- cordon returned; to clean up its host, add the host to the spec, run "up", and remove it again`)
}

// machines is a provider that has made none yet, and cannot make any.
type machines struct{ asked int }

func (*machines) Inventory(_ context.Context, s *spec.Cluster) (inventory.Inventory, error) {
	return local.Plan(s)
}

func (m *machines) Preview(ctx context.Context, s *spec.Cluster) ([]provision.Change, error) {
	inv, err := m.Inventory(ctx, s)
	var out []provision.Change
	for _, h := range inv.Hosts {
		out = append(out, provision.Change{Verb: provision.Create, Kind: "host", Name: h.Name})
	}
	return out, err
}

func (m *machines) Ensure(context.Context, *spec.Cluster, event.Sink) (inventory.Inventory, error) {
	m.asked++
	return inventory.Inventory{}, errNoMachines
}

func (*machines) Destroy(context.Context, *spec.Cluster, event.Sink) error { return nil }

var errNoMachines = errors.New("out of machines")

func TestSecondConcurrentCreationProvisionsNothing(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	url := buckettest.Start(t, workflowtest.Root()+"/e2e/standin/s3")
	text := string(spec.Example("local"))
	founder := func() (*machines, *run.Run) {
		path := filepath.Join(t.TempDir(), "dev.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		o, _ := workflowtest.Open(t, path)
		store, err := bucket.Open(t.Context(), bucket.Place{Endpoint: url, Region: "us-east-1", Bucket: buckettest.Bucket})
		if err != nil {
			t.Fatal(err)
		}
		m := &machines{}
		o.Provider, o.State.Shared, o.State.Sealed.Unencrypted = m, store, true
		v, err := Preview(t.Context(), o, run.Intent{WithoutBundle: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(v.Close)
		return m, v
	}
	ones, seenByOne := founder()
	twos, seenByTwo := founder()
	if _, err := seenByOne.Execute(t.Context()); !errors.Is(err, errNoMachines) || ones.asked != 1 {
		t.Fatalf("the first founder: error %v, machines asked for %d times", err, ones.asked)
	}
	_, err := seenByTwo.Execute(t.Context())
	if lost, changed := errors.AsType[*state.ChangedError](err); !changed || twos.asked > 0 || lost.ExitCode() != 5 {
		t.Errorf("the second founder: error %v, machines asked for %d times", err, twos.asked)
	}
	agains, seenAgain := founder() // as the error says
	if _, err := seenAgain.Execute(t.Context()); !errors.Is(err, errNoMachines) || agains.asked != 1 {
		t.Errorf("run again: error %v, machines asked for %d times", err, agains.asked)
	}
	if first, joined := seenByOne.Prepared.Cluster.Secrets, seenAgain.Prepared.Cluster.Secrets; first.ClusterUID() != joined.ClusterUID() {
		t.Error("run again it has other keys than the first founder")
	}
}

func TestSnapshotBeforeAChangeIsUploaded(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	to := &uploads{}
	o.Copies, o.State.Sealed.Unencrypted = to, true
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	o.Spec.Spec.Host.IgnorePreflight = []string{backup.OffSiteCheck}
	_, err := Apply(t.Context(), o, run.Intent{Remove: run.Removal{Purge: true}})
	if err != nil || !slices.Contains(to.names, ".db") || !slices.Contains(to.names, ".json") {
		t.Errorf("copied %q, %v", to.names, err)
	}
}

// uploads is a place for copies that notes what comes.
type uploads struct {
	backup.Copies
	names []string
}

func (u *uploads) String() string { return "s3://backups/" }

func (u *uploads) Upload(name, _ string) error {
	u.names = append(u.names, filepath.Ext(name))
	return nil
}
