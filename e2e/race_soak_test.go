//go:build soak

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"clusterctl/e2e/harness"
)

func TestRaceDetectorOnPackages(t *testing.T) {
	if out, err := exec.CommandContext(t.Context(), "make", "-C", "..", "race", "SLOW_PACKAGES=./phases/pipeline/... ./phases/workflows/... ./phases/engine/rekey ./phases/engine/teardown ./provision/host/sshhost").CombinedOutput(); err != nil {
		t.Fatalf("make race: %v\n%s", err, out)
	}
}

// TestRaceDetectorOnACluster creates, changes and deletes a cluster with a CLI that exits at its first data race.
func TestRaceDetectorOnACluster(t *testing.T) {
	program := filepath.Join(t.TempDir(), "clusterctl")
	if out, err := exec.CommandContext(t.Context(), "make", "-C", "..", "race-cli", "CLI="+program).CombinedOutput(); err != nil {
		t.Fatalf("make race-cli: %v\n%s", err, out)
	}
	c := harness.NewCluster(t, "e2e-race", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-race}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`, kubeletConfig: {maxPods: 100}}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  workers: [{name: default, replicas: 3}]
  upgradePolicy: {maxUnavailable: 2}
`)
	run := func(args ...string) {
		t.Helper()
		harness.Command{Program: program + "-race", Args: append(args, c.Spec), Env: []string{"GORACE=halt_on_error=1"}}.Run(t).Exits(t, 0)
	}
	run("up", "--yes")
	c.Edit(t, "maxPods: 100}}", "maxPods: 90}}\n  host: {files: [{path: /etc/race, content: a}]}")
	run("up", "--yes")
	run("etcd", "backup")
	c.AwaitNoProblems(t)
	run("status")
	run("doctor")
	run("plan", "--detailed-exitcode")
	run("down", "--yes")
}
