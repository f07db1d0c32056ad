package backup

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"filippo.io/age"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"

	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

// rotated returns later secrets with another encryption key.
func (s *site) rotated(t *testing.T, keys *pki.Secrets) *pki.Secrets {
	keys = keys.Clone()
	must(t, errors.Join(keys.Introduce(pki.EncryptionKeys, "", s.now, rand.Reader), keys.Promote(pki.EncryptionKeys, s.now), keys.Drop(pki.EncryptionKeys), keys.Finish(pki.EncryptionKeys)))
	return keys
}

func TestRestoreChoosesThePackedStateByEvidence(t *testing.T) {
	s := newSite(t)
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	sealed := state.Sealed{Recipients: []age.Recipient{identity.Recipient()}, Identities: func() ([]age.Identity, error) { return []age.Identity{identity}, nil }}
	packOf := func(keys *pki.Secrets) []byte {
		s.loseState(t)
		s.State.Sealed = sealed
		must(t, s.State.SaveSecrets(keys))
		out, err := s.State.Pack()
		must(t, err)
		return out
	}
	old, current := s.keys, s.rotated(t, s.keys)
	forged, err := pki.New(pki.Options{Cluster: "dev"}, s.now, rand.Reader)
	must(t, err)
	text, err := s.rotated(t, s.rotated(t, forged)).Encode()
	must(t, err)
	forged, err = pki.Decode(bytes.ReplaceAll(text, []byte(forged.ClusterUID()), []byte(old.ClusterUID())))
	must(t, err)
	for name, keys := range map[string]*pki.Secrets{"current": current, "forged": forged} {
		s.bucket.objects[name+".db"+state.PackedSuffix] = packOf(keys)
		s.bucket.objects[name+".db.json"], err = json.Marshal(Record{ClusterUID: old.ClusterUID(), Turns: keys.Turns()})
		must(t, err)
	}
	snapshotOf := func(keys *pki.Secrets) Kept {
		key := keys.Encryption()[0]
		data, err := secretbox.NewSecretboxTransformer([32]byte(key.Key.Reveal())).TransformToStorage(t.Context(), []byte(protobufPrefix), value.DefaultContext{})
		must(t, err)
		return revisions(t, "secrets/a/b", "k8s:enc:secretbox:v1:"+key.Name+":"+string(data))
	}
	for name, c := range map[string]struct{ data, own *pki.Secrets }{
		"current": {current, current}, "outdated checkout": {current, old}, "before a rotation": {old, old}, "forged": {current, forged},
	} {
		k := snapshotOf(c.data)
		must(t, os.WriteFile(k.Path+state.PackedSuffix, packOf(c.own), 0o600))
		s.loseState(t)
		s.State.Sealed = sealed
		release, err := s.BorrowState(k.Path)
		must(t, err)
		if got, _, err := s.State.Secrets(); err != nil || got.Encryption()[0].Name != current.Encryption()[0].Name {
			t.Errorf("%s: the state is not the current one, error %v", name, err)
		}
		release()
	}

	packOf(old)
	change, err := s.Keys(snapshotOf(current))
	if want := "is taken from s3://backups/current.db.state.age"; err != nil || !strings.Contains(strings.Join(change.Notes, "\n"), want) {
		t.Errorf("notes %q, error %v; want %q", change.Notes, err, want)
	}
	s.bucket.fail["current.db"+state.PackedSuffix] = errors.New("access denied")
	if _, err := s.Keys(snapshotOf(current)); err == nil || !strings.Contains(err.Error(), "could not be read (for example, s3://backups/current.db.state.age: access denied") {
		t.Errorf("with an unreadable state: %v", err)
	}
}
