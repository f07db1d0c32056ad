package run

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestPlanForKubeadmHostsHasOnlyTheRefusal(t *testing.T) {
	refusal := finding.Finding{Host: "cp", Check: "foreign", Severity: finding.SeverityError}
	for foreign, reduced := range map[string]bool{"/etc/kubernetes/kubelet.conf": true, "/etc/rancher/k3s": false} {
		v := Run{
			fresh: true, Planned: make([]engine.Planned, 1), Observed: cluster.Snapshot{Reports: map[string]observe.Report{"cp": {Foreign: []string{foreign}}}},
			Findings: []finding.Finding{{Host: "cp", Check: "ports", Severity: finding.SeverityError}, refusal},
		}
		if got := v.refuseKubeadm(); got != reduced || reduced != (len(v.Planned) == 0) || reduced != slices.EqualFunc(v.Findings, []finding.Finding{refusal}, finding.Finding.Equal) {
			t.Errorf("%s: reduced %t, findings %v, %d phases", foreign, got, v.Findings, len(v.Planned))
		}
	}
}

func TestMissingBastionDoesNotBlockItsRepair(t *testing.T) {
	away := func(hosts ...string) (out []finding.Finding) {
		for _, h := range hosts {
			out = append(out, finding.Finding{Host: h, Check: "reachable", Severity: finding.SeverityError})
		}
		return out
	}
	bastion := provision.Change{Verb: provision.Create, Kind: "machine", Name: "dev-bastion"}
	cases := map[string]struct {
		change   provision.Change
		findings []finding.Finding
		want     bool
	}{
		"the bastion is gone":          {bastion, away("cp-1", "w-1"), true},
		"a rule is changed":            {provision.Change{Verb: provision.Update, Kind: "firewall rule", Name: "ssh"}, away("cp-1", "w-1"), true},
		"a control plane answers":      {bastion, away("w-1"), false},
		"everything answers":           {bastion, nil, false},
		"hosts are dead":               {provision.Change{Verb: provision.Keep, Kind: "machine", Name: "dev-bastion"}, away("cp-1", "w-1"), false},
		"hosts are dead, one is to go": {provision.Change{Verb: provision.Delete, Kind: "host", Name: "w-2"}, away("cp-1", "w-1"), false},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			v := Run{Machines: []provision.Change{c.change}, Findings: c.findings}
			v.Prepared.Cluster = &cluster.Model{Desired: cluster.Desired{Inventory: inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-1"}, {Name: "w-1"}}}}}
			v.Model().Hosts = map[string]cluster.HostStatus{}
			for _, f := range c.findings {
				v.Model().Hosts[f.Host] = cluster.HostStatus{Condition: cluster.Unknown}
			}
			if got := v.planOnlyInfrastructure(); got != c.want || v.surveyedAll() == c.want {
				t.Errorf("continues: %v, hosts are taken for asked: %v", got, v.surveyedAll())
			}
			if err := finding.Verdict(v.Findings); (err == nil) != (c.want || len(c.findings) == 0) {
				t.Errorf("verdict: %v", err)
			}
		})
	}
}

func TestSinglePhaseCannotUpgrade(t *testing.T) {
	o := starter(t)
	_, err := (&Run{Session: o, Intent: Intent{Phase: "nodes"}, Path: upgrade.Path{Stops: []string{"v1.37.4"}}}).Execute(t.Context())
	if err == nil {
		t.Fatal("the phase was done")
	}
	requireAdvice(t, err.Error(), "; run all phases, or pause after this one: clusterctl upgrade SPEC --pause-after nodes")
}

