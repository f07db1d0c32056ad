package operation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"

	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/phases/phasetest"
	"clusterctl/phases/plan"
	"clusterctl/phases/reboot"
	"clusterctl/phases/rotation"
	"clusterctl/phases/state"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/host/hosttest"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// disruptiveCommand is a command, and what it passes to the engine.
type disruptiveCommand struct {
	invoke  func(context.Context, *Operation) (*Result, error)
	disrupt func(*guardedCluster) error

	drains    bool // before it changes a worker
	evicts    bool // without changing the worker
	rollsBack bool
	retires   bool // its second run installs and tests the host
}

func disruptiveCommands() map[string]disruptiveCommand {
	up := func(ctx context.Context, o *Operation) (*Result, error) { return o.Up(ctx) }
	return map[string]disruptiveCommand{
		"up": {invoke: up, drains: true, rollsBack: true, disrupt: func(c *guardedCluster) error {
			c.Env.Cluster.Spec.Spec.Host.Files = []spec.HostFile{{Path: "/etc/boot.conf", Reboot: true}}
			return c.apply(phases.Up())
		}},
		"upgrade": {invoke: up, drains: true, rollsBack: true, disrupt: func(c *guardedCluster) error {
			for _, running := range c.Env.Cluster.Running {
				running["kubelet"] = phasetest.OldVersion
			}
			return c.apply(phases.Up(), "etcd", "kubelet")
		}},
		"reboot": {drains: true, disrupt: (*guardedCluster).reboot, invoke: func(ctx context.Context, o *Operation) (*Result, error) {
			_, err := o.Reboot(ctx, reboot.Request{}, func(reboot.Plan) error { return nil })
			return nil, err
		}},
		"replace": {drains: true, retires: true, disrupt: (*guardedCluster).retire, invoke: func(ctx context.Context, o *Operation) (*Result, error) {
			o.Replace = Replacement{Host: worker, Force: true}
			return o.ReplaceHost(ctx)
		}},
		"certs rotate": {evicts: true, rollsBack: true, disrupt: func(c *guardedCluster) error {
			if err := c.apply(phases.Up(), "etcd", "kubelet"); err != nil {
				return err
			}
			return c.Env.ReplacePods(c.t.Context(), "pods", map[string][]types.UID{worker: {worker}}, c)
		}, invoke: func(ctx context.Context, o *Operation) (*Result, error) {
			return o.Rotate(ctx, rotation.Request{Materials: []pki.Material{pki.Leaves}})
		}},
		"adopt --finalize": {rollsBack: true, disrupt: func(c *guardedCluster) error {
			c.Env.Cluster.Adoption, c.Env.Cluster.AdoptionStep = &state.Adoption{Stage: state.Finalizing}, cluster.Finalize
			return c.apply(phases.Finalize(), "etcd", "containerd")
		}, invoke: func(ctx context.Context, o *Operation) (*Result, error) {
			if err := o.State.SaveAdoption(&state.Adoption{Stage: state.Finalizing}); err != nil {
				return nil, err
			}
			return o.FinalizeAdoption(ctx)
		}},
	}
}

