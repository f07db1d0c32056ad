package replace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

// pool is the view of a healthy cluster with the workers dev-w-1 and following, which a test then damages.
type pool struct {
	run.Run
	now     time.Time
	begun   state.Replacement
	deleted []string
}

func (p *pool) deleteNode(name string) {
	p.Prepared.Cluster.Hosts[name] = cluster.HostStatus{Condition: cluster.NotReady}
}

func (p *pool) setNode(name string, ready corev1.ConditionStatus, since time.Duration) {
	s := cluster.HostStatus{Condition: cluster.NotReady, Registered: true, NodeSince: p.now.Add(-since)}
	if ready == corev1.ConditionTrue {
		s.Condition, s.NodeReady = cluster.Healthy, true
	}
	p.Prepared.Cluster.Hosts[name] = s
}

func (p *pool) fail(minutes time.Duration, names ...string) {
	for _, name := range names {
		p.setNode("dev-"+name, corev1.ConditionUnknown, minutes*time.Minute)
	}
}

func (p *pool) planStart(host string) {
	unit := resource.Unit{Host: host, Name: "kubelet.service"}
	batch := plan.Batch{Hosts: []string{host}, Steps: map[string][]plan.Step{host: {{Verb: plan.Start, Key: unit.Key(), Want: unit}}}}
	p.Planned = append(p.Planned, engine.Planned{Waves: []engine.PlannedWave{{Batches: []plan.Batch{batch}}}})
}

func (p *pool) planHost(verb provision.Verb, name string) {
	p.Machines = append(p.Machines, provision.Change{Verb: verb, Kind: "host", Name: name})
}

func (p *pool) examine() diagnosis {
	return examine(&p.Run, p.begun, p.deleted, p.now, DefaultNotReadyFor)
}

func healthyPool(t *testing.T, workers int) *pool {
	t.Helper()
	s, err := spec.Parse("dev.yaml", fmt.Appendf(nil, `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {aws: {region: eu-central-1, zones: [eu-central-1a, eu-central-1b], access: {sshFrom: [198.51.100.0/24]}}}
  controlPlane: {replicas: 3}
  workers: [{name: w, replicas: %d}]
`, workers))
	if err != nil {
		t.Fatal(err)
	}
	inv, err := layout.Planned(s)
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster.Model{Desired: cluster.Desired{Spec: s, Inventory: inv, Recorded: cluster.Recorded{Before: inv}}, Hosts: map[string]cluster.HostStatus{}}
	p := &pool{now: time.Now()}
	p.Prepared.Cluster, p.Observed.Nodes = c, &corev1.NodeList{}
	for _, h := range inv.Hosts {
		p.setNode(h.Name, corev1.ConditionTrue, time.Hour)
	}
	return p
}

func TestReplaceUnhealthySelectsWorkers(t *testing.T) {
	const w1 = "dev-w-1"
	for name, c := range map[string]struct {
		damage      func(*pool)
		due, delete bool
	}{
		"healthy":                 {func(*pool) {}, false, false},
		"not Ready for 9 minutes": {func(p *pool) { p.fail(9, "w-1") }, false, false},
		"not Ready for 10":        {func(p *pool) { p.fail(10, "w-1") }, true, true},
		"only SSH is down": {func(p *pool) {
			p.Prepared.Cluster.Hosts[w1] = cluster.HostStatus{Condition: cluster.NoSSH, Registered: true, NodeReady: true}
		}, false, false},
		"only the Node is gone": {func(p *pool) { p.deleteNode(w1) }, false, false},
		"terminated":            {func(p *pool) { p.deleted = []string{w1} }, true, true},
		"reclaimed":             {func(p *pool) { p.planHost(provision.Create, w1) }, true, true},
		"new in the spec":       {func(p *pool) { p.planHost(provision.Create, w1); p.Prepared.Cluster.Before.Hosts = nil }, false, false},
		"control plane":         {func(p *pool) { p.fail(60, "cp-1"); p.deleted = []string{"dev-cp-1"} }, false, false},
		"interrupted early":     {func(p *pool) { p.deleteNode(w1); p.begun = state.Replacement{Host: w1, Unhealthy: true} }, true, true},
		"interrupted late": {func(p *pool) {
			p.planStart(w1)
			p.begun = state.Replacement{Host: w1, Spec: p.Prepared.Cluster.Spec.Hash, Unhealthy: true}
		}, true, false},
		"recovered": {func(p *pool) { p.begun = state.Replacement{Host: w1, Unhealthy: true} }, false, false},
	} {
		p := healthyPool(t, 3)
		c.damage(p)
		d := p.examine()
		if r, due := d.replacement(w1); due != c.due || r.Force != c.delete || len(d.problems) > 1 || len(d.problems) == 1 && d.problems[0].host != w1 {
			t.Errorf("%s: due %v, machine deleted %v, problems %+v", name, due, r.Force, d.problems)
		}
	}
}

