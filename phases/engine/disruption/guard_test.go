package disruption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// tenants is a cluster of the Ready nodes w1 to w4 with workloads in the namespace "shop".
type tenants struct {
	*testing.T
	api    *fake.Clientset
	policy spec.UpgradePolicy

	mu       sync.Mutex
	warnings []string
	commands []string
}

func newTenants(t *testing.T) *tenants {
	c := &tenants{T: t, api: fake.NewClientset()}
	for i := range 4 {
		c.must(c.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("w", i+1)},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}))
	}
	return c
}

func (c *tenants) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// run creates a workload with one ready pod on each node. The pod on node N is named NAME-N.
func (c *tenants) run(kind, name string, nodes ...string) {
	meta, labels := metav1.ObjectMeta{Namespace: "shop", Name: name}, map[string]string{"app": name, "pod-template-hash": "abc"}
	selector, count := &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}, new(int32(len(nodes)))
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: kind, Name: name, Controller: new(true)}
	switch kind {
	case "Deployment":
		owner.Kind, owner.Name = "ReplicaSet", name+"-abc"
		c.must(c.api.Tracker().Add(&appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Selector: selector, Replicas: count}}))
	case "StatefulSet":
		c.must(c.api.Tracker().Add(&appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Selector: selector, Replicas: count}}))
	case "DaemonSet":
		c.must(c.api.Tracker().Add(&appsv1.DaemonSet{ObjectMeta: meta, Spec: appsv1.DaemonSetSpec{Selector: selector}}))
	}
	for _, node := range nodes {
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name + "-" + node, Labels: labels, OwnerReferences: []metav1.OwnerReference{owner}}}
		if p.Spec.NodeName = node; kind == "Job" {
			p.Spec.RestartPolicy = corev1.RestartPolicyNever
		}
		c.must(c.api.Tracker().Add(p))
		c.set(p.Name, true, "first")
	}
}

// set changes whether a pod is ready, and which container it runs.
func (c *tenants) set(name string, ready bool, container string) {
	p, err := c.api.CoreV1().Pods("shop").Get(c.Context(), name, metav1.GetOptions{})
	c.must(err)
	status := corev1.ContainerStatus{Name: "app", ContainerID: name + container}
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	if !ready {
		p.Status.Conditions, status.State.Waiting = nil, &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
	}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{status}
	_, err = c.api.CoreV1().Pods("shop").Update(c.Context(), p, metav1.UpdateOptions{})
	c.must(err)
}

func (c *tenants) Emit(e event.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Kind == event.Warning {
		c.warnings = append(c.warnings, fmt.Sprint(e.Text, ": ", e.Err))
	}
}

// guard returns the guard of a new run. The command "false" fails.
func (c *tenants) guard(skip ...string) *Guard {
	s := &spec.Cluster{}
	s.Spec.UpgradePolicy = c.policy
	return &Guard{API: func() *kube.Client { return &kube.Client{Interface: c.api} }, Spec: s.Skipping(skip...), Events: c,
		Command: func(_ context.Context, node string, argv []string) ([]byte, error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.commands = append(c.commands, argv[0]+" "+node); argv[0] == "false" {
				return []byte("the primary is here\n"), errors.New("exit status 1")
			}
			return nil, nil
		}}
}

// drain repeats a postponed admission after another node has ended, as the window does.
func (c *tenants) drain(g *Guard, node string) error {
	err := g.Begin(c.Context(), "nodes", Node{Name: node, Drained: true})
	if errors.Is(err, ErrPostponed) {
		for ended := g.mark(); g.mark() == ended; {
			<-time.After(time.Second)
		}
		return c.drain(g, node)
	}
	if err != nil {
		return err
	}
	return kube.Cordon(c.Context(), c.api, node)
}

func (c *tenants) end(g *Guard, node string) error {
	c.must(kube.Uncordon(c.Context(), c.api, node))
	return g.End(c.Context(), "nodes", node, false)
}

func (c *tenants) fails(err error, want ...string) {
	c.Helper()
	for _, text := range want {
		if err == nil || !strings.Contains(err.Error(), text) {
			c.Fatalf("error %v, want %q", err, text)
		}
	}
}

