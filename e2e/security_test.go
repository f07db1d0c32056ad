//go:build e2e

package e2e

import (
	"encoding/base64"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

func strangersAreKeptOut(t *testing.T, c *harness.Cluster) {
	c.CLI(t, "kubectl", c.Spec, "--", "apply", "--filename", harness.Manifest(t, "privileged.yaml")).Exits(t, 1).Says(t, "violates PodSecurity", "baseline")
	for path, want := range map[string]int{
		"/readyz": http.StatusOK, "/livez": http.StatusOK, "/healthz": http.StatusOK,
		"/api": http.StatusUnauthorized, "/version": http.StatusUnauthorized, "/metrics": http.StatusUnauthorized,
		"/api/v1/namespaces/kube-system/secrets": http.StatusUnauthorized,
	} {
		if code, _, err := c.GetAnonymously(t.Context(), harness.HAPlanes[0], path); err != nil || code != want {
			t.Errorf("%s without credentials: %d %v, want %d", path, code, err, want)
		}
	}
	for _, name := range harness.HAHosts {
		if got := c.Shell(t, name, "curl --silent --insecure --max-time 5 --output /dev/null --write-out '%{http_code}' https://127.0.0.1:10250/pods"); got != "401" {
			t.Errorf("kubelet on %s answers a stranger with %s", name, got)
		}
	}
	if out, err := c.TryShell(t.Context(), harness.HAPlanes[0], "curl --silent --insecure --max-time 5 https://127.0.0.1:2379/version"); err == nil {
		t.Errorf("etcd answers a client without a certificate: %s", out)
	}
	viewer := filepath.Join(filepath.Dir(c.Spec), "viewer.kubeconfig")
	text := c.CLI(t, "kubeconfig", c.Spec, "--user", "jo", "--group", "viewers", "--ttl", "10m").Exits(t, 0).Stdout
	if err := os.WriteFile(viewer, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "kubectl", c.Spec, "--", "--kubeconfig", viewer, "get", "pods").Exits(t, 1).Says(t, `User "jo" cannot list`)
}

func secretsAreEncrypted(t *testing.T, c *harness.Cluster) {
	const text = "the-canary-of-the-tests"
	c.Kubectl(t, "create", "secret", "generic", "canary", "--from-literal=text="+text)
	defer c.Kubectl(t, "delete", "secret", "canary")
	raw := c.CLI(t, "ssh", c.Spec, harness.HAPlanes[1], "--", "sh", "-c",
		components.Etcdctl+" get --print-value-only /registry/secrets/default/canary").Exits(t, 0).Stdout
	if !strings.HasPrefix(raw, "k8s:enc:secretbox:v1:") || strings.Contains(raw, text) {
		t.Errorf("etcd holds %.60q", raw)
	}
	if got := c.Kubectl(t, "get", "secret", "canary", "--output", "jsonpath={.data.text}"); got != base64.StdEncoding.EncodeToString([]byte(text)) {
		t.Errorf("the API gives %q", got)
	}
}

func kubeletCertificates(t *testing.T, c *harness.Cluster) {
	for _, name := range harness.HAHosts {
		if err := c.VerifyServingCertificate(t.Context(), name, components.KubeletPort); err != nil {
			t.Error(err)
		}
	}
}

// keysStayHome: private keys are root's alone; authorities' keys are on no host, but for the one
// that the controller manager signs with. Keys that pods have made for themselves are theirs.
func keysStayHome(t *testing.T, c *harness.Cluster) {
	s := c.Secrets(t)
	for _, name := range harness.HAHosts {
		modes := c.Shell(t, name, `grep -rlsIE --exclude-dir='kubernetes.io~empty-dir' -e '-----BEGIN [A-Z ]*PRIVATE KEY-----' -e 'client-key-data' /etc /root /home /srv /tmp /var /opt | xargs stat -c '%a:%U:%G:%n'`)
		if len(strings.Fields(modes)) < 4 {
			t.Errorf("%s: found only these keys: %s", name, modes)
		}
		for f := range strings.Lines(modes) {
			if !strings.HasPrefix(f, "600:root:root:") {
				t.Errorf("%s: a private key may be read: %s", name, f)
			}
		}
		if got := c.Shell(t, name, "stat -c %a "+components.PKIDir); got != "700" {
			t.Errorf("%s: %s has mode %s", name, components.PKIDir, got)
		}
		requireOnlyOwnKeys(t, c, name, "clusterctl-balancer", "")
		requireOnlyOwnKeys(t, c, name, "clusterctl-policies", "1000", strings.TrimPrefix(components.Certificates[pki.Policies].Path, "/"))
		plane := slices.Contains(harness.HAPlanes, name)
		for what, key := range map[string]struct {
			text    pki.Secret
			allowed bool
		}{
			"etcd's authority":           {s.Signer(pki.EtcdCA).KeyPEM, false},
			"the front proxy authority":  {s.Signer(pki.FrontProxyCA).KeyPEM, false},
			"the cluster's authority":    {s.Signer(pki.ClusterCA).KeyPEM, plane},
			"the service-account key":    {s.ServiceAccount().KeyPEM, plane},
			"this program":               {harness.LeafKey(t, s, "", pki.Tool), false},
			"the administrator":          {harness.LeafKey(t, s, "", pki.Admin), false},
			"another host's kubelet":     {harness.LeafKey(t, s, otherThan(name), pki.Kubelet), false},
			"another host's serving key": {harness.LeafKey(t, s, otherThan(name), pki.KubeletServing), false},
		} {
			found := c.ShellInput(t, name, "grep -rlsIF -f - /etc /root /home /srv /tmp /var/lib /opt || true", strings.Join(harness.KeyFragments(key.text), "\n"))
			if (found != "") != key.allowed {
				t.Errorf("%s: the key of %s is in %q, may be there: %v", name, what, found, key.allowed)
			}
		}
	}
	err := filepath.WalkDir(c.StateDir(), func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 && filepath.Ext(path) != ".pub" {
			t.Errorf("state: %s has mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func otherThan(name string) string {
	i := slices.Index(harness.HAHosts, name)
	return harness.HAHosts[(i+1)%len(harness.HAHosts)]
}

// nothingLeaks looks for every secret of the cluster in what commands printed, in the journals of
// the hosts and in the arguments of their processes.
func nothingLeaks(t *testing.T, c *harness.Cluster) {
	canaries := harness.Canaries(t, c, harness.HAHosts)
	for _, file := range []string{harness.CommandLog(), filepath.Join(c.StateDir(), "journal.jsonl")} {
		harness.VerifyNoSecrets(t, file, canaries)
	}
	// The patterns go through a file in memory: on a command line they would find themselves.
	const script = `umask 077; cat >/run/canaries; { journalctl --boot --no-pager; cat /proc/[0-9]*/cmdline | tr '\0' '\n'; } 2>/dev/null | grep -cF -f /run/canaries; rm /run/canaries`
	for _, name := range harness.HAHosts {
		if got := c.ShellInput(t, name, script, strings.Join(canaries, "\n")+"\n"); got != "0" {
			t.Errorf("%s: secrets in %s lines of the journal or of processes' arguments", name, got)
		}
	}
	t.Logf("looked for %d traits of secrets", len(canaries))
}