// TestGuardsHoldForEveryCommand runs the commands' own runbooks on fake hosts, of which two workers may be unavailable.
func TestGuardsHoldForEveryCommand(t *testing.T) {
	guards := map[string]func(*guardedCluster, disruptiveCommand){
		"no obstacle": func(c *guardedCluster, cmd disruptiveCommand) {
			err := cmd.disrupt(c)
			c.require(err == nil && c.changed[worker] && c.changed[cp] && c.changed["worker-3"] != cmd.retires && c.cordoned() == cmd.retires, err)
		},
		"pending trial": func(c *guardedCluster, cmd disruptiveCommand) {
			c.Env.Cluster.Hosts["cp-3"] = cluster.HostStatus{OnTrial: true}
			err := cmd.disrupt(c)
			c.require(says(err, "on trial on cp-3") && len(c.changed) == 0, err)
		},
		"quorum": func(c *guardedCluster, cmd disruptiveCommand) {
			c.quorum = errors.New("another member is down")
			err := cmd.disrupt(c)
			c.require(errors.Is(err, c.quorum) && len(c.changed) == 0, err)
		},
		"budget": func(c *guardedCluster, cmd disruptiveCommand) {
			c.protected = true
			err := cmd.disrupt(c)
			c.require(says(err, "node worker-1 stays cordoned") == (cmd.drains || cmd.evicts) && c.changed[worker] != cmd.drains, err)
		},
		"first host alone, its test and its uncordon": func(c *guardedCluster, cmd disruptiveCommand) {
			c.harmful = true
			err := cmd.disrupt(c)
			c.require(!c.changed["worker-2"] && !c.changed["worker-3"], err)
			c.require(says(err, "no pod starts") != cmd.retires, err)
			c.require(engine.Recovered(err) == cmd.rollsBack && c.cordoned() != cmd.rollsBack, err)
		},
	}
	secrets := phasetest.NewSecrets(t)
	for name, cmd := range disruptiveCommands() {
		t.Run(name+"/lock", func(t *testing.T) { requireLock(t, cmd) })
		for guard, try := range guards {
			t.Run(name+"/"+guard, func(t *testing.T) {
				stage := phasetest.StageOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 3, 3, "  upgradePolicy: {maxUnavailable: 2, drainTimeout: 10s}\n"), secrets))
				synctest.Test(t, func(t *testing.T) { try(newGuardedCluster(t, stage), cmd) })
			})
		}
	}
}

func says(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

// requireLock runs a command while a run from another machine holds the lock on the hosts.
func requireLock(t *testing.T, cmd disruptiveCommand) {
	o, _, hosts := living(t)
	hosts.SetSysctl(1, "net.ipv4.ip_forward", "0")
	hosts.Serve("/api/v1/pods", &corev1.PodList{})
	other, _ := open(t, o.Spec.Path)
	other.State = state.Open(o.Spec.Path, "other")
	inv, err := o.Provider.Inventory(t.Context(), o.Spec)
	if err == nil {
		err = other.exclusively(t.Context(), inv, func(ctx context.Context, _ *lockedRun) error {
			_, err := cmd.invoke(ctx, o)
			return err
		})
	}
	if !errors.As(err, new(*state.LockedError)) || len(hosts.Done()) > 0 {
		t.Errorf("error %v, changes %q", err, hosts.Done())
	}
}

// guardedCluster is a cluster of fake hosts with one pod on each node.
type guardedCluster struct {
	*phasetest.Stage
	phasetest.Tester
	t *testing.T

	quorum    error
	protected bool // a PodDisruptionBudget forbids the evictions on workers
	harmful   bool // the change breaks a worker

	mu                sync.Mutex
	changed, restored map[string]bool
}

func newGuardedCluster(t *testing.T, stage *phasetest.Stage) *guardedCluster {
	c, e, api := &guardedCluster{Stage: stage, t: t, changed: map[string]bool{}, restored: map[string]bool{}}, stage.Env, fake.NewClientset()
	c.Tester = func(name string) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.harmful && strings.HasPrefix(name, "worker") && !c.restored[name] {
			return errors.New("no pod starts")
		}
		return nil
	}
	m := e.Cluster
	m.Facts = phasetest.Installed(t, m)
	m.Running, m.Hosts = phasetest.Runs(m), map[string]cluster.HostStatus{}
	for name, machine := range c.Fakes {
		m.Hosts[name] = cluster.HostStatus{NodeReady: true}
		machine.Handle(c.shell(name), "sh")
		machine.Handle(hosttest.Print(""), "true")
		machine.Handle(func(context.Context, host.Cmd) (host.Result, error) { return host.Result{}, &host.ExitError{Code: 1} }, "test")
		ready := corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
		pod := metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name, Controller: new(true)}}}
		err := errors.Join(api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: ready}), api.Tracker().Add(&corev1.Pod{ObjectMeta: pod, Spec: corev1.PodSpec{NodeName: name}}))
		c.require(err == nil, err)
	}
	api.PrependReactor("create", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
		name := a.(ktest.CreateAction).GetObject().(*policyv1.Eviction).Name
		if !c.protected || !strings.HasPrefix(name, "worker") {
			return true, nil, api.Tracker().Delete(corev1.SchemeGroupVersion.WithResource("pods"), "shop", name)
		}
		err := apierrors.NewTooManyRequests("no", 0)
		err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "its budget forbids it"}}
		return true, nil, err
	})
	e.Kube = &kube.Client{Interface: api}
	(&lockedRun{Operation: &Operation{Spec: m.Spec}}).equip(e, c)
	e.Tester = c
	return c
}

