package workflows

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/workflowtest"
	"clusterctl/e2e/world"
	"clusterctl/phases/backup"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/defrag"
	"clusterctl/phases/workflows/down"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/phases/workflows/replace"
	"clusterctl/phases/workflows/restore"
	"clusterctl/phases/workflows/rotate"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/phases/workflows/up"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

func TestNewerClusterCanBeInspectedButNotChanged(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	workflowtest.StoreFormat(t, o, release.Format{Version: release.NewestFormat + 1, Created: release.Format2, Tool: "v9.0.0"})
	_, refused := up.Apply(t.Context(), o, run.Intent{})
	for command, err := range map[string]error{"up": refused, "down": down.Down(t.Context(), o, down.Options{})} {
		if err == nil || !strings.Contains(err.Error(), "v9.0.0") {
			t.Errorf("%s: error %v", command, err)
		}
	}
	if seen, err := troubleshoot.Status(t.Context(), o); err != nil || len(seen.Hosts) != 2 {
		t.Errorf("status: %d hosts, error %v", len(seen.Hosts), err)
	}
}

func TestVolumeBoundDuringThePromptBlocksHostDeletion(t *testing.T) {
	for name, invoke := range map[string]func(session.Session) (*run.Result, error){
		"up": func(o session.Session) (*run.Result, error) {
			o.Spec.Spec.Workers = nil
			return up.Apply(t.Context(), o, run.Intent{})
		},
		"replace": func(o session.Session) (*run.Result, error) {
			o.Provider = workflowtest.Discarder{Provider: o.Provider}
			return replace.Host(t.Context(), o, replace.Request{Host: workflowtest.Worker, Force: true})
		},
	} {
		o, p, hosts := workflowtest.Living(t)
		p.Answer = func(string) error { workflowtest.BindLocalVolume(hosts, workflowtest.Worker); return nil }
		_, err := invoke(o)
		if err == nil || !strings.Contains(err.Error(), `"local-volumes" check failed on `+workflowtest.Worker) || len(p.Asked) != 1 || len(hosts.Done()) > 0 {
			t.Errorf("%s: error %v, prompts %q, changes %q", name, err, p.Asked, hosts.Done())
		}
	}
}

func TestInvalidComponentArgumentBlocksOnlyRunsThatApplyIt(t *testing.T) {
	o, p, _ := workflowtest.Living(t)
	valid, err := os.ReadFile(o.Spec.File)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(valid), "kubernetes: {", "kubernetes: {apiServerArgs: {enable-admission-plugins: PodSecurityPolicy}, ", 1)
	if _, err := spec.Parse(o.Spec.File, []byte(text+"  network: {podCIDR: none}\n")); spec.Inspectable(err) != nil {
		t.Errorf("a spec with an invalid network is accepted: %v", err)
	}
	_, o.SpecError = spec.Parse(o.Spec.File, []byte(text))
	if o.Spec = spec.Inspectable(o.SpecError); o.Spec == nil {
		t.Fatalf("the spec cannot be inspected: %v", o.SpecError)
	}
	if _, err := up.Apply(t.Context(), o, run.Intent{}); workflowtest.ExitCode(err) != 3 {
		t.Errorf("up: %v", err)
	}
	if kept, err := etcdsnapshot.Take(t.Context(), o, nil); err != nil || len(kept) != 1 || !p.Warned("the spec has errors, but they do not block this command", "PodSecurityPolicy") {
		t.Errorf("backup: %v, error %v", kept, err)
	}
	if _, err := troubleshoot.Status(t.Context(), o); err != nil {
		t.Errorf("status: %v", err)
	}
	if report, err := troubleshoot.Doctor(t.Context(), o); err != nil || !slices.ContainsFunc(report.Findings, func(f finding.Finding) bool { return f.Code == "spec" }) {
		t.Errorf("doctor: %v, error %v", report.Findings, err)
	}
	if err := down.Down(t.Context(), o, down.Options{}); err != nil {
		t.Errorf("down: %v", err)
	}
}

