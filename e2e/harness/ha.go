package harness

import (
	"os"
	"testing"
)

// The hosts of the cluster that RunOnHACluster creates.
var (
	HAPlanes  = []string{"e2e-cp-1", "e2e-cp-2", "e2e-cp-3"}
	HAWorkers = []string{"e2e-default-1", "e2e-default-2"}
	HAHosts   = append(append([]string{}, HAPlanes...), HAWorkers...)
)

// RunOnHACluster creates a cluster of HAHosts without internet access, runs the scenarios and verifies the teardown.
func RunOnHACluster(t *testing.T, scenarios []Scenario) {
	t.Helper()
	before := traces(t, "e2e")
	c := NewCluster(t, "e2e", HASpec(t))
	cutOff(t, c.Name)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "export KUBECONFIG=")
	c.Run(t, append(scenarios, Scenario{Name: "DownLeavesNothing", Run: func(t *testing.T, c *Cluster) { downLeavesNothing(t, c, before) }}))
}

// HASpec is the example under a name of its own, with arguments that a shell or systemd would
// like to read as their own language.
func HASpec(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../examples/local-ha.yaml")
	if err != nil {
		t.Fatal(err)
	}
	out := Replace(t, string(text), "\n  name: local-ha\n", "\n  name: e2e\n")
	return Replace(t, out, "    version: "+KubernetesVersion+"\n", "    version: "+KubernetesVersion+"\n"+hostileArguments)
}

const (
	HostileOrigins  = `//e2e %h\.example\.com(:|$)`
	HostileEviction = `memory.available<100Mi,nodefs.available<`

	hostileArguments = `    apiServerArgs:
      cors-allowed-origins: '` + HostileOrigins + `'
      event-ttl: 1h0m0s
    kubeletArgs:
      eviction-hard: ` + HostileEviction + `5%
      node-labels: note=a_b
`
)
