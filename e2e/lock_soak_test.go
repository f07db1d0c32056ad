//go:build soak

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/provision/inventory"
)

// otherMachinesAreLockedOut has a second operator, who has the cluster's spec and state in another
// place and reaches its hosts over SSH, meet a run that changes the cluster.
func otherMachinesAreLockedOut(t *testing.T, c *harness.Cluster) {
	other := checkout(t, c)
	other.CLI(t, "plan", other.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
	other.CLI(t, "unlock", other.Spec).Exits(t, 0).Says(t, "No lock is held")
	change := func() {
		c.Increment(t, "event-ttl: ")
		other.Increment(t, "event-ttl: ")
	}

	change()
	first := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	first.Prints(t, time.Minute, "apiserver: started")
	pid := "process " + strconv.Itoa(first.Cmd.Process.Pid)
	other.CLI(t, "up", other.Spec, "--yes").Exits(t, 5).Says(t, "e2e-cp-1 is locked by", pid, "since", `running "up `+c.Spec)
	other.CLI(t, "plan", other.Spec).Exits(t, 0)
	other.CLI(t, "unlock", other.Spec).Exits(t, 3).Says(t, "host e2e-cp-1", strconv.Itoa(first.Cmd.Process.Pid), "--yes")
	first.Signal(t, syscall.SIGKILL)
	first.Wait(t)
	c.CLI(t, "status", c.Spec).Says(t, `unfinished run: "clusterctl up"`, "was interrupted")
	other.CLI(t, "up", other.Spec, "--yes").Exits(t, 0) // at once: the lock died with its holder
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)

	change()
	second := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	second.Prints(t, time.Minute, "apiserver: started")
	other.CLI(t, "unlock", other.Spec, "--yes", "-o", "json").Exits(t, 0).Says(t, `"where": "host e2e-cp-3"`)
	second.Wait(t).Exits(t, 1).Says(t, "this run lost its cluster lock on ")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.AwaitNoProblems(t)
}

// checkout is the cluster as another machine has it: a spec that names its hosts, and a copy of
// the state.
func checkout(t *testing.T, c *harness.Cluster) *harness.Cluster {
	t.Helper()
	other := &harness.Cluster{Name: c.Name, Spec: filepath.Join(t.TempDir(), "cluster.yaml")}
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	inv := c.Inventory(t)
	first := inv.Hosts[0].SSH
	out := harness.Replace(t, string(text), "    local: {}\n", fmt.Sprintf("    ssh:\n      user: %s\n      keyPath: %s\n      knownHostsPath: %s\n  host: {swap: allow}\n", first.User, first.KeyPath, first.KnownHostsPath))
	out = harness.Replace(t, out, "    replicas: 3\n", hostList("    ", inv.ControlPlanes()))
	out = harness.Replace(t, out, "      replicas: 2\n", hostList("      ", inv.Workers()))
	other.Write(t, out)
	if err := os.MkdirAll(other.StateDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"secrets", "identity.json", "inventory.json"} {
		data, err := os.ReadFile(filepath.Join(c.StateDir(), name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(other.StateDir(), name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return other
}

func hostList(indent string, hosts []inventory.Host) string {
	var b strings.Builder
	b.WriteString(indent + "hosts:\n")
	for _, h := range hosts {
		fmt.Fprintf(&b, "%s  - name: %s\n%s    address: %s\n", indent, h.Name, indent, h.Address)
	}
	return b.String()
}
