package simulation

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/e2e/history"
	"clusterctl/phases/state"
	"clusterctl/pki"
)

// encryptState gives the specs that layOut writes a recipient, and returns its key.
func (s *site) encryptState() state.Sealed {
	key, err := age.GenerateX25519Identity()
	must(s.t, err)
	s.t.Setenv("CLUSTERCTL_AGE_IDENTITY", key.String())
	s.more = "state: {ageRecipients: [" + key.Recipient().String() + "]},"
	return state.Sealed{Names: []string{key.Recipient().String()}, Recipients: []age.Recipient{key.Recipient()},
		Identities: func() ([]age.Identity, error) { return []age.Identity{key}, nil }}
}

func (s *site) stateDir() string { return filepath.Join(s.dir, ".clusterctl") }

func (s *site) keys(sealed state.Sealed) *pki.Secrets {
	dir := state.Open(filepath.Join(s.dir, "cluster.yaml"), "sim")
	dir.Sealed = sealed
	keys, _, err := dir.Secrets()
	must(s.t, err)
	return keys
}

// backUp takes a backup, copies all backups to a directory outside the state, and returns the new one's path there.
func (s *site) backUp(says ...string) string {
	var out struct{ Backups []struct{ Path string } }
	must(s.t, json.Unmarshal([]byte(s.exits(0, "etcd backup -o json", says...).Stdout), &out))
	must(s.t, history.Copy(s.dir+".backups", filepath.Join(s.stateDir(), "sim", "backups")))
	return filepath.Join(s.dir+".backups", filepath.Base(out.Backups[0].Path))
}

func fingerprint(keys *pki.Secrets) string {
	block, _ := pem.Decode(keys.Trusted(pki.ClusterCA))
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(block.Bytes)), " ", ":")
}

func TestRestoreWithoutAStateStoresNothingBeforeTheConfirmation(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		sealed := s.encryptState()
		s.reach("cp-1 w-1")
		from, want := s.backUp(), fingerprint(s.keys(sealed))
		must(t, os.RemoveAll(s.stateDir()))
		s.exits(3, "etcd restore --from "+from, want, "it matches the CA of cp-1, w-1")
		s.layOut("cp-2")
		s.exits(3, "etcd restore --from "+from, want, "no surviving host confirms it; compare it with the CA certificate in one of your kubeconfigs")
		if _, err := os.Stat(s.stateDir()); err == nil {
			t.Fatal("a restore that was not confirmed has created the state directory")
		}
		s.layOut("cp-1 w-1")
		s.exits(0, "etcd restore --yes --from "+from)
		s.exits(0, "plan --detailed-exitcode")
	})
}

func TestRestoreRefusesAPackedStateWithAnotherCA(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		sealed := s.encryptState()
		s.reach("cp-1 w-1")
		from, genuine := s.backUp(), s.keys(sealed)

		forged, err := pki.New(pki.Options{Cluster: "sim"}, time.Now(), rand.Reader)
		must(t, err)
		forged.Import(pki.Imported{ServiceAccount: forged.ServiceAccount(), Encryption: genuine.Encryption()})
		text, err := forged.Encode()
		must(t, err)
		forged, err = pki.Decode(bytes.ReplaceAll(text, []byte(forged.ClusterUID()), []byte(genuine.ClusterUID())))
		must(t, err)
		dir := state.Open(filepath.Join(s.dir, "cluster.yaml"), "sim")
		dir.Sealed = sealed
		must(t, dir.SaveSecrets(forged))
		packed, err := dir.Pack()
		must(t, err)
		must(t, os.WriteFile(from+state.PackedSuffix, packed, 0o600))
		must(t, os.RemoveAll(s.stateDir()))

		changes := s.record(".")
		s.exits(3, "etcd restore --yes --from "+from, fingerprint(forged), "is not the CA of cp-1, w-1",
			"if these hosts missed a CA rotation, remove them from the spec; otherwise choose another backup: clusterctl etcd backups ")
		if _, err := os.Stat(s.stateDir()); err == nil || len(*changes) > 0 {
			t.Errorf("the state directory exists: %v; changes on hosts: %q", err == nil, *changes)
		}
	})
}
