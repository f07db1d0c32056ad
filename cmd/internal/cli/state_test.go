package cli

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/sim"
	"clusterctl/e2e/standin/buckettest"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

func noError(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// offlineCluster has the state that "up" stores. Its host rejects the login.
type offlineCluster struct {
	t          *testing.T
	path, text string
}

// rejectingHost returns the loopback port of an SSH server that accepts no key of the tests.
func rejectingHost(t *testing.T) int {
	t.Helper()
	key, err := hosttest.NewKey()
	noError(t, err)
	return hosttest.NewServer(t, hosttest.ServerOptions{Authorized: []ssh.PublicKey{key.PublicKey()}}).Addr().Port
}

func newOfflineCluster(t *testing.T) *offlineCluster {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("CLUSTERCTL_CACHE", filepath.Join(dir, "cache"))
	t.Setenv("SSH_AUTH_SOCK", "")
	_, err := sshkey.Make(filepath.Join(dir, "key"), "test")
	noError(t, err)
	c := &offlineCluster{t: t, path: filepath.Join(dir, "dev.yaml"), text: fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {insecureHostKey: true, user: root, keyPath: %s/key}}
  controlPlane: {endpoint: api.invalid, hosts: [{name: cp-1, address: 127.0.0.1, port: %d, privateAddress: 198.18.0.1}]}
`, dir, rejectingHost(t))}
	c.edit("")
	loaded, err := spec.Load(c.path)
	noError(t, err)
	inv, err := static.New().Inventory(t.Context(), loaded)
	noError(t, err)
	dev := c.state()
	built, err := sim.WriteBundle(t.TempDir(), "v1.37.4", "amd64") // The state records it; the cache stays empty.
	noError(t, err)
	prepared, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: loaded, Inventory: inv, State: dev, Bundle: built, Now: time.Now(), Rand: rand.Reader})
	noError(t, err, prepared.Save(dev))
	return c
}

func (c *offlineCluster) state() *state.Dir { return state.Open(c.path, "dev") }

// edit writes the original spec with more fields.
func (c *offlineCluster) edit(fields string) {
	c.t.Helper()
	noError(c.t, os.WriteFile(c.path, []byte(c.text+"  "+fields+"\n"), 0o600))
}

// expect runs a command line in which SPEC stands for the spec file. It returns stdout.
func (c *offlineCluster) expect(line string, code int, texts ...string) string {
	c.t.Helper()
	got, out, errOut := runCLI(c.t, strings.Fields(strings.ReplaceAll(line, "SPEC", c.path))...)
	said := strings.Join(strings.Fields(out+" "+errOut), " ")
	for _, text := range texts {
		if !strings.Contains(said, strings.ReplaceAll(text, "SPEC", c.path)) {
			c.t.Errorf("%s: the output lacks %q:\n%s%s", line, text, out, errOut)
		}
	}
	if got != code {
		c.t.Fatalf("%s: exit code %d, want %d:\n%s%s", line, got, code, out, errOut)
	}
	return out
}

// trust reviews and signs the state.
func (c *offlineCluster) trust() {
	c.t.Helper()
	_, _, review := runCLI(c.t, "state", "trust", c.path)
	c.expect("state trust SPEC --digest "+regexp.MustCompile(`\b[0-9a-f]{64}\b`).FindString(review), 0)
}

func TestStateMigrateFollowsTheGuide(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	noError(t, err)
	t.Setenv(ageVariable, key.String())
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	endpoint := buckettest.Start(t, "../../../e2e/standin/s3")
	inBucket := func(prefix string) string {
		return fmt.Sprintf("state: {ageRecipients: [%s], s3: {bucket: states, prefix: %s, region: us-east-1, endpoint: %q}}", key.Recipient(), prefix, endpoint)
	}
	c := newOfflineCluster(t)
	admin := c.expect("kubeconfig SPEC", 0)
	sameKeys := func(c *offlineCluster) {
		t.Helper()
		if c.expect("kubeconfig SPEC", 0) != admin {
			t.Error("the cluster has other keys")
		}
	}
	c.expect("state migrate SPEC", 0, "is already in")

	c.edit(inBucket("first"))
	for _, line := range []string{
		"plan SPEC", "up SPEC --yes", "status SPEC", "doctor SPEC", "down SPEC --yes", "upgrade SPEC --yes", "upgrade plan SPEC --to v1.37.4", "etcd backups SPEC",
		"kubeconfig SPEC", "certs check SPEC", "ssh SPEC cp-1",
	} {
		c.expect(line, exitUsage, "the state is still in", "clusterctl state migrate SPEC")
	}
	noError(t, c.state().SaveKnownHosts([]byte("192.0.2.11 ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl\n")))
	c.expect("state migrate SPEC", exitUsage, "clusterctl state trust SPEC")
	c.trust()
	unlock, err := c.state().LockLocal(t.Context(), state.Holder{User: "jo", PID: 1})
	noError(t, err)
	c.expect("state migrate SPEC", exitLocked, "locked by jo")
	unlock()
	c.expect("state migrate SPEC", 0, "Moved the state of cluster dev from", "to s3://states/first/.", "0 of 1 control-plane hosts are reachable")
	c.expect("state migrate SPEC", 0, "is already in s3://states/first/")
	sameKeys(c)

	clone := &offlineCluster{t: t, path: filepath.Join(t.TempDir(), "dev.yaml"), text: c.text}
	clone.edit(inBucket("first"))
	sameKeys(clone)
	clone.edit(inBucket("second"))
	clone.expect("state migrate SPEC", exitFailed, "run the command on the machine that has the state, or name its bucket with --from")
	clone.expect("state migrate SPEC --from https://states", exitUsage, "expected s3://BUCKET")
	clone.expect("state migrate SPEC -o json --from s3://states/first?region=us-east-1&endpoint="+endpoint, 0, `"from": "s3://states/first/"`, `"to": "s3://states/second/"`)
	c.expect("plan SPEC", exitUsage, "was moved from s3://states/first/ to \"s3://states/second?")

	clone.edit("")
	clone.expect("up SPEC --yes", exitUsage, "clusterctl state migrate SPEC")
	clone.expect("state migrate SPEC", exitUsage, "restore spec.state.ageRecipients, or set spec.state.unencrypted: true")
	clone.edit("state: {unencrypted: true}")
	clone.expect("state migrate SPEC", 0, "from s3://states/second/")
	sameKeys(clone)
}
