package spec

import (
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

func TestPullRequestCannotChangeTheKeyOfAKnownHost(t *testing.T) {
	const trusted = `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: prod}, spec: {kubernetes: {version: v1.37.4},
  provider: {ssh: {user: ops}}, controlPlane: {hosts: [{name: cp-1, address: 192.0.2.11}]}}}`
	line := func(hosts string) string {
		public, _, err := ed25519.GenerateKey(nil)
		key, err2 := ssh.NewPublicKey(public)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		return hosts + " " + string(ssh.MarshalAuthorizedKey(key))
	}
	known := line(knownhosts.HashHostname("192.0.2.11"))
	for name, c := range map[string]struct {
		old, edit, file, keys string
		refused               bool
	}{
		"no change":         {file: "known_hosts", keys: known},
		"a new host":        {"192.0.2.11", "192.0.2.12", "known_hosts", known + line("192.0.2.12"), false},
		"another key":       {file: "known_hosts", keys: line("192.0.2.11"), refused: true},
		"a wildcard":        {file: "known_hosts", keys: known + line("*"), refused: true},
		"an authority":      {file: "known_hosts", keys: known + line("@cert-authority 192.0.2.*"), refused: true},
		"another file":      {"user: ops", "user: ops, knownHostsPath: other", "other", line("192.0.2.11"), true},
		"a deprecated path": {"user: ops", "user: ops, knownHostsPath: clusters/other", "other", line("192.0.2.11"), true},
		"no verification":   {"user: ops", "user: ops, insecureHostKey: true", "known_hosts", known, true},
	} {
		t.Run(name, func(t *testing.T) {
			checkout := func(text, file, keys string) string {
				dir := filepath.Join(t.TempDir(), "clusters")
				if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(dir+"/prod.yaml", []byte(text), 0o600), os.WriteFile(dir+"/"+file, []byte(keys), 0o600)); err != nil {
					t.Fatal(err)
				}
				return filepath.Dir(dir)
			}
			t.Chdir(checkout(strings.Replace(trusted, c.old, c.edit, 1), c.file, c.keys))
			_, err := (Loader{}).LoadUntrusted("clusters/prod.yaml", checkout(trusted, "known_hosts", known))
			if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "the host at 192.0.2.11:22 would be accepted with an SSH host key") {
				t.Errorf("got %v", err)
			}
		})
	}
}
