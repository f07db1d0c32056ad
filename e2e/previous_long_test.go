//go:build long

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// previousRelease is the last release with cluster format 1, so the test covers every migration since.
const previousRelease = "4abefdbfcfde97a90c797635ef8e4cba3e02bd58"

// previousBinary returns $CLUSTERCTL_PREVIOUS_BIN, or builds that release from the Git history.
func previousBinary(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("CLUSTERCTL_PREVIOUS_BIN"); path != "" {
		return path
	}
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "git", "-C", "..", "archive", "-o", filepath.Join(dir, "source.tar"), previousRelease).CombinedOutput(); err != nil {
		t.Skipf("the Git history is unavailable and CLUSTERCTL_PREVIOUS_BIN is not set: %v\n%s", err, out)
	}
	for _, args := range [][]string{{"tar", "-xf", "source.tar"}, {"go", "build", "-buildvcs=false", "-ldflags", "-s -w", "./cmd/clusterctl"}} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	return filepath.Join(dir, "clusterctl")
}

func TestAClusterOfThePreviousReleaseContinues(t *testing.T) {
	previous := previousBinary(t)
	c := harness.NewCluster(t, "e2e-previous", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-previous}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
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
	if got := c.Kubectl(t, "get", "deployment/coredns", "--namespace=kube-system", "--output=wide"); !strings.Contains(got, release.CoreDNSImage) {
		t.Errorf("CoreDNS has another image name:\n%s", got)
	}
	if id, _, err := c.State().Identity(); err != nil || id.Format.Version != release.CurrentFormat || id.Format.Created != release.Format1 {
		t.Errorf("format %+v, error %v", id.Format, err)
	}

	c.Edit(t, harness.KubernetesVersion, "v1.30.0") // as if support for the cluster's minor version had ended
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, harness.KubernetesVersion)
	withoutBundle("etcd", "backup")
	withoutBundle("down", "--yes")
}
