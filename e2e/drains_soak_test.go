//go:build soak

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/e2e/harness"
	"clusterctl/phases/clients/kube"
)

const drainsSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-drains}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.216.0/24}}
  controlPlane: {replicas: 1}
  workers:
  - {name: a, replicas: 2, labels: {tier: edge}}
  addons: {metrics: none}
  upgradePolicy: {drainTimeout: 40s, workloadTimeout: 2m}
`

const drainsPlane, drainsFirst, drainsSecond = "e2e-drains-cp-1", "e2e-drains-a-1", "e2e-drains-a-2"

// TestDrains disrupts nodes that run a Job, an operator, an operator's workload and pods without tolerations.
func TestDrains(t *testing.T) {
	c := harness.NewCluster(t, "e2e-drains", drainsSpec)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.ImportImage(t, drainsPlane, drainsFirst, drainsSecond)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "drains.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/operator", "--timeout=120s")
	c.Run(t, []harness.Scenario{
		{Name: "RebootWaitsForAJobAndLeavesAReturningPod", Run: rebootWaitsForAJobAndLeavesAReturningPod},
		{Name: "WorkloadWaitFollowsAScaleDown", Run: workloadWaitFollowsAScaleDown},
		{Name: "TaintsAndLabelsRollOut", Run: taintsAndLabelsRollOut},
	})
}

func rebootWaitsForAJobAndLeavesAReturningPod(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "wait", "job/backup", "--for=jsonpath={.status.ready}=1", "--timeout=120s")
	c.CLI(t, "reboot", c.Spec, drainsFirst, "--plan").Exits(t, 0).Says(t,
		"no retry left, so they will fail if they are still running at the drain: Job default/backup",
		"may return after the eviction and then stay on the node: Deployment default/operator")

	c.Edit(t, "workloadTimeout: 2m", "workloadTimeout: 2m, waitForPods: [{selector: app=backup, timeout: 2m}]")
	operator := c.Pods(t, c.Client(t), "app=operator")[0]
	run := harness.Command{Args: []string{"reboot", c.Spec, drainsFirst, "--yes"}}.Start(t)
	run.Prints(t, time.Minute, "these pods are still running: default/backup-")
	if got := c.Kubectl(t, "get", "node", drainsFirst, "--output", "jsonpath={.spec.unschedulable}"); got != "true" {
		t.Errorf("the node is not cordoned during the wait: %q", got)
	}
	if now := c.Pods(t, c.Client(t), "app=operator")[0]; now.UID != operator.UID || now.DeletionTimestamp != nil {
		t.Error("a pod was evicted during the wait")
	}
	c.Kubectl(t, "attach", "job/backup", "--stdin")
	result := run.Wait(t).Exits(t, 0)
	c.Kubectl(t, "wait", "job/backup", "--for=condition=Complete", "--timeout=30s")

	// The drain leaves the first replacement. The node's graceful shutdown may stop it, so more can follow.
	events := c.Kubectl(t, "get", "events", "--field-selector=involvedObject.kind=ReplicaSet,reason=SuccessfulCreate", "--output=jsonpath={.items[*].message}")
	created := regexp.MustCompile(`operator-\S+`).FindAllString(events, -1)
	if len(created) < 2 || created[0] != operator.Name {
		t.Fatalf("pod %s was not replaced: %s", operator.Name, events)
	}
	result.Says(t, "are not evicted: default/"+created[1])
	c.Kubectl(t, "rollout", "status", "deployment/operator", "--timeout=120s")
}

// workloadWaitFollowsAScaleDown plays the operator: it creates two pods, and does not replace the evicted one.
func workloadWaitFollowsAScaleDown(t *testing.T, c *harness.Cluster) {
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "create", "--filename=-"},
		Stdin: "apiVersion: example.test/v1\nkind: CloneSet\nmetadata: {name: web}\nspec: {replicas: 2}\nstatus: {replicas: 2, selector: app=clone}\n"}.Run(t).Exits(t, 0)
	owner := metav1.OwnerReference{APIVersion: "example.test/v1", Kind: "CloneSet", Name: "web", Controller: new(true),
		UID: types.UID(c.Kubectl(t, "get", "cloneset/web", "--output", "jsonpath={.metadata.uid}"))}
	for _, node := range []string{drainsFirst, drainsSecond} {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: "web-" + node, Labels: map[string]string{"app": "clone"}, OwnerReferences: []metav1.OwnerReference{owner}},
			Spec:       corev1.PodSpec{NodeName: node, TerminationGracePeriodSeconds: new(int64(1)), Containers: []corev1.Container{{Name: "web", Image: harness.TestImage}}},
		}
		if _, err := c.Client(t).CoreV1().Pods(metav1.NamespaceDefault).Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	defer c.Kubectl(t, "delete", "pods", "--selector=app=clone")
	c.Kubectl(t, "wait", "pods", "--selector=app=clone", "--for=condition=Ready", "--timeout=120s")
	run := harness.Command{Args: []string{"reboot", c.Spec, drainsSecond, "--yes"}}.Start(t)
	run.Prints(t, 3*time.Minute, "CloneSet default/web has 1 of 2 replicas ready")
	c.Kubectl(t, "scale", "cloneset/web", "--replicas=1")
	run.Wait(t).Exits(t, 0)
}

func taintsAndLabelsRollOut(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "displaced.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/shop", "--timeout=120s")
	c.Kubectl(t, "rollout", "status", "daemonset/edge", "--timeout=120s")
	operator := c.Pods(t, c.Client(t), "app=operator")[0]
	nodes := func(field string) string {
		return c.Kubectl(t, "get", "nodes", drainsFirst, drainsSecond, "--output", "jsonpath={.items[*].spec."+field+"}")
	}

	c.Edit(t, "labels: {tier: edge}", "taints: [{key: dedicated, value: b, effect: NoExecute}]")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "Deployment default/shop", "--skip-check workloads")
	if got := nodes("taints"); got != "" {
		t.Fatalf("the refused run set taints: %s", got)
	}

	c.Edit(t, "controlPlane: {replicas: 1}", "controlPlane: {replicas: 1, schedulable: true}")
	endWatch := watchShop(t, c)
	result := c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "Evictions:", "DaemonSet default/edge on "+drainsFirst+", "+drainsSecond, "Deployment default/shop on ")
	t.Log(result.Stdout, result.Stderr)
	if err := endWatch(); err != nil {
		t.Error(err)
	}
	if keys, cordons := nodes("taints[?(@.effect==\"NoExecute\")].key"), nodes("unschedulable"); keys != "dedicated dedicated" || cordons != "" {
		t.Errorf("taints %q, cordons %q", keys, cordons)
	}
	shop := c.Pods(t, c.Client(t), "app=shop")
	if len(shop) != 2 || slices.ContainsFunc(shop, func(p corev1.Pod) bool { return p.Spec.NodeName != drainsPlane || !kube.PodReady(&p) }) {
		t.Errorf("the pods are not ready on the control plane: %v", shop)
	}
	if slices.ContainsFunc(c.Pods(t, c.Client(t), "app=edge"), func(p corev1.Pod) bool { return p.DeletionTimestamp == nil }) {
		t.Error("the DaemonSet still has pods")
	}
	if now := c.Pods(t, c.Client(t), "app=operator")[0]; now.UID != operator.UID {
		t.Error("a pod that tolerates the taint was evicted")
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// watchShop returns a function that ends the watch. It fails if the Deployment had no ready pod at some time, or if a pod
// was removed in another way than through the eviction API.
func watchShop(t *testing.T, c *harness.Cluster) func() error {
	ctx, cancel := context.WithCancel(t.Context())
	pods, err := c.Client(t).CoreV1().Pods(metav1.NamespaceDefault).Watch(ctx, metav1.ListOptions{LabelSelector: "app=shop"})
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	var watching sync.WaitGroup
	var problem error
	watching.Go(func() {
		ready := map[string]bool{}
		for change := range pods.ResultChan() {
			p, ok := change.Object.(*corev1.Pod)
			if !ok {
				continue
			}
			if ready[p.Name] = true; !kube.PodReady(p) {
				delete(ready, p.Name)
			}
			if len(ready) == 0 {
				problem = fmt.Errorf("no replica was ready after a change of pod %s", p.Name)
			}
			if p.DeletionTimestamp != nil && !slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Reason == "EvictionByEvictionAPI" }) {
				problem = fmt.Errorf("pod %s was deleted without an eviction: %v", p.Name, p.Status.Conditions)
			}
		}
		if ctx.Err() == nil {
			problem = fmt.Errorf("the watch ended early with %d ready pods", len(ready))
		}
	})
	return func() error {
		cancel()
		watching.Wait()
		return problem
	}
}
