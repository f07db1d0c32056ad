//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
)

const (
	truePlane  = "e2e-true-cp-1"
	trueWorker = "e2e-true-default-1"
)

// TestWhatIsSaidIsTrue breaks what programs do not say of themselves, on the smallest cluster: each part leaves it whole.
func TestWhatIsSaidIsTrue(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := replace(t, string(example), "\n  name: local\n", "\n  name: e2e-true\n")
	c := newCluster(t, "e2e-true", replace(t, text, "version: "+kubernetesVersion+"\n", "version: "+kubernetesVersion+"\n    encryption: none\n"))
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.live(t, []part{
		{"OnePhaseAloneEncryptsSecrets", encryptedByOnePhase},
		{"ThePageOnHardeningIsTrue", hardeningPageIsTrue},
		{"ABatchThatIsRolledBackKeepsItsEncryption", rolledBackWithItsFiles},
		{"AKeyServiceTakesOverAndGoes", keyService},
		{"FlushedServiceRulesAreNamedAndComeBack", flushedRules},
		{"AKubeletInACrashLoopIsNoReadyNode", crashingKubelet},
	})
}

// hardeningPageIsTrue holds its table against what the command prints.
func hardeningPageIsTrue(t *testing.T, c *cluster) {
	page, err := os.ReadFile("../docs/reference/cis.md")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(c.cli(t, "doctor", c.spec, "--cis").exits(t, 0).stdout) {
		if line = strings.ReplaceAll(line, c.name, "local"); !strings.Contains(string(page), line) {
			t.Errorf("the page lacks %q", line)
		}
	}
}

// stored is how etcd holds a new Secret.
func stored(t *testing.T, c *cluster, name string) string {
	t.Helper()
	c.kubectl(t, "create", "secret", "generic", name, "--from-literal=text=the-canary-of-the-tests")
	return raw(t, c, name)
}

func raw(t *testing.T, c *cluster, name string) string {
	t.Helper()
	return c.cli(t, "ssh", c.spec, truePlane, "--", "sh", "-c",
		components.Etcdctl+" get --print-value-only /registry/secrets/default/"+name).exits(t, 0).stdout
}

func encryptedByOnePhase(t *testing.T, c *cluster) {
	if raw := stored(t, c, "plain"); !strings.Contains(raw, "the-canary") {
		t.Fatalf("without encryption etcd holds %.60q", raw)
	}
	c.edit(t, "    encryption: none\n", "    encryption: secretbox\n")
	c.cli(t, "up", c.spec, "--yes", "--phase", "apiserver").exits(t, 0)
	if raw := stored(t, c, "sealed"); !strings.HasPrefix(raw, "k8s:enc:secretbox:v1:") {
		t.Errorf("after the phase apiserver etcd holds %.60q", raw)
	}
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

func rolledBackWithItsFiles(t *testing.T, c *cluster) {
	const good, bad = "    encryption: secretbox\n", "    encryption: none\n    apiServerArgs: {tls-min-version: VersionTLS99}\n"
	c.edit(t, good, bad)
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, truePlane+" was rolled back and is healthy again")
	if raw := stored(t, c, "still-sealed"); !strings.HasPrefix(raw, "k8s:enc:secretbox:v1:") {
		t.Errorf("after the way back etcd holds %.60q", raw)
	}
	c.edit(t, bad, good)
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// keyService: a program on the control plane has the key of Secrets for a time.
func keyService(t *testing.T, c *cluster) {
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
	c.feed(t, truePlane, "cat >/usr/local/bin/kms && chmod 755 /usr/local/bin/kms", string(text))
	c.feed(t, truePlane, "cat >/etc/systemd/system/kms.service && systemctl daemon-reload && systemctl enable --now kms",
		"[Unit]\nBefore=kube-apiserver.service\n[Service]\nExecStart=/usr/local/bin/kms /run/kms.sock /root/kms.key\n[Install]\nWantedBy=multi-user.target\n")

	const own, served = "    encryption: secretbox\n", "    encryption: secretbox\n    kms: {name: vault, socketPath: /run/kms.sock}\n"
	stored(t, c, "moved")
	for _, step := range []struct{ from, to, prefix string }{{own, served, "k8s:enc:kms:v2:vault:"}, {served, own, "k8s:enc:secretbox:v1:"}} {
		c.edit(t, step.from, step.to)
		c.cli(t, "plan", c.spec).exits(t, 3).says(t, "certs rotate "+c.spec+" --encryption-key")
		c.cli(t, "certs", "rotate", c.spec, "--encryption-key", "--yes").exits(t, 0)
		if got := raw(t, c, "moved"); !strings.HasPrefix(got, step.prefix) {
			t.Errorf("etcd holds %.60q, want %s", got, step.prefix)
		}
		if got := c.kubectl(t, "get", "secret", "moved", "--output", "jsonpath={.data.text}"); got == "" {
			t.Error("the Secret cannot be read")
		}
	}
	c.sh(t, truePlane, "systemctl disable --now kms && rm /etc/systemd/system/kms.service")
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// flushedRules: what a reload of the distribution's own firewall service does.
func flushedRules(t *testing.T, c *cluster) {
	c.importImage(t, trueWorker)
	c.kubectl(t, "run", "ported", "--namespace=kube-system", "--image="+testImage, "--image-pull-policy=Never", "--override-type=strategic",
		`--overrides={"spec":{"nodeName":"`+trueWorker+`","containers":[{"name":"ported","ports":[{"containerPort":8080,"hostPort":8088}]}]}}`)
	c.kubectl(t, "wait", "--for=condition=Ready", "pod/ported", "--namespace=kube-system", "--timeout=60s")
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
	c.sh(t, trueWorker, "nft flush ruleset")
	c.cli(t, "status", c.spec).exits(t, 1).says(t, trueWorker+": service address")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0).says(t, "rules were flushed", "hostPort forwarding rules")
	worker, _ := c.inventory(t).Get(trueWorker)
	eventually(t, time.Minute, "the host port responds", func(ctx context.Context) error {
		_, err := c.try(ctx, trueWorker, "curl --silent --max-time 2 http://"+worker.Address.String()+":8088")
		return err
	})
	c.kubectl(t, "delete", "pod", "ported", "--namespace=kube-system", "--now")
	c.well(t)
}

// crashingKubelet: the API continues calling the node Ready, and between two crashes the kubelet says that it is healthy.
func crashingKubelet(t *testing.T, c *cluster) {
	const state = "/var/lib/kubelet/cpu_manager_state"
	c.sh(t, trueWorker, "cp "+state+" /root/kept && echo broken >"+state+" && systemctl restart kubelet")
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, trueWorker, "kubelet is in a crash loop")
	c.sh(t, trueWorker, "mv /root/kept "+state)
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
}
