package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"
)

// steps are those of a rotation, each with what up issues in it. Between two of them every host gets what there is.
func steps(t *testing.T, m Material, reqs []Request, now time.Time) []func(*Secrets) error {
	return []func(*Secrets) error{
		func(s *Secrets) error { return s.Introduce(m, "", now, rand.Reader) },
		func(s *Secrets) error { mustEnsure(t, s, reqs, now); return nil },
		func(s *Secrets) error { return s.Promote(m, time.Now()) },
		func(s *Secrets) error { mustEnsure(t, s, reqs, now); return nil },
		func(s *Secrets) error { return s.Drop(m) },
		func(s *Secrets) error { return s.Finish(m) },
	}
}

func mustRun(t *testing.T, s *Secrets, steps []func(*Secrets) error) {
	t.Helper()
	for i, step := range steps {
		if err := step(s); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
}

// reread is what a run finds that comes after one which was killed.
func reread(t *testing.T, s *Secrets) *Secrets {
	t.Helper()
	text := mustEncode(t, s)
	back, err := Decode([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if again := mustEncode(t, back); again != text {
		t.Fatalf("bytes differ after a round trip")
	}
	return back
}

// TestEveryClientTrustsEveryServerDuringARotation: while a step of a rotation goes round, some hosts have what was
// before it and others what is after. All certificates of both must be good under what both trust.
func TestEveryClientTrustsEveryServerDuringARotation(t *testing.T) {
	c, inv := testCluster(2, 1)
	reqs := Table(c, inv, nil)
	for _, m := range Materials() {
		t.Run(string(m), func(t *testing.T) {
			s := mustNew(t, "")
			mustEnsure(t, s, reqs, noon)
			first := s.Clone()
			now := noon.AddDate(0, 1, 0)
			for i, step := range steps(t, m, reqs, now) {
				before := s.Clone()
				if err := step(s); err != nil {
					t.Fatalf("step %d: %v", i, err)
				}
				s = reread(t, s)
				understand(t, reqs, before, s, now)
				understand(t, reqs, s, before, now)
			}
			if s.Stage(m) != Idle {
				t.Errorf("ends at stage %q", s.Stage(m))
			}
			for _, r := range reqs {
				was, _ := first.Leaf(r.Host, r.Name)
				is, _ := s.Leaf(r.Host, r.Name)
				if again := m == Leaves || m == Material(r.CA); again == bytes.Equal(was.CertPEM, is.CertPEM) {
					t.Errorf("%s was issued again: %v, want %v", r.title(), !again, again)
				}
			}
		})
	}
}

// TestTrustFilesOfEtcdChangeOnceInARotation: each change restarts etcd and API servers.
func TestTrustFilesOfEtcdChangeOnceInARotation(t *testing.T) {
	c, inv := testCluster(1, 0)
	reqs := Table(c, inv, nil)
	for name, want := range map[string]struct {
		alg  Algorithm
		when time.Time
		most int
	}{
		"in its life":                       {"", noon.AddDate(1, 0, 0), 1},
		"to keys of another kind":           {RSA, noon.AddDate(1, 0, 0), 1},
		"near its end, which may come soon": {"", noon.AddDate(9, 0, 0), 2},
	} {
		s := mustNew(t, "")
		mustEnsure(t, s, reqs, want.when.AddDate(0, -1, 0))
		all, changes := steps(t, Material(EtcdCA), reqs, want.when), 0
		all[0] = func(s *Secrets) error { return s.Introduce(Material(EtcdCA), want.alg, want.when, rand.Reader) }
		for _, step := range all {
			before := s.Clone()
			mustRun(t, s, []func(*Secrets) error{step})
			understand(t, reqs, before, s, want.when)
			understand(t, reqs, s, before, want.when)
			if !bytes.Equal(before.Roots(EtcdCA), s.Roots(EtcdCA)) {
				changes++
			}
		}
		if changes != want.most {
			t.Errorf("%s: they changed %d times, want %d", name, changes, want.most)
		}
	}
}

// understand checks that a host with the secrets of one moment can work with a host that has those of another.
func understand(t *testing.T, reqs []Request, one, other *Secrets, now time.Time) {
	t.Helper()
	for _, r := range reqs {
		l, ok := other.Leaf(r.Host, r.Name)
		if !ok {
			t.Fatalf("no %s", r.title())
		}
		roots, shown := x509.NewCertPool(), x509.NewCertPool()
		roots.AppendCertsFromPEM(one.Roots(r.CA))
		shown.AppendCertsFromPEM(l.CertPEM)
		if _, err := l.cert.Verify(x509.VerifyOptions{Roots: roots, Intermediates: shown, CurrentTime: now, KeyUsages: r.Usage.extKeyUsages()}); err != nil {
			t.Errorf("%s: %v", r.title(), err)
		}
	}
	if !accepted(t, one, token(t, other)) {
		t.Error("a token is refused")
	}
	if writer := other.Encryption()[0]; !slices.ContainsFunc(one.Encryption(), func(k EncryptionKey) bool {
		return k.Name == writer.Name && k.Key.Equal(writer.Key)
	}) {
		t.Errorf("what is written with %s cannot be read", writer.Name)
	}
}

// token is signed as the API server signs.
func token(t *testing.T, s *Secrets) []byte {
	t.Helper()
	key, err := keyutil.ParsePrivateKeyPEM(s.ServiceAccount().KeyPEM.Reveal())
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte("token"))
	signed, err := key.(crypto.Signer).Sign(rand.Reader, sum[:], crypto.SHA256)
	if err != nil {
		t.Fatal(err)
	}
	return signed
}

func accepted(t *testing.T, s *Secrets, token []byte) bool {
	t.Helper()
	keys, err := keyutil.ParsePublicKeysPEM(s.ServiceAccount().PublicPEM)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte("token"))
	return slices.ContainsFunc(keys, func(k any) bool { return ecdsa.VerifyASN1(k.(*ecdsa.PublicKey), sum[:], token) })
}

// TestOldTokensAndSecretsAreReadUntilTheirKeyIsDropped, and what is new is signed and written with the new key from
// the moment on that all hosts know it.
func TestOldTokensAndSecretsAreReadUntilTheirKeyIsDropped(t *testing.T) {
	s := mustNew(t, "")
	old, oldKey := token(t, s), s.Encryption()[0].Name
	for _, want := range []struct {
		do           func(Material) error
		keys, writer int
	}{
		{func(m Material) error { return s.Introduce(m, "", noon, rand.Reader) }, 2, 0},
		{func(m Material) error { return s.Promote(m, time.Now()) }, 2, 1},
		{s.Drop, 1, 1},
	} {
		for _, m := range []Material{ServiceAccountKeys, EncryptionKeys} {
			if err := want.do(m); err != nil {
				t.Fatal(err)
			}
		}
		stage := s.Stage(EncryptionKeys)
		if accepted(t, s, old) != (want.keys == 2) || !accepted(t, s, token(t, s)) {
			t.Errorf("%s: the old token is accepted: %v, a new one: %v", stage, accepted(t, s, old), accepted(t, s, token(t, s)))
		}
		keys := s.Encryption()
		if len(keys) != want.keys || (keys[0].Name == oldKey) != (want.writer == 0) {
			t.Errorf("%s: %d keys for Secrets, the first is the old one: %v", stage, len(keys), keys[0].Name == oldKey)
		}
	}
	if err := s.Recall(oldKey); err != nil || s.Stage(EncryptionKeys) != Switched {
		t.Fatalf("a backup needs the old key: %v, stage %q", err, s.Stage(EncryptionKeys))
	}
	if keys := reread(t, s).Encryption(); len(keys) != 2 || keys[1].Name != oldKey || len(keys[1].Key.Reveal()) != encryptionKeySize {
		t.Errorf("the old key is not read again")
	}
	if err := s.Recall("key-other"); err == nil {
		t.Error("a key that never was is recalled")
	}
}

// TestWhatPeopleGetOutlivesTheFormerAuthority from the moment on that they are told of the new one, unless that is taken back.
func TestWhatPeopleGetOutlivesTheFormerAuthority(t *testing.T) {
	const ca = Material(ClusterCA)
	c, inv := testCluster(1, 0)
	s, reqs := mustNew(t, ""), Table(c, inv, nil)
	mustEnsure(t, s, reqs, noon)
	all := steps(t, ca, reqs, noon)
	mustRun(t, s, all[:2])
	accepted := func(by *Secrets, l Leaf) bool {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(by.Trusted(ClusterCA))
		_, err := l.cert.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: noon, KeyUsages: Client.extKeyUsages()})
		return err == nil
	}
	sign := func(s *Secrets) Leaf {
		l, err := s.Sign(BreakGlass(), time.Hour, noon, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	before := sign(s)
	s.Announce()
	given, undone := sign(s), s.Clone()
	if !accepted(s, given) {
		t.Error("it is of no use yet")
	}
	mustRun(t, s, all[2:])
	if !accepted(s, given) || accepted(s, before) {
		t.Errorf("when the former one is dropped: accepted %v, and what was given before people were told: %v", accepted(s, given), accepted(s, before))
	}
	mustRun(t, undone, []func(*Secrets) error{func(s *Secrets) error { return s.Back(ca) }})
	again := sign(undone)
	if !accepted(undone, given) {
		t.Error("nobody had the time to replace it")
	}
	mustRun(t, undone, []func(*Secrets) error{func(s *Secrets) error { return s.Back(ca) }})
	if !accepted(undone, again) || accepted(undone, given) {
		t.Errorf("when the new one is withdrawn: accepted %v, and what that signed: %v", accepted(undone, again), accepted(undone, given))
	}
}

// TestARotationThatIsStartedAgainIsContinued wherever it was killed: there is never a third generation.
func TestARotationThatIsStartedAgainIsContinued(t *testing.T) {
	c, inv := testCluster(1, 0)
	reqs := Table(c, inv, nil)
	for _, m := range Materials() {
		all := steps(t, m, reqs, noon.AddDate(0, 1, 0))
		for killed := 1; killed < len(all); killed++ {
			s := mustNew(t, "")
			mustEnsure(t, s, reqs, noon)
			mustRun(t, s, all[:killed])
			s = reread(t, s)
			had := s.Fingerprints()
			mustRun(t, s, all)
			for _, f := range s.Fingerprints() {
				if f.Host == "" && slices.Contains(Materials(), Material(f.Name)) && !slices.Contains(had, f) {
					t.Errorf("%s, killed after step %d: a third generation", m, killed)
				}
			}
			if dropped := len(s.encryption.dropped); m == EncryptionKeys && dropped != 1 {
				t.Errorf("killed after step %d: %d keys for Secrets were dropped", killed, dropped)
			}
		}
	}
}

func TestWhatIsStillNeededIsNotDropped(t *testing.T) {
	c, inv := testCluster(1, 1)
	s, reqs := mustNew(t, ""), Table(c, inv, nil)
	mustEnsure(t, s, reqs, noon)
	refused := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	const ca = Material(ClusterCA)
	for _, m := range Materials() {
		refused(s.Drop(m), "no rotation of the "+m.Title()+" is in progress")
		refused(s.Promote(m, time.Now()), "no rotation of the "+m.Title()+" is in progress")
	}
	refused(s.Introduce("other", "", noon, rand.Reader), `unknown key material "other"`)
	mustRun(t, s, steps(t, ca, reqs, noon)[:1])
	refused(s.Drop(ca), "drop the previous cluster CA: the rotation has not switched to the new key yet")
	refused(s.Finish(ca), "as finished before all of its steps had run")
	mustRun(t, s, steps(t, ca, reqs, noon)[:3])
	refused(s.Drop(ca), "are still in use: admin certificate, clusterctl certificate, apiserver certificate of cp1, and 9 more")
	mustEnsure(t, s, reqs[:len(reqs)-1], noon) // all but one
	refused(s.Drop(ca), "are still in use: clusterctl certificate")
	mustEnsure(t, s, reqs, noon)
	if err := s.Drop(ca); err != nil {
		t.Error(err)
	}
	mustRun(t, s, steps(t, Leaves, reqs, noon)[:1])
	refused(s.Finish(Leaves), "these certificates have not been reissued: ")
}

// TestADroppedAuthorityIsKnownAndSignsNothingMore: a host that was off for long is recognised by it, and its key is
// gone.
func TestADroppedAuthorityIsKnownAndSignsNothingMore(t *testing.T) {
	s := mustNew(t, "")
	old := s.Signer(ClusterCA)
	mustRun(t, s, steps(t, Material(ClusterCA), nil, noon))
	if !bytes.Contains(s.Known(ClusterCA), old.CertPEM) || !bytes.Contains(s.Known(ClusterCA), s.Trusted(ClusterCA)) {
		t.Error("the old certificate is forgotten")
	}
	if bytes.Contains(s.Trusted(ClusterCA), old.CertPEM) {
		t.Error("the old certificate is trusted")
	}
	if stored := mustEncode(t, reread(t, s)); strings.Contains(stored, canaries(old.KeyPEM)[0]) {
		t.Error("the old key is kept")
	}
}

// TestSecretsOfAnEarlierProgramStayAsTheyAre: the file was written before keys had generations. Its keys begin and
// end with other words, so that nobody takes them for keys that are in use.
func TestSecretsOfAnEarlierProgramStayAsTheyAre(t *testing.T) {
	data, err := os.ReadFile("testdata/secrets-1.json")
	if err != nil {
		t.Fatal(err)
	}
	data = bytes.ReplaceAll(data, []byte("TEST DATA"), []byte("PRIVATE KEY"))
	s, err := Decode(data)
	if err != nil {
		t.Fatal(err)
	}
	if mustEncode(t, s) != string(data) {
		t.Error("the file would be written again")
	}
	for _, m := range Materials() {
		if s.Stage(m) != Idle {
			t.Errorf("%s is at stage %q", m, s.Stage(m))
		}
		if err := s.Introduce(m, "", noon, rand.Reader); err != nil {
			t.Error(err)
		}
	}
	if text := mustEncode(t, reread(t, s)); !strings.Contains(text, `"format": 2`) {
		t.Error("an earlier program would take the file for one that it knows, and lose the new generations")
	}
}

func TestANewerFormIsRefusedAsSuch(t *testing.T) {
	_, err := Decode([]byte(`{"format": 3}`))
	if want := "written by a newer clusterctl (file format version 3; the newest supported is 2); use a newer release of clusterctl"; err == nil || err.Error() != want {
		t.Errorf("got %v", err)
	}
}
