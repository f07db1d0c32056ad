//go:build soak

package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
)

func buildBundle(t *testing.T, version string, flags ...string) {
	t.Helper()
	harness.Command{Args: append([]string{"bundle", "build", "--kubernetes", version}, flags...), Timeout: time.Hour}.Run(t).Exits(t, 0)
}

// TestNewestMinor emulates the previous minor version with the default one, rolls back, and then upgrades, all under load.
//
//suite:make former-bundle
func TestNewestMinor(t *testing.T) {
	const from, to = harness.FormerVersion, harness.KubernetesVersion
	c := harness.NewCluster(t, "e2e-newest", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-newest}
spec:
  kubernetes: {version: `+from+`}
  provider: {local: {}}
  controlPlane: {replicas: 3}
  workers: [{name: default, replicas: 1}]
  upgradePolicy: {emulate: true}
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	serves := func(want string) {
		t.Helper()
		if got := c.Kubectl(t, "get", "--raw", "/version"); !strings.Contains(got, `"gitVersion": "`+want+`"`) {
			t.Errorf("the API server is not %s: %s", want, got)
		}
	}
	c.Edit(t, from, to+", apiServerArgs: {feature-gates: NodeSwap=true}, kubeletConfig: {featureGates: {InPlacePodVerticalScaling: true}}")
	c.Edit(t, "emulate: true", "emulate: false")
	c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 3).Says(t, "unrecognized feature gate: NodeSwap", "unrecognized feature gate: InPlacePodVerticalScaling")
	c.Edit(t, ", apiServerArgs: {feature-gates: NodeSwap=true}, kubeletConfig: {featureGates: {InPlacePodVerticalScaling: true}}", "")
	c.Edit(t, "emulate: false", "emulate: true")

	client := harness.StartClient(t, c.BalancedClient(t, "e2e-newest-default-1"), 50*time.Millisecond, time.Second)
	c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0).Says(t, "you can still roll back")
	serves(to)
	c.Edit(t, to, from)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	serves(from)
	c.Edit(t, from, to)
	c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0)
	c.Edit(t, "emulate: true", "emulate: false")
	c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0)
	harness.VerifyNoFailedRequests(t, client)
	if got := versions(t, c); strings.Contains(got, "emulated") {
		t.Errorf("after the end of the emulation, the hosts run:\n%s", got)
	}
	if nodes := c.Kubectl(t, "get", "nodes"); strings.Count(nodes, to) != 4 {
		t.Errorf("want four nodes at %s:\n%s", to, nodes)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

func TestNewestMinorConformanceSample(t *testing.T) {
	const version = harness.KubernetesVersion
	buildBundle(t, version, "--with", "conformance")
	c := harness.NewCluster(t, "e2e-sample", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-sample}
spec:
  kubernetes: {version: `+version+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  workers: [{name: default, replicas: 2}]
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	t.Log(c.Conformance(t, "--quick", "--results", filepath.Join(t.TempDir(), "results")).Exits(t, 0).Says(t, "tests passed, 0 failed").Stdout)
}

// TestAdoptOldestMinor adopts a kubeadm cluster of the oldest supported version, and upgrades it.
func TestAdoptOldestMinor(t *testing.T) {
	versions := release.Supported()
	from, to := versions[len(versions)-1], versions[len(versions)-2]
	buildBundle(t, from)
	buildBundle(t, to)
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-oldest", Version: from})
	a.Adopt(t)
	a.Adopt(t, "--rollback")
	a.VerifyRolledBack(t)
	a.Adopt(t)
	a.Adopt(t, "--finalize")
	a.VerifyPodsKept(t)
	a.CLI(t, "doctor", a.Spec).Says(t, "gets no security fixes")
	a.Edit(t, "version: "+from, "version: "+to)
	a.CLI(t, "upgrade", a.Spec, "--yes").Exits(t, 0)
	a.VerifyAdopted(t)
	if nodes := a.Kubectl(t, "get", "nodes"); !strings.Contains(nodes, to) {
		t.Errorf("want nodes at %s:\n%s", to, nodes)
	}
}
