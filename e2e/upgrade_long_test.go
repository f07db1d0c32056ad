//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
)

// upgradeUnderLoad moves a cluster that serves pods and writes to the next minor version.
func upgradeUnderLoad(t *testing.T, c *harness.Cluster) {
	client := harness.StartClient(t, c.BalancedClient(t, lifeWorkers[1]), 50*time.Millisecond, time.Second)
	unknownArguments(t, c)
	badAPIServer(t, c)
	killedUpgrade(t, c)
	harness.VerifyNoFailedRequests(t, client)
	noWayBack(t, c)
	c.Kubectl(t, "delete", "--wait=false", "--filename", harness.Manifest(t, "web.yaml"), "--filename", harness.Manifest(t, "budget.yaml"))
}

// unknownArguments: the new programs are asked before anything is touched.
func unknownArguments(t *testing.T, c *harness.Cluster) {
	before := c.Processes(t, lifeHosts)
	c.Edit(t, "    version: "+harness.FormerVersion+"\n", "    version: "+harness.KubernetesVersion+"\n    apiServerArgs: {feature-gates: BlockVolume=true}\n    kubeletArgs: {container-runtime: remote}\n")
	for _, args := range [][]string{{"plan", c.Spec}, {"up", c.Spec, "--yes"}} {
		c.CLI(t, args...).Exits(t, 3).Says(t, "spec.kubernetes.kubeletArgs: kubelet "+harness.KubernetesVersion+" does not accept --container-runtime=remote",
			"kube-apiserver "+harness.KubernetesVersion+" does not accept --feature-gates=BlockVolume=true")
	}
	c.Edit(t, "    apiServerArgs: {feature-gates: BlockVolume=true}\n    kubeletArgs: {container-runtime: remote}\n", "")
	if changed := harness.ChangedProcesses(t, before, c.Processes(t, lifeHosts)); len(changed) > 0 {
		t.Errorf("restarted: %v", changed)
	}
}

// badAPIServer gives the API servers an argument that they take and cannot start with.
func badAPIServer(t *testing.T, c *harness.Cluster) {
	const bad = "    apiServerArgs: {max-requests-inflight: '-1'}\n"
	c.Edit(t, "    version: "+harness.KubernetesVersion+"\n", "    version: "+harness.KubernetesVersion+"\n"+bad)
	before := c.Processes(t, lifeHosts)
	c.CLI(t, "upgrade", c.Spec, "--yes", "--pause-after", "apiserver").Exits(t, 1).Says(t,
		"--max-requests-inflight can not be negative value", lifePlanes[0]+" was rolled back and is healthy again")
	for _, unit := range harness.ChangedProcesses(t, before, c.Processes(t, lifeHosts)) {
		if !strings.HasSuffix(unit, "/etcd") && unit != lifePlanes[0]+"/kube-apiserver" {
			t.Errorf("%s was restarted", unit)
		}
	}
	for _, name := range lifePlanes {
		if got := c.Shell(t, name, "tr '\\0' '\\n' </proc/$(systemctl show --property=MainPID --value kube-apiserver)/cmdline"); !strings.Contains(got, "/"+harness.FormerVersion+"/") || strings.Contains(got, "inflight") {
			t.Errorf("the API server on %s runs with\n%s", name, got)
		}
	}
	c.Edit(t, bad, "")
}

// killedUpgrade kills the upgrade with SIGKILL somewhere and runs it again, while a Deployment is
// under a disruption budget.
func killedUpgrade(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, lifeWorkers...)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "web.yaml"), "--filename", harness.Manifest(t, "budget.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/web", "--timeout=90s")
	c.Kubectl(t, "delete", "configmap/coredns", "--namespace=kube-system") // Evicted DNS pods cannot start until up has restored it.
	c.CLI(t, "upgrade", "plan", c.Spec).Exits(t, 0).Says(t, "kube-apiserver", harness.FormerVersion, "restart kubelet and kube-proxy on "+lifeWorkers[0]+", then "+lifeWorkers[1])

	api := c.BalancedClient(t, lifeWorkers[1])
	watching := watchBudget(t, api)
	began := time.Now()
	phase := []string{"apiserver", "controllers", "nodes"}[rand.IntN(3)]
	first := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	first.Prints(t, 4*time.Minute, phase+": started")
	t.Logf("killed in phase %s", phase)
	first.Signal(t, syscall.SIGKILL)
	first.Wait(t).Exits(t, 128+9)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	t.Logf("behind etcd, and with the kill, the upgrade took %v", time.Since(began).Round(time.Second))

	if low, err := watching.end(); low < 3 || err != nil {
		t.Errorf("at some moment %d pods were available, the budget wants 3; %v", low, err)
	}
	if err := c.NodesReady(t.Context(), api, lifeHosts...); err != nil {
		t.Error(err)
	}
	upgraded(t, c, api)
}

// upgraded looks at what an upgrade must leave.
func upgraded(t *testing.T, c *harness.Cluster, api kubernetes.Interface) {
	t.Helper()
	nodes, err := api.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes.Items {
		if n.Spec.Unschedulable {
			t.Errorf("node %s is still cordoned", n.Name)
		}
	}
	s := harness.Decode[harness.StatusOutput](t, c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 0))
	for _, h := range s.Hosts {
		if h.Running != harness.KubernetesVersion {
			t.Errorf("%s runs %s", h.Name, h.Running)
		}
	}
	for _, m := range s.Etcd {
		if !strings.HasPrefix(m.Version, "3.7.") {
			t.Errorf("etcd member %s runs %s", m.Name, m.Version)
		}
	}
	backups, err := filepath.Glob(filepath.Join(c.StateDir(), "backups", "etcd-*.db"))
	if err != nil || len(backups) == 0 {
		t.Errorf("backups %v, %v", backups, err)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// noWayBack: an older minor version is refused before anything is touched.
func noWayBack(t *testing.T, c *harness.Cluster) {
	before := c.Processes(t, lifeHosts)
	for _, args := range [][]string{
		{"upgrade", c.Spec, "--yes", "--to", harness.FormerVersion}, {"upgrade", "plan", c.Spec, "--to", harness.FormerVersion, "--allow-downgrade"},
	} {
		c.CLI(t, args...).Exits(t, 3).Says(t, "older minor version", lifePlanes[0])
	}
	if changed := harness.ChangedProcesses(t, before, c.Processes(t, lifeHosts)); len(changed) > 0 {
		t.Errorf("restarted: %v", changed)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// budgetWatch looks how many pods of the Deployment web are available.
type budgetWatch struct {
	stop func()
	low  int32
	err  error
}

func watchBudget(t *testing.T, api kubernetes.Interface) *budgetWatch {
	w := &budgetWatch{low: 4, err: errors.New("the Deployment was never seen")}
	w.stop = load.Every(t.Context(), 200*time.Millisecond, func(ctx context.Context) {
		d, err := api.AppsV1().Deployments("default").Get(ctx, "web", metav1.GetOptions{})
		if err == nil { // that the API answers is the client's business
			w.low, w.err = min(w.low, d.Status.AvailableReplicas), nil
		}
	})
	return w
}

func (w *budgetWatch) end() (int32, error) {
	w.stop()
	if w.err != nil {
		return 0, fmt.Errorf("watch the budget: %w", w.err)
	}
	return w.low, nil
}