func TestReplaceUnhealthyGuards(t *testing.T) {
	const controlPlane = "repair the control plane first; to find the cause: clusterctl doctor dev.yaml"
	const unapplied = "apply or revert these changes first; to review them: clusterctl plan dev.yaml"
	const tooMany = "check the network and the cloud's status; to replace one worker anyway: clusterctl replace dev.yaml HOST --force"
	for name, c := range map[string]struct {
		workers int
		damage  func(*pool)
		refusal string
	}{
		"the only worker":         {1, func(*pool) {}, ""},
		"a third":                 {6, func(p *pool) { p.fail(20, "w-2") }, ""},
		"half":                    {4, func(p *pool) { p.fail(20, "w-2") }, tooMany},
		"half, one just now":      {4, func(p *pool) { p.fail(1, "w-2") }, tooMany},
		"its own drift":           {3, func(p *pool) { p.planStart("dev-w-1") }, ""},
		"a step on another host":  {3, func(p *pool) { p.planStart("dev-w-2") }, unapplied},
		"its machine type":        {3, func(p *pool) { p.planHost(provision.Replace, "dev-w-1") }, unapplied},
		"fewer replicas":          {3, func(p *pool) { p.planHost(provision.Delete, "dev-w-4") }, unapplied},
		"control plane not Ready": {3, func(p *pool) { p.fail(1, "cp-2") }, controlPlane},
		"control plane away":      {3, func(p *pool) { p.Prepared.Cluster.Hosts["dev-cp-2"] = cluster.HostStatus{Condition: cluster.Unknown} }, controlPlane},
		"etcd member down":        {3, func(p *pool) { p.Observed.Members = etcdapi.Members{{}} }, controlPlane},
	} {
		p := healthyPool(t, c.workers)
		p.fail(20, "w-1")
		c.damage(p)
		if err := repairable(&p.Run, p.examine(), true); (err == nil) != (c.refusal == "") || err != nil && !strings.HasSuffix(err.Error(), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
	p := healthyPool(t, 3)
	p.fail(20, "w-1")
	const report = "dev-w-1 (its Node has not been Ready for 20m0s); check each machine, and then run: clusterctl replace dev.yaml HOST"
	if err := repairable(&p.Run, p.examine(), false); err == nil || !strings.HasSuffix(err.Error(), report) {
		t.Errorf("on SSH hosts: %v", err)
	}
	p.Findings = []finding.Finding{{Host: "dev-w-1", Check: "local-volumes", Severity: finding.SeverityError, Message: "data would be lost"}}
	const keep = "repair the machine, or delete it with its data at the provider"
	if err := (&repairStep{}).keepsData(&p.Run, "dev-w-1"); err == nil || !strings.HasSuffix(err.Error(), keep) {
		t.Errorf("with a local volume: %v", err)
	}
	if err := (&repairStep{deleted: true}).keepsData(&p.Run, "dev-w-1"); err != nil {
		t.Errorf("with a local volume on a deleted machine: %v", err)
	}
}

func TestReplaceUnhealthySparesAWorkerThatRecoversDuringThePrompt(t *testing.T) {
	o, operator, _ := workflowtest.Living(t)
	p := healthyPool(t, 9)
	o.Spec = p.Prepared.Cluster.Spec
	p.fail(20, "w-1", "w-2")
	p.fail(1, "w-3")
	operator.Answer = func(string) error { p.setNode("dev-w-1", corev1.ConditionTrue, 0); return nil }
	var runs []string
	failure := workflowtest.ErrNo
	r := newRolling(o, command.Replace, nil)
	r.replace = func(_ context.Context, s session.Session, intent run.Intent, request Request) (*run.Result, error) {
		if err := intent.Begin(s.State); err != nil {
			return nil, err
		}
		runs = append(runs, fmt.Sprint(request.Host, " in ", s.Spec.Spec.Provider.AWS.NewZones[request.Host], " without ", request.repair.skip))
		return &run.Result{}, failure
	}
	diagnose := func() (diagnosis, error) { return p.examine(), nil }
	_, err := r.unhealthy(t.Context(), diagnose)
	if p.begun, _ = o.State.Replacement(); !errors.Is(err, workflowtest.ErrNo) || !interrupted(p.begun, "dev-w-2") || p.begun.Zone != "eu-central-1b" {
		t.Fatalf("record %+v, error %v", p.begun, err)
	}
	failure = nil
	_, err = r.unhealthy(t.Context(), diagnose)
	const want = "dev-w-2 in eu-central-1b without [dev-w-3]"
	if begun, _ := o.State.Replacement(); err != nil || !slices.Equal(runs, []string{want, want}) || begun.Host != "" {
		t.Errorf("runs %q, record %+v, error %v", runs, begun, err)
	}
}
