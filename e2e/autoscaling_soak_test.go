//go:build soak

package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/provision/inventory"
)

//suite:make with-autoscaler former-with-autoscaler
func TestAutoscalingAcrossAnUpgradeAndARotation(t *testing.T) {
	c := newAutoscaledCluster(t, "e2e-standby", "10.89.151.0/24", harness.FormerVersion)
	c.Run(t, []harness.Scenario{
		{Name: "MinorUpgrade", Run: func(t *testing.T, c *harness.Cluster) {
			c.Edit(t, harness.FormerVersion, harness.KubernetesVersion)
			c.CLI(t, "upgrade", c.Spec, "--yes", "--control-plane-only").Exits(t, 0)
			c.Kubectl(t, "scale", "deployment/burst", "--replicas=1")
			c.CLI(t, "status", c.Spec).Says(t, "the standby host is outdated")
			if pools := c.Kubectl(t, "get", "nodepools,nodeclaims", "-o", "name"); pools != "" {
				t.Errorf("Karpenter is offered outdated hosts: %s", pools)
			}
			scaleBurst(t, c, 0)
			if r := c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0); strings.Contains(r.Stderr, "has changed since the plan") {
				t.Error("the steps of the standby hosts needed another confirmation")
			}
			poolGrowsAndShrinks(t, c) // status compares the versions.
		}},
		{Name: "CARotation", Run: func(t *testing.T, c *harness.Cluster) {
			c.Edit(t, "maxAwake: 2", "maxAwake: 3")
			for _, flag := range []string{"--yes", "--restart-pods", "--drop-previous"} {
				c.CLI(t, "certs", "rotate", c.Spec, "--ca", "cluster", "--yes", flag).Exits(t, 0)
			}
			if open := c.Secrets(t).Unfinished(); len(open) > 0 {
				t.Errorf("unfinished rotations: %v", open)
			}
			poolGrowsAndShrinks(t, c)
		}},
	})
}

//suite:make with-autoscaler
func TestAutoscalingWithOtherOperations(t *testing.T) {
	c := newAutoscaledCluster(t, "e2e-burst", "10.89.152.0/24", harness.KubernetesVersion)
	c.Run(t, []harness.Scenario{
		{Name: "ScaleDownKeepsNeededHosts", Run: scaleDownKeepsNeededHosts},
		{Name: "KilledRunResumes", Run: func(t *testing.T, c *harness.Cluster) {
			c.Edit(t, "name: burst,", "name: burst, kubeletConfig: {maxPods: 50},")
			run := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
			run.Prints(t, time.Minute, "starting the standby host")
			run.Signal(t, syscall.SIGKILL)
			run.Wait(t)
			c.Kubectl(t, "scale", "deployment/burst", "--replicas=1") // The pod is Pending during the next run.
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			scaleBurst(t, c, 1)
			scaleBurst(t, c, 0)
			verifyStandbyIsNormal(t, c)
		}},
		{Name: "RestoreCorrectsTheRecord", Run: func(t *testing.T, c *harness.Cluster) {
			c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
			scaleBurst(t, c, 1)
			c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 0)
			awaitRunningHosts(t, c, 0)
			verifyStandbyIsNormal(t, c)
		}},
		{Name: "StandbyHostIsReplaced", Run: func(t *testing.T, c *harness.Cluster) {
			c.CLI(t, "replace", c.Spec, c.Name+"-burst-1", "--force", "--yes").Exits(t, 0)
			awaitRunningHosts(t, c, 0)
			verifyStandbyIsNormal(t, c)
		}},
		{Name: "PoolBecomesFixed", Run: func(t *testing.T, c *harness.Cluster) {
			running, pod := scaleBurst(t, c, 1), c.Kubectl(t, "get", "pods", "-o", "name")
			c.Kubectl(t, "delete", "pdb", "burst")
			c.Edit(t, "autoscaling: {min: 0, max: 3, scaleDownAfter: 0s, maxAwake: 2}", "replicas: 2")
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
			c.AwaitNoProblems(t)
			if now := c.Kubectl(t, "get", "pods", "-o", "name"); now != pod && running[0] != c.Name+"-burst-3" {
				t.Errorf("%s was replaced by %s", pod, now)
			}
			if left := c.Kubectl(t, "get", "nodes,nodeclaims,nodepools", "-o", "jsonpath={..finalizers}{..nodeClassRef}"); left != "" {
				t.Errorf("Karpenter's objects or finalizers are left: %s", left)
			}
		}},
	})
}

