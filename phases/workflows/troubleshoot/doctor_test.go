package troubleshoot

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/bundle"
	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/e2e/workflowtest"
	"clusterctl/e2e/world"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func TestDoctorReportsNoDriftForStoppedHosts(t *testing.T) {
	var steps []plan.Step
	for _, r := range []resource.Resource{resource.NoFile{Host: "cp-1", Path: "/etc/x"}, resource.NoObject{Name: "ConfigMap/shop/a"}} {
		steps = append(steps, plan.Step{Key: r.Key(), Verb: plan.Delete, Want: r})
	}
	changes := []provision.Change{{Verb: provision.Start, Kind: "host", Name: "cp-1"}}
	v := &run.Run{Machines: changes, Absent: run.Absent(changes)}
	if got := driftOf(v, steps); len(got) != 1 || !strings.HasSuffix(got[0].Message, "would start host cp-1") {
		t.Errorf("findings: %v", got)
	}
}

func TestDoctorDefersDriftWhileAMemberLacksItsData(t *testing.T) {
	const name = "cp-1"
	permit, unit := resource.File{Host: name, Path: etcd.PermitPath}, resource.Unit{Host: name, Name: "etcd.service"}
	steps := []plan.Step{{Key: permit.Key(), Verb: plan.Create, Want: permit}, {Key: unit.Key(), Verb: plan.Start, Want: unit}}
	v := &run.Run{Refusals: []finding.Finding{{Host: name}}}
	const want = "first follow the advice for each [refused] error; review: clusterctl plan dev.yaml; apply the spec: clusterctl up dev.yaml"
	if got := driftOf(v, steps); len(got) != 1 || strings.Contains(got[0].Message, etcd.PermitPath) || got[0].Remedy.String() != want {
		t.Errorf("findings: %v", got)
	}
}