// takes checks for how long a call waits on the fake clock.
func (c *tenants) takes(want time.Duration, call func() error) {
	c.Helper()
	began := time.Now()
	c.must(call())
	if took := time.Since(began); took < want || took > want+3*time.Second {
		c.Errorf("the call took %s, want %s", took, want)
	}
}

func inBubble(t *testing.T, test func(*tenants)) {
	synctest.Test(t, func(t *testing.T) { test(newTenants(t)) })
}

func TestWorkloadWaitEndsWhenTheReplicasAreBack(t *testing.T) {
	for _, kind := range []string{"StatefulSet", "Deployment", "DaemonSet"} {
		inBubble(t, func(c *tenants) {
			c.run(kind, "db", "w1", "w2")
			g := c.guard()
			c.must(c.drain(g, "w1"))
			c.set("db-w1", false, "second")
			time.AfterFunc(3*time.Minute, func() { c.set("db-w1", true, "second") })
			c.takes(3*time.Minute, func() error { return c.end(g, "w1") })
			if left, err := loadRecords(c.Context(), g.API()); err != nil || len(left) > 0 {
				c.Errorf("%s: records %v, error %v", kind, left, err)
			}
		})
	}
}

func TestWorkloadWaitIgnoresWhatCannotOrNeedNotRecover(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "broken", "w1", "w2")
		c.set("broken-w1", false, "first")
		c.run("Job", "import", "w1")
		c.run("Deployment", "deleted", "w1")
		c.run("Deployment", "scaled", "w1", "w2")
		g := c.guard()
		c.must(c.drain(g, "w1"))
		for _, name := range []string{"import-w1", "deleted-w1", "scaled-w1"} {
			c.set(name, false, "second")
		}
		deployments := c.api.AppsV1().Deployments("shop")
		c.must(deployments.Delete(c.Context(), "deleted", metav1.DeleteOptions{}))
		d, err := deployments.Get(c.Context(), "scaled", metav1.GetOptions{})
		c.must(err)
		d.Spec.Replicas = new(int32(1))
		_, err = deployments.Update(c.Context(), d, metav1.UpdateOptions{})
		c.must(err)
		c.takes(0, func() error { return c.end(g, "w1") })
	})
}

func TestWorkloadTimeoutStopsTheRunAndTheNextOneResumes(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2")
		g := c.guard()
		c.must(c.drain(g, "w1"))
		c.set("db-w1", false, "second")
		const reason = "StatefulSet shop/db has 1 of 2 replicas ready, and pod db-w1 is not ready: container app is in state CrashLoopBackOff"
		c.fails(c.end(g, "w1"), "timed out after 10m0s", reason,
			"; fix the workload or raise spec.upgradePolicy.workloadTimeout, then run the same command again; to continue without the workload, add --skip-check workloads")
		if err := c.drain(g, "w2"); !errors.Is(err, errStopped) {
			c.Errorf("the failed run admits another node: %v", err)
		}
		c.fails(c.drain(c.guard(), "w2"), reason)
		c.fails(c.guard().Finish(c.Context(), "verify"), reason)
		time.AfterFunc(time.Minute, func() { c.set("db-w1", true, "second") })
		c.takes(time.Minute, func() error { return c.drain(c.guard(), "w2") })
	})
}

func TestWorkloadTimeoutCanBeOverridden(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2", "w3")
		skipping := c.guard(spec.WorkloadsCheck)
		c.must(c.drain(skipping, "w2"))
		c.set("db-w2", false, "second")
		c.takes(0, func() error { return c.end(skipping, "w2") })
		c.takes(0, func() error { return c.guard().Finish(c.Context(), "verify") })
	})
}

func TestWorkloadWaitAfterARebootDistrustsTheOldStatus(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("DaemonSet", "cilium", "w1", "w2")
		g := c.guard()
		c.must(g.Begin(c.Context(), "reboot", Node{Name: "w1", Drained: true, Reboots: true}))
		time.AfterFunc(75*time.Second, func() { c.set("cilium-w1", true, "second") })
		c.takes(75*time.Second, func() error { return g.End(c.Context(), "reboot", "w1", true) })
	})
}