//suite:make with-autoscaler
func TestAutoscaledPoolShrinksAndIsRemoved(t *testing.T) {
	c := newAutoscaledCluster(t, "e2e-ebb", "10.89.153.0/24", harness.KubernetesVersion)
	c.Edit(t, "max: 3, scaleDownAfter: 0s, maxAwake: 2", "max: 1, scaleDownAfter: 0s")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	verifyStandbyIsNormal(t, c)

	c.CLI(t, "certs", "revoke", c.Spec, "--leaked", "kubeconfig", "--yes").Exits(t, 0)
	verifyStandbyIsNormal(t, c)
	scaleBurst(t, c, 1)

	c.Kubectl(t, "delete", "pdb/burst")
	backup := harness.Decode[harness.BackupsOutput](t, c.CLI(t, "etcd", "backup", c.Spec, "-o", "json").Exits(t, 0)).Backups[0].Path
	c.Edit(t, "{"+burstPool+", autoscaling: {min: 0, max: 1, scaleDownAfter: 0s}}", "")
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove-all-workers").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)

	c.CLI(t, "etcd", "restore", c.Spec, "--from", backup, "--yes").Exits(t, 0) // The backup has a Node with Karpenter's finalizer.
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if nodes := strings.Fields(c.Kubectl(t, "get", "nodes", "-o", "name")); len(nodes) != 1 {
		t.Errorf("the nodes are %s", nodes)
	}
}

// scaleDownKeepsNeededHosts gives each host another reason to stay. The pods would fit on one host.
func scaleDownKeepsNeededHosts(t *testing.T, c *harness.Cluster) {
	hosts := scaleBurst(t, c, 3)
	pod := func(job, host string) string {
		return fmt.Sprintf(`---
{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, labels: {job: %[1]s}}, spec: {nodeName: %s, tolerations: [{key: burst, operator: Exists}], containers: [{name: pause, image: %q}]}}
`, job, host, release.NewFormat().ImageName(release.PauseImage))
	}
	applyText(t, c, pod("backup", hosts[0])+pod("protected", hosts[1])+`---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: protected}, spec: {minAvailable: 1, selector: {matchLabels: {job: protected}}}}
`)
	bindVolume(t, c, hosts[2])
	c.Kubectl(t, "scale", "deployment/burst", "--replicas=0")
	// A scale-down takes about 30 seconds to begin.
	c.CLI(t, "kubectl", c.Spec, "--", "wait", "node/"+hosts[2], "--for=delete", "--timeout=50s").Exits(t, 1)
	awaitRunningHosts(t, c, 3)
	c.Kubectl(t, "delete", "pdb/protected", "pod/protected", "pvc/data", "pv/data")
	if left := awaitRunningHosts(t, c, 1); left[0] != hosts[0] {
		t.Errorf("%s runs, but the awaited pod is on %s", left[0], hosts[0])
	}
	c.Kubectl(t, "delete", "pod/backup")
	awaitRunningHosts(t, c, 0)
}

// TestAutoscalingOfSSHHosts has one host with both power commands, and one that shuts itself down.
//
//suite:make with-autoscaler
func TestAutoscalingOfSSHHosts(t *testing.T) {
	rack := harness.NewRack(t, "e2e-metal-rack")
	rack.Layout.Spec.Workers = nil
	hosts := rack.Machines(t, "plane", "wol", "zbmc").Hosts
	command := rack.ServePower(t)
	c := harness.NewCluster(t, "e2e-metal", harness.Replace(t, rack.Spec("e2e-metal", inventory.Inventory{Hosts: hosts[:1]}), "{name: default, hosts: []}", fmt.Sprintf(
		`{%s, autoscaling: {max: 2, scaleDownAfter: 0s}, hosts: [{name: wol, address: %s, power: {start: %s}}, {name: zbmc, address: %s, power: {start: %[3]s, stop: %[5]s}}]}`,
		burstPool, hosts[1].Address, command("start"), hosts[2].Address, command("stop")))+"  addons: {metrics: none}\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	applyText(t, c, burstWorkload)
	awaitRunningHosts(t, c, 0)
	verifyStandbyIsNormal(t, c)

	c.Shell(t, "plane", "touch /run/broken-zbmc") // Karpenter tries the last name first.
	if running := scaleBurst(t, c, 1); running[0] != "wol" {
		t.Errorf("%v runs", running)
	}
	c.AwaitNoProblems(t, "zbmc: cannot start", "BMC does not respond")
	c.Edit(t, "name: burst,", "name: burst, kubeletConfig: {maxPods: 50},")
	if r := c.CLI(t, "up", c.Spec, "--yes").Says(t, "zbmc was skipped", "the autoscaler does not use the host until you repair it"); r.Code == 0 {
		t.Error("up succeeded without zbmc")
	}
	c.Shell(t, "plane", "rm /run/broken-zbmc")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	verifyStandbyIsNormal(t, c)
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0)
}

func bindVolume(t *testing.T, c *harness.Cluster, node string) {
	applyText(t, c, `---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: data}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], local: {path: /srv},
 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [`+node+`]}]}]}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
`)
	c.Kubectl(t, "wait", "pv/data", "--for=jsonpath={.status.phase}=Bound")
}
