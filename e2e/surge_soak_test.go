//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/tenant"
)

const surgeSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-surge}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.217.0/24}}
  controlPlane: {replicas: 1}
  workers:
  - {name: w, replicas: 2}
  addons: {metrics: none}
`

const surgeServices = tenant.Services(4)

var surgeWorkers = []string{"e2e-surge-w-1", "e2e-surge-w-2"}

// TestSurge drains nodes under Kubernetes' own controllers, while clients use Deployments of one replica.
func TestSurge(t *testing.T) {
	c := harness.NewCluster(t, "e2e-surge", surgeSpec)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.ImportImage(t, surgeWorkers...)
	manifest := filepath.Join(t.TempDir(), "services.yaml")
	if err := os.WriteFile(manifest, []byte(surgeServices.Manifest(harness.TestImage)), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Kubectl(t, "apply", "--filename", manifest)
	awaitServices(t, c)
	c.Run(t, []harness.Scenario{
		{Name: "RebootFailsNoRequest", Run: rebootFailsNoRequest},
		{Name: "KilledDrainIsSettled", Run: killedDrainIsSettled},
		{Name: "SignalReturnsThePod", Run: signalReturnsThePod},
		{Name: "MissingImageStopsTheRun", Run: missingImageStopsTheRun},
		{Name: "OwnersKeepTheirPods", Run: ownersKeepTheirPods},
		{Name: "DrainFollowsTheStrategy", Run: drainFollowsTheStrategy},
		{Name: "PodsWithoutASurgeAreEvicted", Run: podsWithoutASurgeAreEvicted},
	})
}

// awaitServices requires that each Deployment has exactly one pod, which is ready.
func awaitServices(t *testing.T, c *harness.Cluster) {
	t.Helper()
	want := strings.Repeat("ReplicaSet true\n", int(surgeServices))
	harness.Eventually(t, 2*time.Minute, "one ready pod for each Deployment", func(context.Context) error {
		got := c.Kubectl(t, "get", "pods", "--selector", tenant.ServiceSelector, "--output",
			`jsonpath={range .items[*]}{.metadata.ownerReferences[*].kind} {.status.containerStatuses[0].ready}{"\n"}{end}`)
		if got != want {
			return fmt.Errorf("the pods' owners and readiness are:\n%s", got)
		}
		return nil
	})
}

// withoutOutage fails the test if a request to a Service fails during some work.
func withoutOutage(t *testing.T, c *harness.Cluster, work func()) {
	t.Helper()
	end := surgeServices.Watch(t.Context(), c.Inventory(t).ControlPlanes()[0].Address)
	work()
	awaitServices(t, c)
	seen := end()
	if t.Log(seen); seen.Failures > 0 || seen.Requests < 100 {
		t.Error("the Services were not available")
	}
}

func serviceNode(t *testing.T, c *harness.Cluster, name string) string {
	return c.Kubectl(t, "get", "pods", "--selector", "app="+name, "--output", "jsonpath={.items[0].spec.nodeName}")
}

func rebootFailsNoRequest(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "create", "pdb", "http-0", "--selector", "app=http-0", "--min-available", "1")
	c.Kubectl(t, "create", "pdb", "http-1", "--selector", "app=http-1", "--min-available", "50%")
	defer c.Kubectl(t, "delete", "pdb", "--all")
	c.Kubectl(t, "rollout", "pause", "deployment/http-2")
	defer c.Kubectl(t, "rollout", "resume", "deployment/http-2")
	c.Kubectl(t, "autoscale", "deployment/http-3", "--min", "1", "--max", "1")
	defer c.Kubectl(t, "delete", "hpa", "--all")
	c.Kubectl(t, "wait", "pdb", "--all", "--for=jsonpath={.status.expectedPods}=1")
	generations := func() string {
		return c.Kubectl(t, "get", "deployments", "--output", "jsonpath={.items[*].metadata.generation}")
	}
	before := generations()
	withoutOutage(t, c, func() {
		r := c.CLI(t, append([]string{"reboot", c.Spec, "--yes"}, surgeWorkers...)...).Exits(t, 0).Says(t, "for PodDisruptionBudget default/http-0")
		if strings.Contains(r.Stdout+r.Stderr, "will be down") {
			t.Errorf("the plan announces downtime:\n%s%s", r.Stdout, r.Stderr)
		}
	})
	if after := generations(); after != before {
		t.Errorf("the Deployments' generations were %s, and are %s", before, after)
	}
}

const detachedSelector = "pod-template-hash=clusterctl-detached"

// interruptDrain sends a signal to a reboot while the replacement of http-0 starts.
func interruptDrain(t *testing.T, c *harness.Cluster, signal syscall.Signal) harness.Result {
	t.Helper()
	node := serviceNode(t, c, "http-0")
	run := harness.Command{Args: []string{"reboot", c.Spec, "--yes", node}, Env: c.Env}.Start(t)
	harness.Eventually(t, time.Minute, "a detached pod", func(context.Context) error {
		if c.Kubectl(t, "get", "pods", "--selector", "app=http-0,"+detachedSelector, "--output", "name") == "" {
			return fmt.Errorf("the drain of %s has detached no pod", node)
		}
		return nil
	})
	run.Signal(t, signal)
	return run.Wait(t)
}

func signalReturnsThePod(t *testing.T, c *harness.Cluster) {
	withoutOutage(t, c, func() {
		interruptDrain(t, c, syscall.SIGINT).Says(t, "no longer runs in addition")
		if left := c.Kubectl(t, "get", "pods", "--selector", detachedSelector, "--output", "name"); left != "" {
			t.Errorf("the run has left %s", left)
		}
		c.CLI(t, "reboot", c.Spec, "--yes", serviceNode(t, c, "http-0")).Exits(t, 0)
	})
}

func killedDrainIsSettled(t *testing.T, c *harness.Cluster) {
	withoutOutage(t, c, func() {
		interruptDrain(t, c, syscall.SIGKILL)
		c.CLI(t, "status", c.Spec).Exits(t, 1).Says(t, "runs in addition to the replicas of Deployment http-0")
		c.CLI(t, "up", c.Spec, "--yes", "--allow", "none").Exits(t, 3)
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	})
	c.CLI(t, "reboot", c.Spec, "--yes", "--start-over", serviceNode(t, c, "http-0")).Exits(t, 0)
	awaitServices(t, c)
}

func missingImageStopsTheRun(t *testing.T, c *harness.Cluster) {
	node, other := serviceNode(t, c, "http-0"), surgeWorkers[0]
	if other == node {
		other = surgeWorkers[1]
	}
	c.Shell(t, other, "crictl rmi "+harness.TestImage)
	withoutOutage(t, c, func() {
		c.CLI(t, "reboot", c.Spec, "--yes", node).Exits(t, 1).Says(t, "keeps running, because its replacement", "ErrImageNeverPull", "fix the Deployment")
	})
	c.ImportImage(t, other)
	withoutOutage(t, c, func() { c.CLI(t, "reboot", c.Spec, "--yes", node).Exits(t, 0) })
}

// ownedDeployment is a format string for a name, fields of the Deployment's spec, an image and fields of the pod's spec.
const ownedDeployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s}, spec: {%[2]s selector: {matchLabels: {app: %[1]s}},
  template: {metadata: {labels: {app: %[1]s}}, spec: {%[4]s terminationGracePeriodSeconds: 1, containers: [{name: app, image: "%[3]s", imagePullPolicy: Never}]}}}}`