func TestParallelNodesLeaveReplicasRunning(t *testing.T) {
	for name, tt := range map[string]struct {
		kind  string
		nodes []string
		waits time.Duration
	}{
		"the last stateless replica":  {"Deployment", []string{"w1", "w2"}, time.Minute},
		"a spare stateless replica":   {"Deployment", []string{"w1", "w2", "w3"}, 0},
		"a second member of a quorum": {"StatefulSet", []string{"w1", "w2", "w3"}, time.Minute},
		"an unrelated node":           {"StatefulSet", []string{"w1", "w3"}, 0},
		"an agent":                    {"DaemonSet", []string{"w1", "w2"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *tenants) {
				c.run(tt.kind, "app", tt.nodes...)
				g := c.guard()
				c.must(c.drain(g, "w1"))
				ends := time.AfterFunc(time.Minute, func() { c.must(c.end(g, "w1")) })
				defer ends.Stop()
				c.takes(tt.waits, func() error { return c.drain(g, "w2") })
			})
		})
	}
}

func TestCheckTimeoutReportsTheLastCompleteOutput(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"lag"}, Timeout: "12s"}}
		g := c.guard()
		g.Command = func(ctx context.Context, _ string, _ []string) ([]byte, error) {
			select {
			case <-time.After(5 * time.Second):
				return []byte("the replica is behind"), errors.New("exit status 1")
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		c.fails(c.drain(g, "w1"), "the replica is behind")
	})
}

func TestResumedNodeIsNotBlockedByTheNextOne(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2")
		c.must(c.drain(c.guard(), "w2")) // This run is killed.
		c.set("db-w2", false, "second")
		g := c.guard()
		order, err := g.Order(c.Context(), "nodes", []inventory.Host{{Name: "w1"}, {Name: "w2"}})
		if err != nil || order[0].Name != "w2" {
			c.Fatalf("order %v, error %v", order, err)
		}
		time.AfterFunc(time.Minute, func() {
			c.must(c.drain(g, "w2"))
			c.set("db-w2", true, "second")
			c.must(c.end(g, "w2"))
		})
		c.takes(time.Minute, func() error { return c.drain(g, "w1") })
	})
}

func TestRemovedNodeDelaysOnlyTheNextDisruption(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2")
		c.run("DaemonSet", "agent", "w1", "w2")
		g := c.guard()
		c.must(g.Begin(c.Context(), "leave", Node{Name: "w1", Drained: true, Removed: true}))
		g.Release("w1")
		c.set("db-w1", false, "second")
		c.set("agent-w1", false, "first")
		c.must(c.api.CoreV1().Nodes().Delete(c.Context(), "w1", metav1.DeleteOptions{}))
		c.takes(0, func() error { return g.Finish(c.Context(), "verify") })
		c.fails(c.drain(c.guard(), "w2"), "StatefulSet shop/db has 1 of 2")
		c.takes(0, func() error { return c.drain(c.guard(), "w2") }) // The workload timeout has passed.
	})
}

func TestUrgentNodeWaitsForChecksButNotForEarlierWorkloads(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2")
		c.must(c.drain(c.guard(), "w1"))
		c.set("db-w1", false, "second")
		urgent := Node{Name: "w2", Drained: true, Removed: true, Urgent: true}
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"false"}, Timeout: "1m"}}
		c.fails(c.guard().Begin(c.Context(), "retire", urgent), `waiting for "check replication"`)
		c.takes(0, func() error { return c.guard("replication").Begin(c.Context(), "retire", urgent) })
	})
}

func TestHooksRunOnceAroundEachDrain(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Hooks = spec.Hooks{BeforeDrain: &spec.Hook{Command: []string{"before"}}, AfterUncordon: &spec.Hook{Command: []string{"after"}}}
		c.must(c.drain(c.guard(), "w1")) // This run is killed.
		g := c.guard()
		c.must(c.drain(g, "w1"))
		c.must(c.end(g, "w1"))
		c.must(g.Begin(c.Context(), "nodes", Node{Name: "w2"}))
		c.must(c.end(g, "w2"))
		c.must(c.drain(g, "w3")) // This run is killed after the uncordon.
		c.must(kube.Uncordon(c.Context(), c.api, "w3"))
		c.must(c.guard().Finish(c.Context(), "verify"))
		c.must(c.guard().Finish(c.Context(), "verify"))
		if want := []string{"before w1", "after w1", "before w3", "after w3"}; !slices.Equal(c.commands, want) {
			c.Errorf("commands %q, want %q", c.commands, want)
		}
	})
}

