package inputs_test

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

// TestAnAuthorityOfOnesOwnFoundsTheClusterAndIsReplacedByARotationAlone.
func TestAnAuthorityOfOnesOwnFoundsTheClusterAndIsReplacedByARotationAlone(t *testing.T) {
	dir := t.TempDir()
	write := func() pki.CA { // an authority that somebody has made
		made := phasetest.NewSecrets(t).Signer(pki.ClusterCA)
		for name, data := range map[string][]byte{"ca.crt": made.CertPEM, "ca.key": made.KeyPEM.Reveal()} {
			if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return made
	}
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 1, "  pki: {authorities: {cluster: {certPath: ca.crt, keyPath: ca.key}}}\n"))
	s.File = filepath.Join(dir, "dev.yaml")
	src := inputs.Sources{Spec: s, Inventory: inv, State: state.Open(s.File, "dev"), Now: phasetest.Noon, Rand: rand.Reader}
	if _, err := inputs.Prepare(t.Context(), src); err == nil || !strings.Contains(err.Error(), "spec.pki.authorities.cluster: open ") {
		t.Errorf("without its files: %v", err)
	}
	own := write()
	p, err := inputs.Prepare(t.Context(), src)
	if err == nil {
		err = p.Save(src.State)
	}
	if err != nil || string(p.Cluster.Secrets.Trusted(pki.ClusterCA)) != string(own.CertPEM) {
		t.Fatalf("the cluster trusts another: %v", err)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	if _, err := inputs.Prepare(t.Context(), src); err != nil {
		t.Errorf("the key's file is not needed any more: %v", err)
	}
	next := write()
	if _, err := inputs.Prepare(t.Context(), src); err == nil || !strings.HasSuffix(err.Error(), "to switch to the CA in the spec: clusterctl certs rotate "+s.Path+" --ca cluster") {
		t.Errorf("with another authority in the files: %v", err)
	}
	if read, err := inputs.Own(s, pki.ClusterCA, phasetest.Noon); err != nil || string(read.CertPEM) != string(next.CertPEM) {
		t.Errorf("a rotation would introduce another: %v", err)
	}
}

// TestAKeyServiceTakesOverByARotationAlone, and goes likewise: until then Secrets could not be read. Its plugin may move.
func TestAKeyServiceTakesOverByARotationAlone(t *testing.T) {
	dir := t.TempDir()
	prepare := func(kms string, turn inputs.Turn) error {
		s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 1, "  kubernetes: {"+kms+"}\n"))
		s.File = filepath.Join(dir, "dev.yaml")
		src := inputs.Sources{Spec: s, Inventory: inv, State: state.Open(s.File, "dev"), Now: phasetest.Noon, Rand: rand.Reader, Turn: turn}
		p, err := inputs.Prepare(t.Context(), src)
		if err == nil {
			err = p.Save(src.State)
		}
		return err
	}
	if err := prepare("kms: {name: vault, socketPath: /run/a}", nil); err != nil {
		t.Fatal(err)
	}
	for kms, want := range map[string]string{
		"kms: {name: vault, socketPath: /run/b}": "",
		"kms: {name: other, socketPath: /run/a}": "Secrets are still encrypted with the KMS provider vault; to re-encrypt them: clusterctl certs rotate spec.yaml --encryption-key",
		"":                                       "Secrets are still encrypted with the KMS provider vault",
	} {
		if err := prepare(kms, nil); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", kms, err)
		}
	}
	steps := []func(s *pki.Secrets, in inputs.Sources) error{
		func(s *pki.Secrets, in inputs.Sources) error {
			return s.Introduce(pki.EncryptionKeys, "", in.Now, in.Rand)
		},
		func(s *pki.Secrets, _ inputs.Sources) error { return s.Promote(pki.EncryptionKeys, time.Now()) },
		func(s *pki.Secrets, _ inputs.Sources) error { return s.Drop(pki.EncryptionKeys) },
		func(s *pki.Secrets, _ inputs.Sources) error { return s.Finish(pki.EncryptionKeys) },
		func(s *pki.Secrets, _ inputs.Sources) error {
			s.IntroduceKMS(pki.EncryptionKey{Name: "vault", Socket: "/run/wrong"})
			return nil
		},
	}
	for i, step := range steps {
		if err := prepare("", step); err != nil {
			t.Errorf("step %d of a rotation: %v", i, err)
		}
	}
	// Nothing was written with it yet: the spec may correct it, and give it up.
	for _, c := range [][2]string{{"kms: {name: safe, socketPath: /run/right}", "/run/right"}, {}} {
		kms, want := c[0], c[1]
		if err := prepare(kms, nil); err != nil {
			t.Fatal(err)
		}
		s, _, err := state.Open(filepath.Join(dir, "dev.yaml"), "dev").Secrets()
		if keys := s.Encryption(); err != nil || keys[len(keys)-1].Socket != want || s.Stage(pki.EncryptionKeys) != map[bool]pki.Stage{true: pki.Introduced}[want != ""] {
			t.Errorf("%q: the last of %d keys is at %q: %v", kms, len(keys), keys[len(keys)-1].Socket, err)
		}
	}
}
