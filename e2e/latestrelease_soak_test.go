//go:build soak

package e2e

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

const latestRelease = "eefd8f80"

// TestUpdatingTheCLIRestartsNothing applies the spec of a cluster that the latest release created from today's bundle.
// That release is compiled with today's libraries, which are in Go's cache.
//
//suite:make former-bundle
func TestUpdatingTheCLIRestartsNothing(t *testing.T) {
	dir := previousSource(t, latestRelease)
	runIn(t, "..", "cp", "go.mod", "go.sum", dir)
	updateKeepsRunning(t, buildCLI(t, dir, "-mod=mod"), harness.FormerVersion, "etcd containerd kubelet 'kube-*.service'")
}

// previousSource returns a directory with the source of a release from the Git history.
func previousSource(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "git", "-C", "..", "archive", "-o", filepath.Join(dir, "source.tar"), commit).CombinedOutput(); err != nil {
		t.Fatalf("cannot read release %s; in a shallow clone, run git fetch --unshallow: %v\n%s", commit, err, out)
	}
	runIn(t, dir, "tar", "-xf", "source.tar")
	return dir
}

// buildCLI builds the CLI in a directory of source code.
func buildCLI(t *testing.T, dir string, flags ...string) string {
	t.Helper()
	runIn(t, dir, slices.Concat([]string{"go", "build", "-buildvcs=false", "-ldflags", "-s -w"}, flags, []string{"./cmd/clusterctl"})...)
	return filepath.Join(dir, "clusterctl")
}

func runIn(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

// updateKeepsRunning creates a cluster with an earlier binary, and applies the same spec with the current binary and the same
// bundle flags. The pods and the given units must not restart. Read-only commands must keep their exit codes.
func updateKeepsRunning(t *testing.T, previous, version, units string, bundles ...string) *harness.Cluster {
	c := harness.NewCluster(t, "e2e-latest", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-latest}
spec:
  kubernetes: {version: `+version+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  host:
    files: [{path: /etc/private.conf, mode: "0600", content: "a", restart: [idle]}]
    units: [{name: idle, content: "[Service]\nExecStart=/bin/sleep infinity\n"}]
`)
	run := func(program, command string) harness.Result {
		t.Helper()
		args := append(strings.Fields(command), c.Spec)
		if command != "history" { // It reads no bundle.
			args = append(args, bundles...)
		}
		return harness.Command{Program: program, Args: args}.Run(t)
	}
	run(previous, "up --yes").Exits(t, 0)
	run("", "status").Exits(t, run(previous, "status").Code)
	readOnly := []string{"status", "doctor", "plan --detailed-exitcode", "certs check", "etcd status", "etcd backups", "history", "upgrade plan"}
	codes := map[string]int{}
	for _, command := range readOnly {
		codes[command] = run(previous, command).Code
	}
	running := func() string {
		return c.Shell(t, "e2e-latest-cp-1", "systemctl show --property Id,InvocationID idle "+units+" | sort") +
			c.Kubectl(t, "get", "pods", "--all-namespaces", "--output=jsonpath={..containerID}")
	}
	before := running()
	run("", "up --yes").Exits(t, 0)
	if after := running(); after != before {
		t.Errorf("services or pods were restarted:\n%s\nthen\n%s", before, after)
	}
	for _, command := range readOnly {
		run("", command).Exits(t, codes[command])
	}
	run("", "plan --detailed-exitcode").Exits(t, 0)
	run(previous, "plan").Says(t, "newer release of clusterctl")
	return c
}
