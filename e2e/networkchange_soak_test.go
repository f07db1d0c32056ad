//go:build soak

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// routerCluster runs kube-router from a manifest beside its spec, and a pod that listens on each node.
type routerCluster struct {
	trialCluster
	manifest string // the applied one
}

func (c *routerCluster) write(t *testing.T, manifest string) {
	writeBesideSpec(t, c.Cluster, "router.yaml", manifest)
	c.Write(t, c.spec(c.Name, "", "", "manifests: [{name: kube-router, namespace: kube-system, path: router.yaml}]"))
}

// agents returns the names of kube-router's pods, each with its node.
func (c *routerCluster) agents(t *testing.T) []string {
	return strings.Fields(c.Kubectl(t, "--namespace=kube-system", "get", "pods", "--selector=app=kube-router", `--output=jsonpath={range .items[*]}{.spec.nodeName}/{.metadata.name} {end}`))
}

func (c *routerCluster) replacedSince(t *testing.T, before []string) []string {
	return slices.DeleteFunc(c.agents(t), func(pod string) bool { return slices.Contains(before, pod) })
}

func (c *routerCluster) verifySettled(t *testing.T) {
	t.Helper()
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := c.Kubectl(t, "--namespace=kube-system", "get", "daemonset/kube-router", "--output=jsonpath={.spec.updateStrategy.type}"); got != "RollingUpdate" {
		t.Errorf("the DaemonSet's strategy is %s", got)
	}
	c.AwaitNoProblems(t)
}

// watchTraffic connects from the control plane to a pod on the last worker until the result is called.
func (c *routerCluster) watchTraffic(t *testing.T) (verify func()) {
	address := c.Kubectl(t, "get", "pod/target", "--output=jsonpath={.status.podIP}")
	from := c.hosts[0].Name
	c.Shell(t, from, fmt.Sprintf(`rm -f /run/traffic; systemd-run --quiet --unit=traffic bash -c 'while sleep 0.2; do LC_ALL=C timeout 3 bash -c ": </dev/tcp/%s/9" 2>&1 | grep -q refused && echo ok || echo lost; done >/run/traffic'`, address))
	return func() {
		if log := c.Shell(t, from, "systemctl stop traffic; cat /run/traffic"); strings.Contains(log, "lost") || !strings.Contains(log, "ok") {
			t.Errorf("%d connections between the other hosts failed, and %d worked", strings.Count(log, "lost"), strings.Count(log, "ok"))
		}
	}
}

// TestPodNetworkChangeStopsAtOneNode changes the manifest of real kube-router.
//
//suite:make package-mmdebstrap
func TestPodNetworkChangeStopsAtOneNode(t *testing.T) {
	text, err := os.ReadFile(harness.Manifest(t, "kube-router.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	c := &routerCluster{newKubeRouterCluster(t, "netchange", "10.89.14", harness.KubernetesVersion), string(text)}
	c.write(t, c.manifest)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "run", "target", "--image=clusterctl.local/pause:1.0.0", `--overrides={"spec": {"nodeName": "`+c.hosts[2].Name+`"}}`)
	c.Kubectl(t, "wait", "pod/target", "--for=condition=Ready", "--timeout=1m")
	const flags, noEgress = "FLAGS: --bgp-graceful-restart", "FLAGS: --bgp-graceful-restart --enable-pod-egress=false"

	t.Run("GoodChangeReachesAllNodes", func(t *testing.T) {
		before := c.agents(t)
		c.manifest = harness.Replace(t, c.manifest, "$FLAGS", "$FLAGS --routes-sync-period=1m")
		c.write(t, c.manifest)
		c.CLI(t, "plan", c.Spec).Says(t, "replace the pods of DaemonSet kube-system/kube-router", "one node first")
		if out := c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Stderr; strings.Contains(out, "not tested") {
			t.Errorf("up has skipped a test:\n%s", out)
		}
		if replaced := c.replacedSince(t, before); len(replaced) != len(c.hosts) {
			t.Errorf("the new pods are %v", replaced)
		}
		c.verifySettled(t)
	})
	for _, change := range []struct{ name, from, to, says string }{
		{"NoMasquerading", flags, noEgress, "an address outside the cluster"},
		{"NoRouter", "$FLAGS", "$FLAGS --run-router=false", "cannot reach TCP port 179"},
		{"UnknownFlag", "$FLAGS", "$FLAGS --no-such-flag", "keeps crashing"},
	} {
		t.Run(change.name, func(t *testing.T) {
			before, verifyTraffic := c.agents(t), c.watchTraffic(t)
			c.write(t, harness.Replace(t, c.manifest, change.from, change.to))
			up := c.CLI(t, "up", c.Spec, "--yes")
			t.Log(up.Stderr)
			verifyTraffic()
			up.Exits(t, 1).Says(t, change.says, "was rolled back; it had reached 1 of 3 nodes",
				"correct the CNI's settings; if the change works only when all nodes have it, set spec.network.rollout to allNodes")
			if replaced := c.replacedSince(t, before); len(replaced) != 1 {
				t.Errorf("the new pods are %v", replaced)
			}
			c.write(t, c.manifest)
			c.verifySettled(t)
		})
	}
	t.Run("KilledRunIsNamedAndRolledBack", func(t *testing.T) {
		before := c.agents(t)
		c.write(t, harness.Replace(t, c.manifest, flags, noEgress))
		up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
		up.Prints(t, 3*time.Minute, "test pod traffic")
		up.Signal(t, syscall.SIGKILL)
		up.Wait(t)
		c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "an unfinished change of the pod network holds the DaemonSet")
		c.CLI(t, "doctor", c.Spec).Exits(t, 1).Says(t, "the held DaemonSet kube-system/kube-router")
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "an address outside the cluster", "was rolled back")
		if replaced := c.replacedSince(t, before); len(replaced) != 1 {
			t.Errorf("the new pods are %v", replaced)
		}
		c.write(t, c.manifest)
		c.verifySettled(t)
	})
	t.Run("AllNodesAtOnce", func(t *testing.T) {
		before := c.agents(t)
		c.network += ", rollout: allNodes"
		c.manifest = harness.Replace(t, c.manifest, "$FLAGS", "$FLAGS --cluster-asn=64600")
		c.write(t, c.manifest)
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "the pod network changes on all nodes at once")
		if replaced := c.replacedSince(t, before); len(replaced) != len(c.hosts) {
			t.Errorf("the new pods are %v", replaced)
		}
		c.write(t, harness.Replace(t, c.manifest, "$FLAGS", "$FLAGS --no-such-flag"))
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "it had reached 3 of 3 nodes", "correct the CNI's settings, or revert them in the spec")
		c.network = strings.TrimSuffix(c.network, ", rollout: allNodes")
		c.write(t, c.manifest)
		c.verifySettled(t)
	})
	t.Run("BrokenNetworkIsRepaired", func(t *testing.T) {
		c.write(t, c.manifest)
		for _, broken := range []string{"--enable-pod-egress=false", "--no-such-flag"} {
			c.Kubectl(t, "--namespace=kube-system", "patch", "configmap/kube-router", `--patch={"data": {"FLAGS": "--bgp-graceful-restart `+broken+`"}}`)
			c.Kubectl(t, "--namespace=kube-system", "delete", "pods", "--selector=app=kube-router")
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			c.verifySettled(t)
		}
	})
}