// shell plays the scripts of a host, and records its changes and rollbacks.
func (c *guardedCluster) shell(name string) func(context.Context, host.Cmd) (host.Result, error) {
	boots := 0
	return func(ctx context.Context, cmd host.Cmd) (host.Result, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch cmd.Args[3] {
		case "clusterctl-boot":
			if len(cmd.Args) > 4 {
				boots, c.changed[name] = boots+1, true
			}
			return host.Result{Stdout: fmt.Append(nil, boots)}, nil
		case "trial":
			c.restored[name] = c.restored[name] || cmd.Args[4] == "abort"
			return host.Result{Stdout: []byte("rolled-back\tnoon\tchange")}, nil
		}
		var operations strings.Builder
		cmd.Stdin = io.TeeReader(cmd.Stdin, &operations)
		out, err := phasetest.Operate(ctx, cmd)
		c.changed[name], c.restored[name] = true, c.restored[name] || strings.HasPrefix(operations.String(), "restore")
		return out, err
	}
}

// CanStop stands in for each gate that protects the control plane.
func (c *guardedCluster) CanStop(*engine.Env, inventory.Host) []health.Condition {
	return []health.Condition{{Name: "quorum", Timeout: time.Second, Check: func(context.Context) error { return c.quorum }}}
}

// apply runs the disruptive batches of a runbook after a change to the inputs of some components.
func (c *guardedCluster) apply(runbook []engine.Phase, components ...string) error {
	m := c.Env.Cluster
	for key, fact := range m.Facts {
		if key.Kind == resource.KindUnit && slices.Contains(components, strings.TrimSuffix(key.Name, ".service")) {
			fact.Digest = "previous"
			m.Facts[key] = fact
		}
	}
	quorum := func(e *engine.Env) []health.Condition { return c.CanStop(e, inventory.Host{}) }
	planned := phasetest.PlanOf(c.t, m, runbook, m.Facts)
	for i, p := range planned {
		if planned[i].Phase.Gates = nil; p.Phase.Gates != nil && m.Replace.Host != "" {
			planned[i].Phase.Gates = quorum
		}
		for j := range p.Waves {
			w := &p.Waves[j].Wave
			p.Waves[j].Batches = slices.DeleteFunc(p.Waves[j].Batches, func(b plan.Batch) bool { return !b.Rolling && !w.Reboots && m.Replace.Host == "" })
			if w.Gates, w.Restarted, w.Rollback = nil, nil, nil; w.Before != nil {
				w.Before = c.CanStop
			}
			if w.Entry != nil {
				w.Entry = quorum
			}
		}
	}
	return c.Run(c.t.Context(), planned)
}

func (c *guardedCluster) retire() error {
	for _, name := range []string{cp, worker} {
		c.Env.Cluster.Replace = cluster.Replacement{Host: name, Force: true, CanDeleteMachine: true}
		if err := c.apply(phases.Retire()); err != nil {
			return err
		}
		c.changed[name] = true // The provider deletes the machine now.
	}
	return nil
}

func (c *guardedCluster) reboot() error {
	r := &reboot.Rollout{Request: reboot.Request{Timeout: time.Minute}, Env: c.Env, State: state.Open(c.t.TempDir()+"/dev.yaml", "dev"), Parallel: 8}
	if err := r.Load(c.t.Context(), c); err != nil {
		return err
	}
	p, err := r.Plan(c.t.Context(), cluster.Snapshot{})
	if err == nil {
		_, err = r.Apply(c.t.Context(), p, c, func(_, _, _, _ string) {})
	}
	return err
}

func (c *guardedCluster) cordoned() bool {
	n, err := c.Env.Node(c.t.Context(), worker)
	return err == nil && n.Spec.Unschedulable
}

func (c *guardedCluster) require(holds bool, err error) {
	c.t.Helper()
	if !holds {
		c.t.Errorf("changed %v, error %v", c.changed, err)
	}
}