func deployOwned(t *testing.T, c *harness.Cluster, name, deployment, pod string) {
	t.Helper()
	manifest := filepath.Join(t.TempDir(), name+".yaml")
	if err := os.WriteFile(manifest, fmt.Appendf(nil, ownedDeployment, name, deployment, harness.TestImage, pod), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Kubectl(t, "apply", "--filename", manifest)
}

func podField(t *testing.T, c *harness.Cluster, app, path string) string {
	return c.Kubectl(t, "get", "pods", "--selector", "app="+app, "--output", "jsonpath={.items[*]"+path+"}")
}

func ownersKeepTheirPods(t *testing.T, c *harness.Cluster) {
	deployOwned(t, c, "data", "", "volumes: [{name: data, emptyDir: {}}],")
	defer c.Kubectl(t, "delete", "deployment/data", "--cascade=foreground")
	c.Kubectl(t, "rollout", "status", "deployment/data")
	node, pod := serviceNode(t, c, "data"), podField(t, c, "data", ".metadata.name")
	defer c.Kubectl(t, "delete", "pdb", "--all")
	budget := func(limit string) {
		c.Kubectl(t, "delete", "pdb", "--all")
		c.Kubectl(t, "create", "pdb", "data", "--selector", "app=data", limit)
		c.Kubectl(t, "wait", "pdb/data", "--for=jsonpath={.status.expectedPods}=1")
	}
	reboot := []string{"reboot", c.Spec, "--yes", "--allow", "drains,restarts", node}
	budget("--max-unavailable=0")
	c.CLI(t, reboot...).Exits(t, 1).Says(t, "PodDisruptionBudget default/data requires all of its pods to stay available")
	budget("--min-available=1")
	c.CLI(t, reboot...).Exits(t, 1).Says(t, "would lack the data in its volume data")
	if now := podField(t, c, "data", ".metadata.name"); now != pod {
		t.Errorf("the pod was %s, and is %s", pod, now)
	}
	c.Kubectl(t, "annotate", "pod", pod, "cluster-autoscaler.kubernetes.io/safe-to-evict=true")
	c.CLI(t, reboot...).Exits(t, 0).Says(t, "for PodDisruptionBudget default/data")
	awaitServices(t, c)
}

// drainFollowsTheStrategy stands in for a lock with a readiness gate, which it opens only while the Deployment has one pod.
func drainFollowsTheStrategy(t *testing.T, c *harness.Cluster) {
	defer c.Kubectl(t, "delete", "deployments", "slow", "lock", "--ignore-not-found", "--cascade=foreground")
	deployOwned(t, c, "slow", "minReadySeconds: 20,", "")
	c.Kubectl(t, "rollout", "status", "deployment/slow")
	node := serviceNode(t, c, "slow")
	deployOwned(t, c, "lock", "strategy: {rollingUpdate: {maxUnavailable: 1}},", `readinessGates: [{conditionType: example.com/lock}],
    affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchFields: [{key: metadata.name, operator: In, values: [`+node+`]}]}}]}},`)
	grantLock := func(previous string) {
		var pod string
		harness.Eventually(t, 3*time.Minute, "a single new pod", func(context.Context) error {
			if pod = podField(t, c, "lock", ".metadata.name"); pod == previous || len(strings.Fields(pod)) != 1 {
				return fmt.Errorf("the pods are %q", pod)
			}
			return nil
		})
		c.Kubectl(t, "patch", "pod", pod, "--subresource=status", "--patch", `{"status":{"conditions":[{"type":"example.com/lock","status":"True"}]}}`)
	}
	grantLock("")
	c.Kubectl(t, "rollout", "status", "deployment/lock")
	old := podField(t, c, "lock", ".metadata.name")
	run := harness.Command{Args: []string{"reboot", c.Spec, "--yes", node}, Env: c.Env}.Start(t)
	harness.Eventually(t, time.Minute, "a ready replacement beside the old pod", func(context.Context) error {
		if ready := podField(t, c, "slow", ".status.containerStatuses[0].ready"); ready != "true true" {
			return fmt.Errorf("the pods' readiness is %q", ready)
		}
		return nil
	})
	harness.Eventually(t, time.Minute, "the eviction of the old pod", func(context.Context) error {
		if pods := podField(t, c, "slow", ".metadata.name"); len(strings.Fields(pods)) != 1 {
			return fmt.Errorf("the pods are %q", pods)
		}
		return nil
	})
	ready, err := time.Parse(time.RFC3339, podField(t, c, "slow", `.status.conditions[?(@.type=="Ready")].lastTransitionTime`))
	if err != nil || time.Since(ready) < 20*time.Second {
		t.Errorf("the old pod is gone %s after its replacement became ready; error %v", time.Since(ready), err)
	}
	grantLock(old)
	run.Wait(t).Exits(t, 0).Says(t, "Deployment default/lock will be down after the eviction", "its readiness gate example.com/lock is not true")
	awaitServices(t, c)
}

func podsWithoutASurgeAreEvicted(t *testing.T, c *harness.Cluster) {
	node := serviceNode(t, c, "http-0")
	c.Kubectl(t, "create", "quota", "pods", "--hard", fmt.Sprint("pods=", int(surgeServices)))
	defer c.Kubectl(t, "delete", "quota", "pods")
	c.Kubectl(t, "wait", "quota/pods", fmt.Sprint("--for=jsonpath={.status.used.pods}=", int(surgeServices)))
	withoutOutage(t, c, func() {
		c.CLI(t, "reboot", c.Spec, "--yes", "--allow", "drains,restarts", node).Exits(t, 3).Says(t, "take down Deployment default/http-0")
	})
	c.Kubectl(t, "patch", "deployment/http-0", "--patch", `{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}`)
	c.CLI(t, "reboot", c.Spec, "--yes", node).Exits(t, 0).Says(t, "allows no extra pod, so they will be down during the drain: Deployment default/http-0")
	awaitServices(t, c)
}
