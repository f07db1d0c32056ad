//go:build soak

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
)

const tenantSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-tenant}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.215.0/24}}
  controlPlane: {replicas: 1}
  workers:
  - {name: a, replicas: 1, maxUnavailable: 1}
  - {name: b, replicas: 1, maxUnavailable: 1}
  addons: {metrics: none}
  upgradePolicy:
    workloadTimeout: 5m
    checks:
    - name: replicas
      objects: {apiVersion: apps/v1, kind: StatefulSet, selector: app=slow}
      expression: object.status.?readyReplicas.orValue(0) > 0
    hooks:
      beforeDrain: {command: [./hook.sh, before]}
      afterUncordon: {command: [./hook.sh, after]}
`

// tenantHook logs each call with the Node's cordon, as it reads it through the kubeconfig that it was given.
const tenantHook = `#!/bin/sh
set -e
[ ! -e refuse ] || { echo "the primary is on $CLUSTERCTL_NODE"; exit 5; }
cordon=$(./kubectl get node "$CLUSTERCTL_NODE" --output 'jsonpath={.spec.unschedulable}')
echo "$1 $CLUSTERCTL_NODE$cordon" >>hooks.log
`

var tenantWorkers = []string{"e2e-tenant-a-1", "e2e-tenant-b-1"}

// TestRolloutsProtectWorkloads reboots two workers that may be down at the same time, but share a slow StatefulSet.
func TestRolloutsProtectWorkloads(t *testing.T) {
	c := harness.NewCluster(t, "e2e-tenant", tenantSpec)
	dir := filepath.Dir(c.Spec)
	if err := os.WriteFile(filepath.Join(dir, "hook.sh"), []byte(tenantHook), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(harness.BundledProgram(t, "kubernetes"), filepath.Join(dir, "kubectl")); err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "spec.upgradePolicy.checks[0].objects: no object matches")
	c.CLI(t, "reboot", c.Spec, "--plan").Exits(t, 1).Says(t, "correct the check; to continue without it, add --skip-check replicas")
	c.ImportImage(t, tenantWorkers...)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "slow.yaml"))
	c.Kubectl(t, "rollout", "status", "statefulset/slow", "--timeout=120s")
	c.Run(t, []harness.Scenario{
		{Name: "PlanReportsInvalidChecks", Run: planReportsInvalidChecks},
		{Name: "FailedHookTouchesNoNode", Run: failedHookTouchesNoNode},
		{Name: "RebootKeepsAReplicaReady", Run: rebootKeepsAReplicaReady},
		{Name: "StatusShowsAPausedRollout", Run: statusShowsAPausedRollout},
	})
}

func planReportsInvalidChecks(t *testing.T, c *harness.Cluster) {
	defer c.Write(t, tenantSpec)
	c.Edit(t, "?readyReplicas.orValue(0)", "redyReplicas")
	c.CLI(t, "plan", c.Spec).Says(t, "spec.upgradePolicy.checks[0].expression: the expression fails for StatefulSet default/slow: no such key: redyReplicas",
		"correct the expression, because a rollout waits until it is true")
	c.Edit(t, "object.status.redyReplicas > 0", "object.metadata.name")
	c.CLI(t, "plan", c.Spec).Says(t, "must be a bool, not string")
	c.Write(t, tenantSpec)
	c.Edit(t, "kind: StatefulSet", "kind: StatefullSet")
	c.CLI(t, "plan", c.Spec).Says(t, "spec.upgradePolicy.checks[0].objects: StatefullSet in apps/v1")
	c.Edit(t, "> 0", ">")
	c.CLI(t, "plan", c.Spec).Exits(t, 3).Says(t, "spec.upgradePolicy.checks[0].expression: column")
}

func failedHookTouchesNoNode(t *testing.T, c *harness.Cluster) {
	refuse := filepath.Join(filepath.Dir(c.Spec), "refuse")
	if err := os.WriteFile(refuse, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Remove(refuse) }()
	c.CLI(t, "reboot", c.Spec, tenantWorkers[0], tenantWorkers[1], "--yes").Exits(t, 1).Says(t, "hooks.beforeDrain failed", "the primary is on e2e-tenant-")
	if cordons := c.Kubectl(t, "get", "nodes", "--output", "jsonpath={.items[*].spec.unschedulable}"); strings.TrimSpace(cordons) != "" {
		t.Errorf("a node is cordoned: %s", cordons)
	}
}

func rebootKeepsAReplicaReady(t *testing.T, c *harness.Cluster) {
	fewest := watchReadyReplicas(t, c)
	reboot := append([]string{"reboot", c.Spec, "--yes"}, tenantWorkers...)
	c.Edit(t, "workloadTimeout: 5m", "workloadTimeout: 2s")
	c.CLI(t, reboot...).Exits(t, 1).Says(t, `waiting for "workloads ready"`)
	c.CLI(t, "status", c.Spec).Says(t, "stopped rollout", "clusterctl reboot "+c.Spec+" "+strings.Join(tenantWorkers, " "))
	c.Write(t, tenantSpec)
	c.CLI(t, reboot...).Exits(t, 0)
	if n := fewest(); n != 1 {
		t.Errorf("the StatefulSet had %d ready replicas at its lowest, want 1", n)
	}
	if ready := c.Kubectl(t, "get", "pods", "--selector=app=slow", "--output", "jsonpath={.items[*].status.containerStatuses[0].ready}"); ready != "true true" {
		t.Errorf("the command ended before the workload had recovered: %s", ready)
	}
	log, err := os.ReadFile(filepath.Join(filepath.Dir(c.Spec), "hooks.log"))
	const order = "before e2e-tenant-a-1\nafter e2e-tenant-a-1\nbefore e2e-tenant-b-1\nafter e2e-tenant-b-1\n"
	if reversed := strings.NewReplacer("-a-", "-b-", "-b-", "-a-").Replace(order); err != nil || string(log) != order && string(log) != reversed {
		t.Errorf("hooks ran as:\n%s\nerror %v", log, err)
	}
}

// watchReadyReplicas returns a function that ends the watch and returns the lowest number of ready pods of the StatefulSet.
func watchReadyReplicas(t *testing.T, c *harness.Cluster) func() int {
	ctx, cancel := context.WithCancel(t.Context())
	pods, err := c.Client(t).CoreV1().Pods(metav1.NamespaceDefault).Watch(ctx, metav1.ListOptions{LabelSelector: "app=slow"})
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	var watching sync.WaitGroup
	fewest, unready := 2, map[string]bool{}
	watching.Go(func() {
		for change := range pods.ResultChan() {
			p, ok := change.Object.(*corev1.Pod)
			if !ok {
				continue
			}
			delete(unready, p.Name)
			if p.DeletionTimestamp != nil || !slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Ready }) {
				unready[p.Name] = true
			}
			fewest = min(fewest, 2-len(unready))
		}
		if ctx.Err() == nil {
			fewest = -1 // The watch ended early.
		}
	})
	return func() int {
		cancel()
		watching.Wait()
		return fewest
	}
}

func statusShowsAPausedRollout(t *testing.T, c *harness.Cluster) {
	type rollout struct{ State, After, Resume string }
	status := func() rollout {
		return harness.Decode[struct{ Rollout rollout }](t, c.CLI(t, "status", c.Spec, "--output", "json")).Rollout
	}
	c.Edit(t, harness.KubernetesVersion+"}", harness.KubernetesVersion+", kubeletConfig: {maxPods: 50}}")
	c.CLI(t, "upgrade", c.Spec, "--yes", "--pause-after", "e2e-tenant-cp-1").Exits(t, 0)
	if got, want := status(), (rollout{"paused", "e2e-tenant-cp-1", "clusterctl upgrade " + c.Spec}); got != want {
		t.Errorf("rollout %+v, want %+v", got, want)
	}
	c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0)
	if got := status(); got != (rollout{}) {
		t.Errorf("rollout %+v after the last host", got)
	}
}
