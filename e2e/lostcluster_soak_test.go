//go:build soak

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/e2e/harness"
)

// TestALostClusterComesBackElsewhere: its only control plane is gone, with its disk, and so is the state. The backup that the
// last rotation has left, a private key and one command bring it back on three machines with other names and addresses, and
// pods on the worker do not notice.
func TestALostClusterComesBackElsewhere(t *testing.T) {
	r := harness.NewRack(t, "e2e-rack")
	reader, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	state := "  state: {ageRecipients: [" + reader.Recipient().String() + "]}\n"
	c := harness.NewCluster(t, "e2e-moves", r.Spec("e2e-moves", r.Machines(t, "first"))+state, "CLUSTERCTL_AGE_IDENTITY="+reader.String())
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	worker := r.Name + "-default-1"
	c.ImportImage(t, worker)
	c.Kubectl(t, "run", "survivor", "--image="+harness.TestImage, "--image-pull-policy=Never", "--restart=Never")
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/survivor", "--timeout=60s")
	const container = "crictl ps --quiet --name survivor"
	started := c.Shell(t, worker, container)
	c.CLI(t, "certs", "rotate", c.Spec, "--ca", "front-proxy", "--yes").Exits(t, 0)

	r.Destroy(t, "first")
	backups := t.TempDir()
	if err := errors.Join(os.CopyFS(backups, os.DirFS(filepath.Join(c.StateDir(), "backups"))), os.RemoveAll(c.StateDir())); err != nil {
		t.Fatal(err)
	}
	c.Write(t, r.Spec("e2e-moves", r.Machines(t, "second", "third", "fourth"))+state)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", harness.Glob(t, filepath.Join(backups, "etcd-*.db"))[0], "--yes").Exits(t, 0)

	if now := c.Shell(t, worker, container); now != started || started == "" {
		t.Errorf("the pod's container is %q, before %q", now, started)
	}
	if got := strings.Fields(c.Kubectl(t, "get", "nodes", "--output", "jsonpath={.items[*].metadata.name}")); len(got) != 4 {
		t.Errorf("nodes are %v", got)
	}
	c.Kubectl(t, "run", "later", "--image="+harness.TestImage, "--image-pull-policy=Never", "--restart=Never", "--overrides", `{"spec":{"nodeName":"`+worker+`"}}`)
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/later", "--timeout=60s")
	c.VerifyHA(t)
}
