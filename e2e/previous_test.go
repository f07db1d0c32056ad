//go:build long || soak

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"clusterctl/e2e/harness"
)

// previousBinary builds a release from the Git history.
func previousBinary(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "git", "-C", "..", "archive", "-o", filepath.Join(dir, "source.tar"), commit).CombinedOutput(); err != nil {
		t.Fatalf("cannot read release %s; in a shallow clone, run git fetch --unshallow: %v\n%s", commit, err, out)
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

// updateRestartsNothing creates a cluster with an earlier binary, and applies the same spec with the current one.
func updateRestartsNothing(t *testing.T, previous string) {
	c := harness.NewCluster(t, "e2e-latest", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-latest}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  host:
    files: [{path: /etc/private.conf, mode: "0600", content: "a", restart: [idle]}]
    units: [{name: idle, content: "[Service]\nExecStart=/bin/sleep infinity\n"}]
`)
	harness.Command{Program: previous, Args: []string{"up", c.Spec, "--yes"}}.Run(t).Exits(t, 0)
	running := func() string {
		return c.Shell(t, "e2e-latest-cp-1", "systemctl show --property Id,InvocationID etcd containerd kubelet 'kube-*.service' idle | sort") +
			c.Kubectl(t, "get", "pods", "--all-namespaces", "--output=jsonpath={..containerID}")
	}
	before := running()
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if after := running(); after != before {
		t.Errorf("services or pods were restarted:\n%s\nthen\n%s", before, after)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