func TestDoctorReportsDrift(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	found, err := Doctor(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(found.Findings, func(f finding.Finding) bool { return f.Check == "drift" })
	if i < 0 || found.Findings[i].Host != workflowtest.Worker || !strings.Contains(found.Findings[i].Message, workflowtest.Forwarding) || found.Verdict() == nil ||
		!strings.HasSuffix(found.Findings[i].Remedy.String(), "; apply the spec: clusterctl up "+o.Spec.Path) {
		t.Errorf("findings %v, verdict %v", found.Findings, found.Verdict())
	}
}

func TestSlowEtcdDiskIsReported(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetConditions(world.Conditions{SlowDisk: true})
	seen, err := Doctor(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	r := seen.Run
	upgrading, err := check.Plan(t.Context(), check.Up, check.Input{Env: r.Env, Observed: r.Observed, State: o.State, Path: upgrade.Path{Stops: []string{"v1.37.4"}},
		OpenBundle: func(string, string) (*bundle.Bundle, error) { return nil, &bundle.NotBuiltError{} }}) // No binary is run.
	workflowtest.NoError(t, err)
	for command, found := range map[string][]finding.Finding{"doctor": seen.Findings, "upgrade": upgrading} {
		slow := slices.DeleteFunc(slices.Clone(found), func(f finding.Finding) bool { return f.Remedy.String() != "move etcd to a faster or dedicated disk" })
		if len(slow) != 1 || slow[0].Host != workflowtest.CP || slow[0].Severity != finding.SeverityWarning {
			t.Errorf("%s: findings %v", command, found)
		}
	}
}

func TestEvidenceChoosesTheStep(t *testing.T) {
	o := workflowtest.Empty(t, "local")
	const log = "read the unit's log"
	crash := func(lastError string) finding.Finding {
		return finding.Finding{Host: "a", Code: status.CrashCode + "containerd.service", Reported: lastError, Remedy: remedy.Do(log)}
	}
	for _, c := range []struct {
		problem finding.Finding
		drifted string // a file
		want    string
	}{
		{finding.Finding{Host: "a", Message: "node a is NotReady"}, "/etc/motd", "read the host's log: clusterctl ssh SPEC a --root -- journalctl -n 50"},
		{finding.Finding{Scope: finding.SymptomOf(finding.API)}, "", "read all the evidence: clusterctl doctor SPEC --all"},
		{crash("exit status 1"), "/etc/motd", "the cause is unknown; " + log},
		{crash("exit status 1"), "/etc/containerd/config.toml", log + "; undo the host's drift from the spec: clusterctl up SPEC"},
		{crash("panic: invalid freelist page"), "", log + "; if that error points to damaged data in /var/lib/containerd, replace the host: clusterctl replace SPEC a --force"},
		{crash("panic: No space left on device"), "/etc/containerd/config.toml",
			"free up space or inodes on the full file system; if none is full, raise the inotify limits; show the details on the host: clusterctl ssh SPEC a --root -- df --human-readable --output=target,avail,iavail"},
		{finding.Finding{Host: "a", Code: status.SandboxCode, Reported: "pod shop/database: no IP addresses available", Remedy: remedy.Do(log)}, "", "the cause is unknown; " + log},
		{crash("read-only file system"), "", "check the disk for errors, and remount its file system for writing; show the details on the host: clusterctl ssh SPEC a --root -- findmnt --options ro"},
		{crash("input/output error"), "", "check the host's disks for errors; show the details on the host: clusterctl ssh SPEC a --root -- journalctl --dmesg --priority=warning -n 50"},
		{crash("bind: address already in use"), "", "stop the other process that listens on that port; show the details on the host: clusterctl ssh SPEC a --root -- ss -ltnp"},
		{crash("too many open files"), "", "raise the limit of open files or of inotify instances; show the details on the host: clusterctl ssh SPEC a --root -- sysctl fs.file-nr fs.inotify"},
		{crash("fork/exec /bin/x: resource temporarily unavailable"), "", "raise the limit of tasks or process IDs, or end the processes that use them up; show the details on the host: clusterctl ssh SPEC a --root -- systemd-cgtop --batch --iterations=1 --order=tasks"},
		{crash("no IP addresses available in range set"), "", "if the node has fewer pods than addresses, delete the reservations of the pods that are gone; show the details on the host: clusterctl ssh SPEC a --root -- ls -lR /var/lib/cni/networks"},
		{crash("cannot allocate memory"), "", "free up memory on the host; show the details on the host: clusterctl ssh SPEC a --root -- ps -eo rss,comm --sort=-rss"},
	} {
		desired := cluster.Desired{Spec: o.Spec, Inventory: inventory.Inventory{ExternalEtcd: true, Hosts: []inventory.Host{{Name: "a", Role: inventory.Worker}}}}
		v := run.Run{Session: o, Prepared: inputs.Prepared{Cluster: &cluster.Model{Desired: desired}}}
		if file := (resource.File{Host: "a", Path: c.drifted}); c.drifted != "" {
			v.Planned = planOf([]plan.Step{{Key: file.Key(), Verb: plan.Update, Want: file}})
		}
		workflowtest.RequireAdvice(t, o, problems(&v, status.Status{Problems: []finding.Finding{c.problem}})[0].Remedy.String(), c.want)
	}
}

func TestAUnitThatSystemdRestartsIsNoDrift(t *testing.T) {
	unit := resource.Unit{Host: "cp-1", Name: "kubelet.service"}
	for state, want := range map[string]int{"activating": 0, "failed": 1} {
		v := &run.Run{Observed: cluster.Snapshot{Vitals: map[string]observe.Vitals{"cp-1": observe.ParseVitals("down kubelet.service " + state)}}}
		got := driftOf(v, []plan.Step{{Key: unit.Key(), Verb: plan.Start, Want: unit, Have: resource.Fact{Failing: true}}})
		if len(got) != want || len(driftedParts(v)) != want {
			t.Errorf("%s: findings %v, parts %v", state, got, driftedParts(v))
		}
	}
}

func TestDoctorDoesNotAdviseUpForAnOutdatedCheckout(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	workflowtest.AddNode(hosts, "worker-2", corev1.ConditionTrue)
	report, err := Doctor(t.Context(), o)
	errs := slices.DeleteFunc(report.Findings, func(f finding.Finding) bool { return !f.Blocks() })
	if err != nil || len(errs) != 1 || errs[0].Check != finding.StaleState {
		t.Errorf("errors %v, error %v", errs, err)
	}
}

// driftOf returns the drift of a cluster with one control plane, whose plan has the steps.
func driftOf(r *run.Run, steps []plan.Step) []finding.Finding {
	r.Spec = &spec.Cluster{Path: "dev.yaml"}
	r.Prepared.Cluster = &cluster.Model{Desired: cluster.Desired{Spec: r.Spec, Inventory: inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-1", Role: inventory.ControlPlane}}}}}
	r.Planned = planOf(steps)
	return drift(r)
}

func planOf(steps []plan.Step) []engine.Planned {
	return []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}}}}}
}