func TestOlderStateDoesNotOverruleNewerKeys(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	elsewhere, _ := workflowtest.Open(t, o.Spec.Path)
	elsewhere.State = state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	workflowtest.NoError(t, os.CopyFS(elsewhere.State.Path(), os.DirFS(o.State.Path())))
	_, err := rotate.Rotate(t.Context(), elsewhere, rekey.Request{Materials: []pki.Material{pki.EncryptionKeys}})
	workflowtest.NoError(t, err)
	hosts.Forget()
	_, err = up.Apply(t.Context(), o, run.Intent{})
	if c, ok := errors.AsType[workflowtest.Coded](err); !ok || c.ExitCode() != 5 || !strings.Contains(err.Error(), "use a copy of the cluster state saved after the last key rotation; if there is none, update this one from the hosts: clusterctl state recover SPEC") {
		t.Errorf("error %v, want one with code 5", err)
	}
	if done := hosts.Done(); len(done) > 0 {
		t.Errorf("done %q", done)
	}
}

func TestExternalEtcdIsNeverChanged(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Spec.Spec.Etcd.External = &spec.ExternalEtcd{Endpoints: []string{"https://etcd.example.com:2379"}, CAFile: "ca.pem", CertFile: "c.pem", KeyFile: "k.pem", Prefix: "/dev"}
	for name, do := range map[string]func() error{
		"restore": func() error {
			_, err := restore.Restore(t.Context(), o, restore.Options{Source: etcdsnapshot.Source{From: backup.Latest}})
			return err
		},
		"prove": func() error {
			_, err := etcdsnapshot.Verify(t.Context(), o, etcdsnapshot.Source{From: backup.Latest})
			return err
		},
		"defrag": func() error { _, err := defrag.Run(t.Context(), o); return err },
	} {
		if err := do(); err == nil || !strings.HasSuffix(err.Error(), "; ask the etcd administrator to use etcdctl or etcdutl") {
			t.Errorf("%s: error %v", name, err)
		}
	}
	if _, err := troubleshoot.Etcd(t.Context(), o); err == nil || !strings.HasSuffix(err.Error(), "; ask the etcd administrator to check the member and its connectivity from the control plane") {
		t.Errorf("status: error %v", err)
	}
}

func TestFullEtcdIsReportedWithItsRepair(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetConditions(world.Conditions{EtcdFull: true})
	free := "reclaim space: clusterctl etcd defrag " + o.Spec.Path
	if _, err := up.Apply(t.Context(), o, run.Intent{}); err == nil || !strings.Contains(err.Error(), "waiting for \"etcd accepts writes\"\nreason: ") || !strings.HasSuffix(err.Error(), "; "+free) {
		t.Errorf("up: %v", err)
	}
	found, err := troubleshoot.Doctor(t.Context(), o)
	if err != nil || !slices.ContainsFunc(found.Findings, func(f finding.Finding) bool {
		return f.Host == workflowtest.CP && strings.Contains(f.Message, "alarm:NOSPACE") && f.Remedy.String() == free
	}) {
		t.Errorf("doctor: %v, %v", found.Findings, err)
	}
}

func TestHalfRestoredEtcdExplainsAFailedBackup(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	hosts.SetConditions(world.Conditions{NoSnapshots: true})
	id, _, err := o.State.Identity()
	if err != nil {
		t.Fatal(err)
	}
	id.Restore = &state.Restore{ID: "1", From: "x.db"}
	if err := o.State.SaveIdentity(id); err != nil {
		t.Fatal(err)
	}
	if _, err := etcdsnapshot.Take(t.Context(), o, nil); err == nil || !strings.Contains(err.Error(), "clusterctl etcd restore "+o.Spec.Path+" --from x.db") {
		t.Errorf("error %v", err)
	}
	found, err := troubleshoot.Doctor(t.Context(), o)
	if err != nil || found.Verdict() == nil || slices.ContainsFunc(found.Findings, func(f finding.Finding) bool { return strings.Contains(f.Remedy.String(), "clusterctl up") }) {
		t.Errorf("findings %v, error %v", found.Findings, err)
	}
}
