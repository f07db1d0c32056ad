package inputs_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/testenv"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

const hsm = "pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label ca --login --pin env:HSM_PIN --id 01 "

// TestAnAuthorityWhoseKeyNobodySees signs for a cluster in an HSM, or behind any other program. The key comes neither to
// the state nor to a host, and the command is needed whenever something is signed.
func TestAnAuthorityWhoseKeyNobodySees(t *testing.T) {
	testenv.Commands(t, "softhsm2-util", "pkcs11-tool", "openssl")
	dir := t.TempDir()
	t.Setenv("SOFTHSM2_CONF", filepath.Join(dir, "softhsm2.conf"))
	t.Setenv("HSM_PIN", "1234")
	if err := os.WriteFile(filepath.Join(dir, "softhsm2.conf"), []byte("directories.tokendir = "+dir+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ make, public, sign string }{
		"HSM": {
			make:   "softhsm2-util --init-token --free --label ca --so-pin 1234 --pin 1234 && " + hsm + "--keypairgen --key-type EC:prime256v1",
			public: hsm + "--read-object --type pubkey", sign: hsm + "--sign --mechanism ECDSA --signature-format openssl",
		},
		"openssl": {
			make:   "openssl genrsa -out rsa.key 2048",
			public: "openssl pkey -in rsa.key -pubout -outform DER", sign: "openssl pkeyutl -sign -inkey rsa.key",
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, dir, c.make)
			writeBelow(t, filepath.Join(dir, "ca.crt"), run(t, dir, c.public))
			text := phasetest.SSHSpec("v1.37.4", 1, 1, fmt.Sprintf("  pki: {authorities: {cluster: {certPath: ca.crt, signCommand: [%s]}}}\n", strings.Join(strings.Fields(c.sign), ", ")))
			s, inv := phasetest.Parse(t, text)
			s.File = filepath.Join(dir, name+".yaml")
			src := inputs.Sources{Spec: s, Inventory: inv, State: state.Open(s.File, name), Now: time.Now(), Rand: rand.Reader}
			p, err := inputs.Prepare(t.Context(), src)
			if err == nil {
				err = p.Save(src.State)
			}
			if err != nil {
				t.Fatal(err)
			}
			files, err := p.Cluster.Resources(nil, func(r resource.Resource) bool { return r.Key().Name == components.ClusterCAKeyPath })
			if err != nil || len(files) > 0 {
				t.Errorf("hosts get %v, error %v", files, err)
			}
			src.Now = src.Now.AddDate(1, 0, 0)
			if p, err = inputs.Prepare(t.Context(), src); err != nil || len(p.Issued) == 0 {
				t.Errorf("a year later %d certificates were renewed: %v", len(p.Issued), err)
			}
			trusted := x509.NewCertPool()
			trusted.AppendCertsFromPEM(p.Cluster.Secrets.Trusted(pki.ClusterCA))
			leaf, _ := p.Cluster.Secrets.Leaf("cp-1", pki.APIServer)
			block, _ := pem.Decode(leaf.CertPEM)
			cert, err := x509.ParseCertificate(block.Bytes)
			if err == nil {
				_, err = cert.Verify(x509.VerifyOptions{Roots: trusted, CurrentTime: src.Now})
			}
			if err != nil {
				t.Errorf("who trusts the authority refuses the API server: %v", err)
			}
			s.Spec.PKI.Authorities.Cluster.SignCommand = []string{"sh", "-c", "echo no token >&2; exit 3"}
			if p, err := inputs.Prepare(t.Context(), src); err != nil || len(p.Issued) > 0 {
				t.Errorf("who installs nothing cannot go on: %v", err)
			}
			src.Bundle = new(bundle.Bundle)
			if _, err := inputs.Prepare(t.Context(), src); err == nil || !strings.Contains(err.Error(), "signCommand sh: exit status 3: no token") {
				t.Errorf("a command that fails: %v", err)
			}
			s.Spec.PKI.Authorities.Cluster.SignCommand = []string{"sh", "-c", "echo wrong"}
			if _, err := inputs.Prepare(t.Context(), src); err == nil || !strings.Contains(err.Error(),
				"signCommand sh returned an invalid signature; make sure that the command signs with the private key of the certificate in certPath") {
				t.Errorf("a wrong signature: %v", err)
			}
			s.Spec.PKI.Authorities.Cluster = nil
			if _, err := inputs.Prepare(t.Context(), src); err == nil || !strings.Contains(err.Error(), "no signCommand is configured") {
				t.Errorf("without the command: %v", err)
			}
		})
	}
}

func run(t *testing.T, dir, script string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	var said bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, said.String())
	}
	return out
}

// writeBelow writes the certificate of an authority with this public key, and behind it that of the root that has signed it.
func writeBelow(t *testing.T, path string, public []byte) {
	t.Helper()
	key, err := x509.ParsePKIXPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	root, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := func(name string) *x509.Certificate {
		return &x509.Certificate{
			SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().AddDate(-1, 0, 0),
			NotAfter: time.Now().AddDate(9, 0, 0), KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true,
		}
	}
	var text []byte
	for _, c := range []struct {
		name string
		key  any
	}{{"Kubernetes", key}, {"Root", root.Public()}} {
		der, err := x509.CreateCertificate(rand.Reader, template(c.name), template("Root"), c.key, root)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}