func TestControlPlanesLeaveOnlyByName(t *testing.T) {
	o := starter(t)
	gone := inventory.Host{Name: "dev-cp-3", Role: inventory.ControlPlane}
	c := &cluster.Model{Desired: cluster.Desired{Spec: o.Spec}, Leaving: []cluster.Leaver{{Host: gone}}}
	err := Removal{}.allows(c)
	if err == nil {
		t.Fatal("it may leave")
	}
	requireAdvice(t, err.Error(), "dev-cp-3; to confirm the removal: clusterctl up SPEC --allow-remove dev-cp-3; or set spec.allowRemove: [dev-cp-3]")
	for name, confirmed := range map[string]bool{"dev-cp-2": false, "dev-cp-3": true} {
		o.Spec.Spec.AllowRemove = []string{name}
		if err := (&Run{Prepared: inputs.Prepared{Cluster: c}}).Unconfirmed(); (err == nil) != confirmed {
			t.Errorf("allowRemove: [%s]: error %v", name, err)
		}
	}
	o.Spec.Spec.AllowRemove = nil
	if err := (Removal{Allow: []string{"dev-cp-3"}}).allows(c); err != nil {
		t.Error(err)
	}
	v := Run{Prepared: inputs.Prepared{Cluster: c}, Refusals: []finding.Finding{finding.Refusal("dev-cp-1", "etcd's data is gone", nil)}}
	if err := v.Permitted(); err == nil || strings.Contains(err.Error(), "--allow-remove") {
		t.Errorf("it may leave by name, though that is refused: %v", err)
	}
	c.Inventory.Hosts = []inventory.Host{{Name: "dev-new-1"}} // at the same address
	if err = (Removal{Allow: []string{"dev-cp-3"}}).allows(c); err == nil {
		t.Fatal("two containers have one address")
	}
	requireAdvice(t, err.Error(), "; then add the new host back and run \"up\" again")
}

func TestObjectsThatHoldDataStayAndAreNamed(t *testing.T) {
	o := starter(t)
	v := Run{Prepared: inputs.Prepared{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: o.Spec},
		Obsolete: []resource.NoObject{{Name: "Namespace//shop", Data: resource.HoldsData + "everything in the namespace"}}}}}
	restore := Run{Prepared: v.Prepared, Intent: Intent{Runbook: []engine.Phase{{Name: "backup"}}}}
	if restore.noteKept(); len(restore.Notes) > 0 {
		t.Errorf("notes of a restore: %q", restore.Notes)
	}
	if v.noteKept(); len(v.Notes) != 1 || !strings.Contains(v.Notes[0].String(), "deleting it would destroy everything in the namespace") {
		t.Fatalf("notes %q", v.Notes)
	}
	requireAdvice(t, v.Notes[0].String(), "; to delete the Namespace anyway: clusterctl up SPEC --purge")
}

func TestUnrenderedReleaseAsksForASecondRun(t *testing.T) {
	want := "Helm release shop/web are not known until its chart renders; if you removed objects from the spec, run \"up\" twice to delete them"
	c := &cluster.Model{Desired: cluster.Desired{Addons: []addon.Addon{{Own: true, Objects: []resource.Resource{resource.Release{Namespace: "shop", Name: "web", Unrendered: true}}}}},
		Running: cluster.Versions{"cp-1": {"kube-apiserver": "v1.37.4"}}}
	r := Run{Prepared: inputs.Prepared{Cluster: c}}
	r.noteAddons()
	if got := r.Notes.Error(); !strings.HasSuffix(got, want) {
		t.Errorf("note %q, want one that ends in %q", got, want)
	}
}

func TestNodeOfARecreatedMachineNeedsNoSecondConfirmation(t *testing.T) {
	var steps []plan.Step
	for _, name := range []string{"recreated", "other"} {
		steps = append(steps, plan.Step{Key: resource.NoNode{Name: name}.Key(), Verb: plan.Delete}, plan.Step{Key: resource.Node{Host: name}.Key(), Verb: plan.Create})
	}
	now := Run{Planned: []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}}}}}}
	more := now.beyond(&Run{Prepared: inputs.Prepared{Cluster: &cluster.Model{}}, Absent: map[string]cluster.HostCondition{"recreated": cluster.NotCreated}})
	if len(more) != 2 || more[0].Key.Name != "other" || more[1].Key.Name != "other" {
		t.Errorf("unconfirmed steps: %+v", more)
	}
}

func starter(t *testing.T) session.Session {
	t.Helper()
	s, err := spec.Parse("dev.yaml", spec.Example("local"))
	if err != nil {
		t.Fatal(err)
	}
	return session.Session{Spec: s}
}

func requireAdvice(t *testing.T, text, advice string) {
	t.Helper()
	if want := strings.ReplaceAll(advice, "SPEC", "dev.yaml"); !strings.HasSuffix(text, want) {
		t.Errorf("%q does not end in %q", text, want)
	}
}
