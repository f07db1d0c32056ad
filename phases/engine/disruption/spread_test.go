package disruption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// grow adds Ready nodes up to wN, and returns the names of all nodes.
func (c *tenants) grow(n int) (names []string) {
	for i := range n {
		if names = append(names, fmt.Sprint("w", i+1)); i >= 4 {
			c.must(c.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: names[i]},
				Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}))
		}
	}
	return names
}

// budgetFor returns an evaluated PodDisruptionBudget for some workloads.
func budgetFor(healthy, expected int32, apps ...string) *policyv1.PodDisruptionBudget {
	selector := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: metav1.LabelSelectorOpIn, Values: apps}}}
	return &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint(apps[0], healthy)},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: selector}, Status: policyv1.PodDisruptionBudgetStatus{DesiredHealthy: healthy, ExpectedPods: expected}}
}

// admitted returns how many of some nodes a guard admits at the same time.
func (c *tenants) admitted(g *Guard, drained bool, nodes ...string) (n int) {
	for _, name := range nodes {
		if err := g.Begin(c.Context(), "nodes", Node{Name: name, Drained: drained}); !errors.Is(err, ErrPostponed) {
			c.must(err)
			n++
		}
	}
	return n
}

func TestBudgetDecidesHowManyNodesOfAStatefulSetAreDrained(t *testing.T) {
	edited := func(edit func(*policyv1.PodDisruptionBudget)) *policyv1.PodDisruptionBudget {
		b := budgetFor(5, 8, "db")
		edit(b)
		return b
	}
	for name, tt := range map[string]struct {
		budgets []*policyv1.PodDisruptionBudget
		unready []string
		want    int
	}{
		"no budget":                  {want: 1},
		"three may be down":          {budgets: []*policyv1.PodDisruptionBudget{budgetFor(5, 8, "db")}, want: 3},
		"one of the three is down":   {budgets: []*policyv1.PodDisruptionBudget{budgetFor(5, 8, "db")}, unready: []string{"db-w8"}, want: 2},
		"none may be down":           {budgets: []*policyv1.PodDisruptionBudget{budgetFor(8, 8, "db")}, want: 1},
		"a budget for others":        {budgets: []*policyv1.PodDisruptionBudget{budgetFor(0, 2, "cache")}, want: 1},
		"shared with other pods":     {budgets: []*policyv1.PodDisruptionBudget{budgetFor(6, 10, "db", "cache")}, want: 3},
		"shared with a failed pod":   {budgets: []*policyv1.PodDisruptionBudget{budgetFor(6, 10, "db", "cache")}, unready: []string{"cache-w8"}, want: 2},
		"two budgets":                {budgets: []*policyv1.PodDisruptionBudget{budgetFor(5, 8, "db"), budgetFor(4, 8, "db")}, want: 1},
		"edited since its status":    {budgets: []*policyv1.PodDisruptionBudget{edited(func(b *policyv1.PodDisruptionBudget) { b.Generation = 2 })}, want: 1},
		"a budget without selector":  {budgets: []*policyv1.PodDisruptionBudget{edited(func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector = nil })}, want: 1},
		"a budget without any limit": {budgets: []*policyv1.PodDisruptionBudget{budgetFor(0, 0, "db")}, want: 1},
		"its controller has failed": {want: 1, budgets: []*policyv1.PodDisruptionBudget{edited(func(b *policyv1.PodDisruptionBudget) {
			b.Status.Conditions = []metav1.Condition{{Type: policyv1.DisruptionAllowedCondition, Reason: policyv1.SyncFailedReason}}
		})}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *tenants) {
				nodes := c.grow(8)
				c.run("StatefulSet", "db", nodes...)
				c.run("Deployment", "cache", "w1", "w8")
				for _, b := range tt.budgets {
					c.must(c.api.Tracker().Add(b))
				}
				for _, pod := range tt.unready {
					c.set(pod, false, "first")
				}
				if got := c.admitted(c.guard(), true, nodes[:7]...); got != tt.want {
					c.Errorf("%d nodes, want %d", got, tt.want)
				}
			})
		})
	}
}

func TestBudgetForSomePodsDoesNotCountWhileTheOthersAreMissing(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2", "w3", "w4")
		pods := c.api.CoreV1().Pods("shop")
		primary, err := pods.Get(c.Context(), "db-w1", metav1.GetOptions{})
		c.must(err)
		primary.Labels["role"] = "primary"
		_, err = pods.Update(c.Context(), primary, metav1.UpdateOptions{})
		c.must(err)
		b := budgetFor(1, 3, "db")
		b.Spec.Selector.MatchExpressions[0] = metav1.LabelSelectorRequirement{Key: "role", Operator: metav1.LabelSelectorOpDoesNotExist}
		c.must(c.api.Tracker().Add(b))
		g := c.guard()
		c.must(c.drain(g, "w1"))
		c.must(pods.Delete(c.Context(), "db-w1", metav1.DeleteOptions{}))
		if n := c.admitted(g, true, "w2"); n != 0 {
			c.Error("a second node is drained")
		}
	})
}

