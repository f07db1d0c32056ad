package faults

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/sandbox"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// command is one invocation of clusterctl.
type command struct {
	desired cluster.Desired
	request cluster.Request
	runbook []engine.Phase
}

// desiredState returns the desired state of a spec. Each binary is a file that contains its name.
func desiredState(t *testing.T, spec string, secrets *pki.Secrets) cluster.Desired {
	desired := phasetest.ClusterOf(t, spec, secrets).Desired
	for name, b := range desired.Programs["amd64"] {
		b.SHA256, b.Size = resource.Sum([]byte(name)), int64(len(name))
		b.Open = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(name)), nil }
		desired.Programs["amd64"][name] = b
	}
	return desired
}

// target is the one host of a cluster that the commands change.
type target struct {
	*sandbox.Machine
	t    *testing.T
	name string
	conn host.Host
	etcd *phasetest.FakeEtcd
}

// restrict returns a runbook with only the resources that a sandbox supports. It has no gates, because no component runs.
func (h *target) restrict(runbook []engine.Phase) (out []engine.Phase) {
	for _, phase := range runbook {
		out = append(out, engine.Phase{Name: phase.Name, Waves: func(c *cluster.Model) ([]engine.Wave, error) {
			waves, err := phase.Waves(c)
			for i := range waves {
				w := &waves[i]
				w.Gates, w.Before, w.Restarted, w.Entry, w.Serves = nil, nil, nil, nil, nil
				w.Resources, w.Rollback = h.supported(w.Resources), h.supported(w.Rollback)
			}
			return waves, err
		}})
	}
	return out
}

func (h *target) supported(resources []resource.Resource) (out []resource.Resource) {
	needKernel := []resource.Kind{resource.KindImage, resource.KindModule, resource.KindSwap, resource.KindSysctl}
	for _, r := range resources {
		if dir, ok := r.(resource.Dir); ok {
			dir.Owner = "root:root" // The user namespace has no other user.
			r = dir
		}
		key := r.Key()
		onHost := key.Host == h.name && !key.Kind.InAPI() && (resource.SettingOf(r) != nil || !slices.Contains(needKernel, key.Kind))
		if strings.Contains(key.Name, linux.TunnelFilterName) { // The sandbox has no nftables.
			continue
		}
		if onHost || key.Kind.Executor() == resource.ByEtcd {
			out = append(out, r)
		}
	}
	return out
}

// observe probes the host, and returns the environment of a run and the state of the host's trial.
func (h *target) observe(cmd command) (*engine.Env, resource.TrialState) {
	c, err := cluster.Provisional(cmd.desired, cluster.Snapshot{}, cmd.request)
	must(h.t, err)
	runbook := h.restrict(cmd.runbook)
	wants, err := engine.Wants(c, runbook)
	must(h.t, err)
	facts, report, err := observe.Host(h.t.Context(), h.conn, h.supported(slices.Concat(cluster.KubeadmUnits(c), wants, cluster.DataOf(c))), false)
	must(h.t, err)
	facts[resource.Node{Host: h.name}.Key()] = resource.Fact{Exists: true}
	report.Arch = "x86_64"
	members, err := h.etcd.List(h.t.Context(), 0)
	must(h.t, err)
	c = phasetest.Resolve(h.t, c, cluster.Snapshot{Facts: facts, Reports: map[string]observe.Report{h.name: report}, Members: members})
	env, err := engine.NewEnv(c, host.NewPool(c.Inventory, func(inventory.Host) host.Host { return h.Connect(h.name) }), runbook)
	must(h.t, err)
	env.EtcdAPI, env.Tester = h.etcd, phasetest.Tester(func(string) error { return nil })
	return env, report.Trial.State
}

// settle is observe after the rollback of an unconfirmed change, with which every run begins.
func (h *target) settle(cmd command) (*engine.Env, resource.TrialState) {
	env, trial := h.observe(cmd)
	if trial != resource.TrialPending {
		return env, trial
	}
	must(h.t, env.RollBackTrial(h.t.Context(), h.name, "preflight", event.Discard))
	return h.observe(cmd)
}

func (h *target) plan(env *engine.Env) []engine.Planned {
	return phasetest.PlanOf(h.t, env.Cluster, env.Runbook, env.Cluster.Facts)
}

func (h *target) apply(ctx context.Context, env *engine.Env) error {
	return engine.Apply(ctx, env, h.plan(env), 1, event.Discard, func(_, _, _, _ string) {})
}

func (h *target) run(ctx context.Context, cmd command) error {
	env, _ := h.settle(cmd)
	return h.apply(ctx, env)
}

func (h *target) requireEmptyPlan(cmd command) {
	env, _ := h.observe(cmd)
	for step := range engine.Each(h.plan(env)) {
		h.t.Errorf("the plan still has a step: %s (%s)", step.Describe(), step.Why)
	}
}
