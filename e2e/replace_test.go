//go:build e2e

package e2e

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// workerDiesAndLeaves cuts a worker's power, has it recreated, and takes it out of the spec: its
// machine goes, too.
func workerDiesAndLeaves(t *testing.T, c *harness.Cluster) {
	worker := harness.HAWorkers[1]
	disk := filepath.Join("/var/lib/clusterctl/local", c.Name, "hosts", worker)
	mark := filepath.Join(disk, "of-the-dead-machine")
	if err := os.WriteFile(mark, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.PowerOff(t, worker)
	c.CLI(t, "replace", c.Spec, worker, "--yes").Exits(t, 0)
	c.CLI(t, "replace", c.Spec, worker, "--yes").Exits(t, 3).Says(t, "nothing to replace", "to replace it anyway: clusterctl replace")
	c.AwaitHealthy(t)
	if _, err := os.Stat(mark); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s has the disk that it had: %v", worker, err)
	}
	c.Edit(t, "replicas: 2\n", "replicas: 1\n")
	volumeOfAnUnreachableHostIsKept(t, c, worker)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "host "+worker, "pods of node "+worker)
	if _, err := os.Stat(disk); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the machine of %s is left: %v", worker, err)
	}
	if nodes := c.Kubectl(t, "get", "nodes", "-o", "name"); strings.Contains(nodes, worker) {
		t.Errorf("%s is a node still:\n%s", worker, nodes)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.Edit(t, "replicas: 1\n", "replicas: 2\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.AwaitHealthy(t)
}

// volumeOfAnUnreachableHostIsKept stops sshd on a worker that has left the spec. Its Node stays Ready.
func volumeOfAnUnreachableHostIsKept(t *testing.T, c *harness.Cluster, worker string) {
	manifest, err := os.ReadFile(harness.Manifest(t, "localvolume.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "--filename=-"}, Stdin: harness.Replace(t, string(manifest), "[old]", "["+worker+"]")}.Run(t).Exits(t, 0)
	defer c.Kubectl(t, "delete", "pvc/ledger", "pv/ledger")
	c.Kubectl(t, "wait", "pvc/ledger", "--for=jsonpath={.status.phase}=Bound")
	_ = c.Host(worker).Close() // The connection leads to the previous machine.
	c.Shell(t, worker, "systemctl stop ssh")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "the data of PVC default/ledger exists only on this host")
}