func TestRestartsReachAMinorityAfterTheFirstNodeHasPassed(t *testing.T) {
	for replicas, want := range map[int]int{3: 1, 4: 1, 5: 2, 8: 3, 9: 4} {
		inBubble(t, func(c *tenants) {
			nodes, g := c.grow(replicas), c.guard()
			c.run("StatefulSet", "db", nodes...)
			if n := c.admitted(g, false, nodes...); n != 1 {
				c.Errorf("%d replicas: %d nodes go first", replicas, n)
			}
			c.must(c.end(g, "w1"))
			g.pass("w1")
			if n := c.admitted(g, false, nodes[1:]...); n != want {
				c.Errorf("%d replicas: %d nodes, want %d", replicas, n, want)
			}
			if n := c.admitted(g, true, "w1"); n != 0 {
				c.Errorf("%d replicas: a drain joins the restarts", replicas)
			}
		})
	}
}

func TestNodeWaitsOnlyForItsOwnReplicaAlsoInTheNextRun(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2", "w3", "w4")
		c.must(c.api.Tracker().Add(budgetFor(2, 4, "db")))
		if n := c.admitted(c.guard(), true, "w1", "w2"); n != 2 { // This run is killed.
			c.Fatalf("%d nodes", n)
		}
		c.set("db-w1", false, "second")
		c.set("db-w2", false, "second")
		g := c.guard()
		_, err := g.Order(c.Context(), "nodes", []inventory.Host{{Name: "w1"}, {Name: "w2"}})
		c.must(err)
		time.AfterFunc(time.Minute, func() { c.set("db-w1", true, "second") })
		c.takes(time.Minute, func() error { return c.end(g, "w1") })
		if _, failed := errors.AsType[*NotRecoveredError](c.end(g, "w2")); !failed {
			c.Error("w2 does not wait for its replica")
		}
	})
}

func TestWindowFillsThePlacesThatAStatefulSetLeaves(t *testing.T) {
	inBubble(t, func(c *tenants) {
		names := c.grow(9)
		c.run("StatefulSet", "db", names[:3]...)
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"check"}}}
		g, nodes := c.guard(), map[string]Node{}
		var hosts []inventory.Host
		for _, name := range names {
			hosts, nodes[name] = append(hosts, inventory.Host{Name: name, Role: inventory.Worker}), Node{Name: name, Drained: true}
		}
		want := Bottleneck{Workload: Workload{"apps/v1", "StatefulSet", "shop", "db"}, Nodes: 3, Rounds: 3}
		if got := g.Foresee(c.Context(), nodes); len(got) != 3 || got["w2"] != want {
			c.Errorf("bottlenecks %v", got)
		}
		c.takes(3*time.Minute, func() error {
			return Window{Room: plan.Limits{Shared: 3}.Room, Guard: g, Nodes: nodes}.Roll(c.Context(), hosts, func(h inventory.Host) error {
				if err := g.Begin(c.Context(), "nodes", nodes[h.Name]); err != nil {
					return err
				}
				<-time.After(time.Minute)
				return errors.Join(kube.Uncordon(c.Context(), c.api, h.Name), g.End(c.Context(), "nodes", h.Name, false))
			})
		})
		if len(c.commands) != len(names) {
			c.Errorf("a node was tried before it could start: %q", c.commands)
		}
	})
}

func TestCheckCommandsOfSeveralNodesRunTogether(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.policy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"check"}}}
		g, nodes := c.guard(), c.grow(4)
		run := g.Command
		g.Command = func(ctx context.Context, node string, argv []string) ([]byte, error) {
			<-time.After(5 * time.Second)
			return run(ctx, node, argv)
		}
		c.must(g.load(c.Context(), "nodes"))
		c.takes(5*time.Second, func() error {
			var group sync.WaitGroup
			errs := make([]error, len(nodes))
			for i, name := range nodes {
				group.Go(func() { errs[i] = c.drain(g, name) })
			}
			group.Wait()
			return errors.Join(errs...)
		})
		stored, err := loadRecords(c.Context(), g.API())
		if slices.Sort(c.commands); err != nil || len(stored) != 4 || !slices.Equal(c.commands, []string{"check w1", "check w2", "check w3", "check w4"}) {
			c.Errorf("commands %q, %d records, error %v", c.commands, len(stored), err)
		}
	})
}

func TestCheckIsRepeatedIfAnotherReplicaWasDisruptedWhileItRan(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "db", "w1", "w2")
		g := c.guard()
		c.must(c.drain(g, "w1"))
		g.Spec.Spec.UpgradePolicy.Checks = []spec.RolloutCheck{{Name: "replication", Command: []string{"check"}}}
		g.Command = func(context.Context, string, []string) ([]byte, error) { return nil, c.end(g, "w1") }
		if first, second := c.admitted(g, true, "w2"), c.admitted(g, true, "w2"); first != 0 || second != 1 {
			c.Errorf("admitted: %d, and then %d", first, second)
		}
	})
}