func TestRetriedDrainOfAnUncordonedNodeRunsChecksAndHooks(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"check"}}}
		c.policy.Hooks.BeforeDrain = &spec.Hook{Command: []string{"before"}}
		c.must(c.drain(c.guard(), "w1")) // The update fails, and the node is rolled back.
		c.must(kube.Uncordon(c.Context(), c.api, "w1"))
		c.must(c.drain(c.guard(), "w1"))
		if want := []string{"check w1", "before w1", "check w1", "before w1"}; !slices.Equal(c.commands, want) {
			c.Errorf("commands %q, want %q", c.commands, want)
		}
	})
}

func TestCheckTimeoutStopsTheNodesThatWait(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"false"}, Timeout: "1m"}}
		g := c.guard()
		c.fails(c.drain(g, "w1"), "check replication")
		if err := c.drain(g, "w2"); !errors.Is(err, errStopped) {
			c.Errorf("the failed run checks another node: %v", err)
		}
	})
}

func TestHookFailureStopsTheRun(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Hooks.BeforeDrain = &spec.Hook{Command: []string{"false"}}
		g := c.guard()
		c.fails(c.drain(g, "w1"), "w1: spec.upgradePolicy.hooks.beforeDrain failed", "the primary is here", "; fix the hook, then run the same command again")
		if err := c.drain(g, "w2"); !errors.Is(err, errStopped) || len(c.commands) != 1 {
			c.Errorf("after the failure: error %v, commands %q", err, c.commands)
		}
		c.fails(c.drain(c.guard(), "w1"), "beforeDrain failed")
	})
}

func TestCheckBlocksOnlyNodesThatServe(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"false"}, Timeout: "1m"}}
		c.fails(c.drain(c.guard(), "w1"), `timed out after 1m0s waiting for "check replication"`, "the primary is here",
			"fix the cause and run the same command again; to continue without this check, add --skip-check replication")
		g := c.guard("replication")
		c.must(c.drain(g, "w1"))
		c.must(c.end(g, "w1"))
		_, err := c.api.CoreV1().Nodes().Update(c.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w2"}}, metav1.UpdateOptions{})
		c.must(err)
		c.takes(0, func() error { return c.drain(c.guard(), "w2") })
	})
}

func TestCompileRejectsInvalidExpressions(t *testing.T) {
	for expression, want := range map[string]string{
		`object.status.?robustness.orValue("") == "healthy"`: "",
		`object.status.ready`:                                "",
		`object.status ==`:                                   "column 17: Syntax error",
		`volume.healthy`:                                     "undeclared reference to 'volume'",
		`"healthy"`:                                          "the result must be a bool, not string",
	} {
		if _, err := Compile(expression); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", expression, err, want)
		}
	}
}

func TestWorkloadWaitIgnoresThePodsOfALostNode(t *testing.T) {
	for _, staysReady := range []bool{false, true} {
		inBubble(t, func(c *tenants) {
			c.run("Deployment", "dns", "w1", "w2")
			g := c.guard()
			g.Lost = func(node string) bool { return node == "w2" }
			c.must(c.drain(g, "w1"))
			if c.set("dns-w2", staysReady, "first"); !staysReady {
				_, err := c.api.CoreV1().Nodes().Update(c.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w2"}}, metav1.UpdateOptions{})
				c.must(err)
			}
			c.set("dns-w1", false, "second")
			time.AfterFunc(time.Minute, func() { c.set("dns-w1", true, "second") })
			c.takes(time.Minute, func() error { return c.end(g, "w1") })
		})
	}
}

func TestWorkloadWaitCountsThePodsOfANodeThatOnlyLostItsLogin(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("Deployment", "dns", "w1", "w2")
		c.must(c.drain(c.guard(), "w1"))
		next := c.guard()
		next.Lost = func(node string) bool { return node == "w2" }
		c.set("dns-w2", false, "second")
		time.AfterFunc(time.Minute, func() { c.set("dns-w2", true, "second") })
		c.takes(time.Minute, func() error { return c.end(next, "w1") })
	})
}
