package inputs_test

import (
	"crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/standin/buckettest"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/storage/state/bucket"
)

// machine is one from which a cluster is founded, with a spec of its own: so many workers.
type machine struct {
	*state.Dir
	workers  int
	prepared inputs.Prepared
	making   func() // while the provider makes machines; may be nil
}

// plan decides by the state as it is now.
func (m *machine) plan(t *testing.T) {
	t.Helper()
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, m.workers, ""))
	var err error
	m.prepared, err = inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: m.Dir, Now: phasetest.Noon, Rand: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
}

// found does what an up does before it touches a host.
func (m *machine) found() error {
	if err := m.prepared.Found(m.Dir); err != nil {
		return err
	}
	if m.making != nil {
		m.making()
	}
	return m.prepared.Save(m.Dir)
}

// holds fails the test when the state is not wholly what this machine has planned.
func (m *machine) holds(t *testing.T, now *machine) {
	t.Helper()
	now.plan(t)
	uid := m.prepared.Cluster.Secrets.ClusterUID()
	inv, _, err := now.Inventory()
	if got := now.prepared.Cluster.Secrets.ClusterUID(); now.prepared.Fresh || got != uid || err != nil {
		t.Errorf("the state has the keys of %s, want %s (%v)", got, uid, err)
	}
	if len(inv.Hosts) != 1+m.workers {
		t.Errorf("the state has %d hosts, want %d", len(inv.Hosts), 1+m.workers)
	}
}

// interrupted is a store where something happens before the write with that number.
type interrupted struct {
	state.Store
	writes, at int
	by         func() error
}

func (s *interrupted) Write(name string, data []byte, version string) (string, error) {
	s.writes++
	if s.writes == s.at {
		if err := s.by(); err != nil {
			return "", err
		}
	}
	return s.Store.Write(name, data, version)
}

func TestFoundingInABucket(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	server := buckettest.Start(t, "../../../e2e/standin/s3")
	place := bucket.Place{Endpoint: server, Bucket: buckettest.Bucket, Region: "us-east-1"}
	machineOf := func(t *testing.T, workers int) *machine {
		p := place
		p.Prefix = strings.ReplaceAll(t.Name(), "/", "-")
		store, err := bucket.Open(t.Context(), p)
		if err != nil {
			t.Fatal(err)
		}
		m := &machine{Dir: state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev"), workers: workers}
		m.Shared, m.Sealed.Unencrypted = store, true
		return m
	}
	for at, name := range []string{"WhileMachinesAreMade", "BeforeKeys", "BeforeIdentity", "BeforeInventory", "AfterAll"} {
		t.Run("TwoFounders"+name, func(t *testing.T) { twoFounders(t, at, machineOf, state.Sealed{}) })
		t.Run("TwoFoundersOneOfWhomEncrypts"+name, func(t *testing.T) { twoFounders(t, at, machineOf, sealed(t)) })
		if at > 0 {
			t.Run("CutOff"+name, func(t *testing.T) { cutOff(t, at, machineOf) })
		}
	}
}

func sealed(t *testing.T) state.Sealed {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return state.Sealed{Names: []string{key.Recipient().String()}, Recipients: []age.Recipient{key.Recipient()}}
}

// twoFounders: both have planned when there was nothing, and the second one acts in the middle of the first.
func twoFounders(t *testing.T, at int, machineOf func(*testing.T, int) *machine, how state.Sealed) {
	one, two := machineOf(t, 1), machineOf(t, 2)
	two.Sealed, two.Sealed.Unencrypted = how, true
	one.plan(t)
	two.plan(t)
	var twos error
	store := &interrupted{Store: one.Shared, at: at, by: func() error { twos = two.found(); return nil }}
	one.Shared = store
	if at == 0 {
		one.making = func() { twos = two.found() }
	}
	ones := one.found()
	if store.writes < at {
		twos = two.found()
	}
	winner, lost := one, twos
	if twos == nil {
		winner, lost = two, ones
	}
	if _, changed := errors.AsType[*state.ChangedError](lost); !changed || ones != nil && twos != nil {
		t.Fatalf("one: %v\ntwo: %v\nwant that one of them is told that the state was changed", ones, twos)
	}
	next := machineOf(t, winner.workers)
	next.Sealed = winner.Sealed
	if how.Names != nil && winner == two { // it has no private key: its own run needs none
		next = two
	}
	winner.holds(t, next)
}

// cutOff: the founder is killed before a write, and the next run, from elsewhere, resumes with its keys.
func cutOff(t *testing.T, at int, machineOf func(*testing.T, int) *machine) {
	killed, next := machineOf(t, 1), machineOf(t, 2)
	killed.plan(t)
	store := &interrupted{Store: killed.Shared, at: at, by: func() error { return errors.New("power cut") }}
	killed.Shared = store
	if err := killed.found(); (err == nil) != (store.writes < at) {
		t.Fatal(err)
	}
	next.plan(t)
	if err := next.found(); err != nil {
		t.Fatal(err)
	}
	uid := next.prepared.Cluster.Secrets.ClusterUID()
	if same := uid == killed.prepared.Cluster.Secrets.ClusterUID(); same != (at > 1) {
		t.Errorf("the next run uses the keys of the one that was cut off: %v", same)
	}
	next.holds(t, machineOf(t, 2))
}
