//go:build soak

package e2e

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// releasedVersion is the Kubernetes version that all earlier releases can install.
const releasedVersion = "v1.37.3"

// previousBinary builds a release from the Git history.
func previousBinary(t *testing.T, commit string) string {
	t.Helper()
	return buildCLI(t, previousSource(t, commit))
}

// buildOwnBundle has an earlier release build the bundle of releasedVersion from its recipes. It names the toolchain, because
// these releases would otherwise download an older one.
func buildOwnBundle(t *testing.T, previous string, flags ...string) {
	t.Helper()
	args := append([]string{"bundle", "build", "--kubernetes", releasedVersion, "--source", filepath.Dir(previous)}, flags...)
	harness.Command{Program: previous, Args: args, Env: []string{"GOTOOLCHAIN=" + runtime.Version()}, Timeout: time.Hour}.Run(t).Exits(t, 0)
}

// buildReleasedBundle puts the latest release's bundle into the shared cache, and returns that release's binary.
func buildReleasedBundle(t *testing.T) string {
	t.Helper()
	latest := previousBinary(t, latestRelease)
	buildOwnBundle(t, latest)
	return latest
}

func TestUpdatingTheCLIFromFormat2KeepsWorkloads(t *testing.T) {
	continuesFrom(t, previousBinary(t, "427cb431939505c52fafd6676a6021da096b161f"), release.Format2)
}

func TestUpdatingTheCLIFromFormat3KeepsWorkloads(t *testing.T) {
	updateWithOwnBundle(t, "3c9427d3", "containerd")
}

// TestUpdatingTheCLIKeepsAnOlderBundle starts from a release whose bundle has an older balancer.
func TestUpdatingTheCLIKeepsAnOlderBundle(t *testing.T) {
	updateWithOwnBundle(t, "d376ff78", "containerd")
}

// TestAClusterOfTheLatestReleaseIsUpgraded keeps that release's bundle at first, and then upgrades to the default version.
func TestAClusterOfTheLatestReleaseIsUpgraded(t *testing.T) {
	c := updateKeepsRunning(t, buildReleasedBundle(t), releasedVersion, "etcd containerd kubelet 'kube-*.service'")
	c.Edit(t, releasedVersion, harness.KubernetesVersion)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if nodes := c.Kubectl(t, "get", "nodes"); !strings.Contains(nodes, harness.KubernetesVersion) {
		t.Errorf("want a node at %s:\n%s", harness.KubernetesVersion, nodes)
	}
	c.AwaitNoProblems(t)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// updateWithOwnBundle is updateKeepsRunning with a bundle that the earlier release builds from its own recipes.
func updateWithOwnBundle(t *testing.T, commit, units string) {
	previous, dir := previousBinary(t, commit), t.TempDir()
	buildOwnBundle(t, previous, "--bundle-dir", dir)
	updateKeepsRunning(t, previous, releasedVersion, units, "--bundle-dir", dir)
}

// TestAClusterOfThePreviousReleaseContinues starts from the last release of cluster format 1.
func TestAClusterOfThePreviousReleaseContinues(t *testing.T) {
	continuesFrom(t, previousBinary(t, "4abefdbfcfde97a90c797635ef8e4cba3e02bd58"), release.Format1)
}

func continuesFrom(t *testing.T, previous string, format int) {
	buildReleasedBundle(t)
	c := harness.NewCluster(t, "e2e-previous", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-previous}
spec:
  kubernetes: {version: `+releasedVersion+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
`)
	for _, args := range [][]string{{"up", c.Spec, "--yes"}, {"etcd", "backup", c.Spec}} {
		if out, err := exec.CommandContext(t.Context(), previous, args...).CombinedOutput(); err != nil {
			t.Fatalf("previous release, %v: %v\n%s", args, err, out)
		}
	}
	c.Kubectl(t, "run", "workload", "--image="+release.PauseImage, `--overrides={"spec":{"tolerations":[{"operator":"Exists"}]}}`)
	c.Kubectl(t, "wait", "pod/workload", "--for=condition=Ready", "--timeout=120s")
	container := func() string {
		return c.Kubectl(t, "get", "pod/workload", "--output=jsonpath={.status.containerStatuses[0].containerID}")
	}
	dnsImage := func() string {
		return c.Kubectl(t, "get", "deployment/coredns", "--namespace=kube-system", "--output=jsonpath={.spec.template.spec.containers[0].image}")
	}
	before := container()
	withoutBundle := func(args ...string) {
		t.Helper()
		c.CLI(t, append(args, c.Spec, "--bundle-dir", t.TempDir())...).Exits(t, 0)
	}
	withoutBundle("status")
	withoutBundle("certs", "check")
	c.CLI(t, "etcd", "backups", c.Spec).Exits(t, 0).Says(t, ".db")

	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	withoutBundle("plan", "--detailed-exitcode")
	if after := container(); after != before {
		t.Errorf("the workload was restarted: %s, then %s", before, after)
	}
	if after := dnsImage(); !strings.HasPrefix(after, "clusterctl.local/") {
		t.Errorf("CoreDNS has the image %s", after)
	}
	if id, _, err := c.State().Identity(); err != nil || id.Format.Version != release.NewestFormat || id.Format.Created != format || id.Format.Pending != 0 {
		t.Errorf("format %+v, error %v", id.Format, err)
	}

	c.Edit(t, releasedVersion, "v1.30.0") // as if support for the cluster's minor version had ended
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, releasedVersion)
	withoutBundle("etcd", "backup")
	withoutBundle("down", "--yes")
}
