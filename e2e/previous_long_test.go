//go:build long

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/release"
)

// previousRelease is the commit of the last release.
const previousRelease = "4abefdbfcfde97a90c797635ef8e4cba3e02bd58"

// previousBinary returns $CLUSTERCTL_PREVIOUS_BIN, or builds the last release from the Git history.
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
	c := newCluster(t, "e2e-previous", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-previous}
spec:
  kubernetes: {version: `+kubernetesVersion+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
`)
	for _, args := range [][]string{{"up", c.spec, "--yes"}, {"etcd", "backup", c.spec}} {
		if out, err := exec.CommandContext(t.Context(), previous, args...).CombinedOutput(); err != nil {
			t.Fatalf("previous release, %v: %v\n%s", args, err, out)
		}
	}
	c.kubectl(t, "run", "workload", "--image="+release.PauseImage, `--overrides={"spec":{"tolerations":[{"operator":"Exists"}]}}`)
	c.kubectl(t, "wait", "pod/workload", "--for=condition=Ready", "--timeout=120s")
	container := func() string {
		return c.kubectl(t, "get", "pod/workload", "--output=jsonpath={.status.containerStatuses[0].containerID}")
	}
	before := container()
	withoutBundle := func(args ...string) {
		t.Helper()
		c.cli(t, append(args, c.spec, "--bundle-dir", t.TempDir())...).exits(t, 0)
	}
	withoutBundle("status")
	withoutBundle("certs", "check")
	c.cli(t, "etcd", "backups", c.spec).exits(t, 0).says(t, ".db")

	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	withoutBundle("plan", "--detailed-exitcode")
	if after := container(); after != before {
		t.Errorf("the workload was restarted: %s, then %s", before, after)
	}
	if got := c.kubectl(t, "get", "deployment/coredns", "--namespace=kube-system", "--output=wide"); !strings.Contains(got, release.CoreDNSImage) {
		t.Errorf("CoreDNS has another image name:\n%s", got)
	}
	if id, _, err := c.state().Identity(); err != nil || id.Format.Version != release.CurrentFormat || id.Format.Created != release.Format1 {
		t.Errorf("format %+v, error %v", id.Format, err)
	}

	c.edit(t, kubernetesVersion, "v1.30.0") // as if support for the cluster's minor version had ended
	c.cli(t, "up", c.spec, "--yes").exits(t, 3).says(t, kubernetesVersion)
	withoutBundle("etcd", "backup")
	withoutBundle("down", "--yes")
}
