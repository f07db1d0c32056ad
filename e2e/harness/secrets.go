package harness

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"clusterctl/pki"
)

func LeafKey(t *testing.T, s *pki.Secrets, owner, name string) pki.Secret {
	t.Helper()
	leaf, ok := s.Leaf(owner, name)
	if !ok {
		t.Fatalf("no certificate %s of %q", name, owner)
	}
	return leaf.KeyPEM
}

// KeyFragments gives pieces of a private key by which a text that holds it is known: a line of the
// PEM, and the same in base64, as kubeconfigs have it.
func KeyFragments(key pki.Secret) []string {
	text := string(key.Reveal())
	lines := strings.Split(text, "\n")
	return []string{lines[2], base64.StdEncoding.EncodeToString([]byte(text))[96:160]}
}

// Canaries are traits of every secret of a cluster with these hosts.
func Canaries(t *testing.T, c *Cluster, hosts []string) []string {
	t.Helper()
	s := c.Secrets(t)
	out := []string{base64.StdEncoding.EncodeToString(s.Encryption()[0].Key.Reveal())}
	for _, key := range []pki.Secret{s.Signer(pki.ClusterCA).KeyPEM, s.Signer(pki.EtcdCA).KeyPEM, s.Signer(pki.FrontProxyCA).KeyPEM, s.ServiceAccount().KeyPEM} {
		out = append(out, KeyFragments(key)...)
	}
	for _, name := range []string{pki.Admin, pki.Tool} {
		out = append(out, KeyFragments(LeafKey(t, s, "", name))...)
	}
	for _, h := range hosts {
		out = append(out, KeyFragments(LeafKey(t, s, h, pki.Kubelet))...)
		out = append(out, KeyFragments(LeafKey(t, s, h, pki.Flannel))...)
	}
	return out
}

// VerifyNoSecrets holds that no secret is in a file.
func VerifyNoSecrets(t *testing.T, file string, canaries []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i, canary := range canaries {
		if bytes.Contains(text, []byte(canary)) {
			t.Errorf("%s holds secret number %d", file, i)
		}
	}
}

// CertificateSerials are those of the certificates in use, by host and name.
func (c *Cluster) CertificateSerials(t *testing.T) map[string]string {
	t.Helper()
	var seen struct {
		Certificates []struct {
			Host, Name string
			Used       *struct{ Serial string }
		}
	}
	if err := json.Unmarshal([]byte(c.CLI(t, "certs", "check", c.Spec, "-o", "json").Exits(t, 0).Stdout), &seen); err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, s := range seen.Certificates {
		if s.Used != nil {
			out[s.Host+" "+s.Name] = s.Used.Serial
		}
	}
	return out
}
