//go:build soak

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/e2e/harness"
)

func rolledBackWithItsFiles(t *testing.T, c *harness.Cluster) {
	const good, bad = "    encryption: secretbox\n", "    encryption: none\n    apiServerArgs: {tls-min-version: VersionTLS99}\n"
	c.Edit(t, good, bad)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, truePlane+" was rolled back and is healthy again")
	if raw := stored(t, c, "still-sealed"); !strings.HasPrefix(raw, "k8s:enc:secretbox:v1:") {
		t.Errorf("after the way back etcd holds %.60q", raw)
	}
	c.Edit(t, bad, good)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// keyService: a program on the control plane has the key of Secrets for a time.
func keyService(t *testing.T, c *harness.Cluster) {
	program := filepath.Join(t.TempDir(), "kms")
	build := exec.Command("go", "build", "-o", program, ".")
	build.Dir = "standin/kms"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the key service: %v\n%s", err, out)
	}
	text, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	c.ShellInput(t, truePlane, "cat >/usr/local/bin/kms && chmod 755 /usr/local/bin/kms", string(text))
	c.ShellInput(t, truePlane, "cat >/etc/systemd/system/kms.service && systemctl daemon-reload && systemctl enable --now kms",
		"[Unit]\nBefore=kube-apiserver.service\n[Service]\nExecStart=/usr/local/bin/kms /run/kms.sock /root/kms.key\n[Install]\nWantedBy=multi-user.target\n")

	const own, served = "    encryption: secretbox\n", "    encryption: secretbox\n    kms: {name: vault, socketPath: /run/kms.sock}\n"
	stored(t, c, "moved")
	for _, step := range []struct{ from, to, prefix string }{{own, served, "k8s:enc:kms:v2:vault:"}, {served, own, "k8s:enc:secretbox:v1:"}} {
		c.Edit(t, step.from, step.to)
		c.CLI(t, "plan", c.Spec).Exits(t, 3).Says(t, "certs rotate "+c.Spec+" --encryption-key")
		c.CLI(t, "certs", "rotate", c.Spec, "--encryption-key", "--yes").Exits(t, 0)
		if got := raw(t, c, "moved"); !strings.HasPrefix(got, step.prefix) {
			t.Errorf("etcd holds %.60q, want %s", got, step.prefix)
		}
		if got := c.Kubectl(t, "get", "secret", "moved", "--output", "jsonpath={.data.text}"); got == "" {
			t.Error("the Secret cannot be read")
		}
	}
	c.Shell(t, truePlane, "systemctl disable --now kms && rm /etc/systemd/system/kms.service")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

func encryptedByOnePhase(t *testing.T, c *harness.Cluster) {
	if raw := stored(t, c, "plain"); !strings.Contains(raw, "the-canary") {
		t.Fatalf("without encryption etcd holds %.60q", raw)
	}
	c.Edit(t, "    encryption: none\n", "    encryption: secretbox\n")
	c.CLI(t, "up", c.Spec, "--yes", "--phase", "apiserver").Exits(t, 0)
	if raw := stored(t, c, "sealed"); !strings.HasPrefix(raw, "k8s:enc:secretbox:v1:") {
		t.Errorf("after the phase apiserver etcd holds %.60q", raw)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// stored is how etcd holds a new Secret.
func stored(t *testing.T, c *harness.Cluster, name string) string {
	t.Helper()
	c.Kubectl(t, "create", "secret", "generic", name, "--from-literal=text=the-canary-of-the-tests")
	return raw(t, c, name)
}

func raw(t *testing.T, c *harness.Cluster, name string) string {
	t.Helper()
	return c.CLI(t, "ssh", c.Spec, truePlane, "--", "sh", "-c",
		components.Etcdctl+" get --print-value-only /registry/secrets/default/"+name).Exits(t, 0).Stdout
}
