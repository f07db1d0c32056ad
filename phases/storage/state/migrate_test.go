package state

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// memoryStore is a Store whose requests can fail.
type memoryStore struct {
	name    string
	objects map[string][]byte
	// fault is called before and after each request. An error after a request simulates a lost response.
	fault   func() error
	corrupt string // an object that is stored with an extra byte
	reads   int    // since the last write
}

func newStore(name string) *memoryStore {
	return &memoryStore{name: name, objects: map[string][]byte{}, fault: func() error { return nil }}
}

func (s *memoryStore) String() string { return "s3://" + s.name + "/" }

func (s *memoryStore) version(name string) string {
	if data, found := s.objects[name]; found {
		return versionOf(data)
	}
	return ""
}

func (s *memoryStore) Read(name string) ([]byte, string, error) {
	s.reads++
	if err := s.fault(); err != nil {
		return nil, "", err
	}
	return s.objects[name], s.version(name), nil
}

func (s *memoryStore) Write(name string, data []byte, version string) (string, error) {
	s.reads = 0
	if err := s.fault(); err != nil {
		return "", err
	}
	if s.version(name) != version {
		return "", &ChangedError{name}
	}
	s.objects[name] = slices.Clone(data)
	if name == s.corrupt {
		s.objects[name] = append(s.objects[name], ' ')
	}
	return s.version(name), s.fault()
}

func (s *memoryStore) Remove(name string) error {
	s.reads = 0
	if err := s.fault(); err != nil {
		return err
	}
	delete(s.objects, name)
	return s.fault()
}

func (s *memoryStore) List(prefix string) ([]string, error) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	return names, s.fault()
}

// in returns the state of d's cluster in a store, or in the directory if the store is nil.
func in(d *Dir, s *memoryStore) *Dir {
	d = d.Local()
	if s != nil {
		d.Shared, d.URL, d.Sealed.Unencrypted = s, s.String(), true
	}
	return d
}

// storeCluster stores a cluster with two runs and an unfinished reboot.
func storeCluster(t *testing.T, d *Dir, keys *pki.Secrets) {
	t.Helper()
	check(t, d.SaveSecrets(keys), d.SaveIdentity(Identity{Name: "dev", ClusterUID: keys.ClusterUID()}), d.SaveMade([]string{"volume data"}),
		d.SaveInventory(inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-1"}}}), d.SaveReboot(Reboot{Request: "r"}))
	for _, run := range []string{"r1", "r2"} {
		j := openJournal(t, d)
		check(t, j.Begin(noon, run, "up"), j.End(noon.Add(time.Minute), run, "up", Done, nil), j.Close())
	}
}

func wantCluster(t *testing.T, d *Dir, keys *pki.Secrets) {
	t.Helper()
	d = d.reopened()
	wantSecrets(t, d, keys)
	id, _, idErr := d.Identity()
	inv, _, invErr := d.Inventory()
	made, madeErr := d.Made()
	reboot, rebootErr := d.Reboot()
	entries := 0
	check(t, idErr, invErr, madeErr, rebootErr, openJournal(t, d).Read(func(Entry) bool { entries++; return true }))
	if id.ClusterUID != keys.ClusterUID() || len(inv.Hosts) != 1 || len(made) != 1 || reboot.Request != "r" || entries != 4 {
		t.Errorf("%v is incomplete: %+v, %+v, %v, %+v, %d journal entries", d, id, inv, made, reboot, entries)
	}
}

// migrate runs a migration as a new process would.
func migrate(t *testing.T, m Migration) error {
	t.Helper()
	m.From, m.To = m.From.reopened(), m.To.reopened()
	unlock, err := m.To.LockLocal(t.Context(), Holder{PID: 1})
	check(t, err)
	defer unlock()
	_, err = m.Run(t.Context())
	return err
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("error %v, want %q", err, text)
	}
}

func TestMigrationResumesAfterAFailureOfAnyRequest(t *testing.T) {
	keys, sealed := newSecrets(t), sealedFor(newAgeKey(t))
	for _, tt := range []struct {
		name          string
		from, to      bool // in a store
		before, after Sealed
	}{
		{"plaintext directory to encrypted bucket", false, true, Sealed{}, sealed},
		{"encrypted directory to bucket", false, true, sealed, sealed},
		{"plaintext directory to plaintext bucket", false, true, Sealed{}, Sealed{}},
		{"bucket to bucket", true, true, sealed, sealed},
		{"bucket to directory", true, false, sealed, sealed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for failAt, interrupted := 1, true; interrupted; failAt++ {
				d, stores := openTemp(t), map[bool]*memoryStore{true: newStore("old")}
				d.Sealed = tt.before
				old, current := stores[tt.from], map[bool]*memoryStore{true: newStore("new")}[tt.to]
				storeCluster(t, in(d, old), keys)
				d.Sealed = tt.after
				m := Migration{From: in(d, old), To: in(d, current)}
				if tt.after.on() && !tt.before.on() {
					trust(t, m.From)
				}
				requests := 0
				for _, s := range slices.DeleteFunc([]*memoryStore{old, current}, func(s *memoryStore) bool { return s == nil }) {
					s.fault = func() error {
						if tt.after.on() && s.reads > 0 && requests < failAt { // The plaintext case covers reads, which change nothing.
							return nil
						}
						if requests++; requests >= failAt {
							return errors.New("connection lost")
						}
						return nil
					}
				}
				interrupted = migrate(t, m) != nil
				requests = -1 << 30
				complete := 0
				for _, place := range []*Dir{m.From, m.To} {
					if has, _ := place.HasKeys(); has {
						wantCluster(t, place, keys)
						complete++
					}
				}
				if complete == 0 {
					t.Fatalf("request %d failed, and no location has the keys", failAt)
				}
				check(t, migrate(t, m))
				wantCluster(t, m.To, keys)
				wantRetired(t, m, old, current)
			}
		})
	}
}

func wantRetired(t *testing.T, m Migration, old, current *memoryStore) {
	t.Helper()
	left, want := slices.Sorted(maps.Keys(tree(t, m.From.path))), []string{".", lockName, movedName}
	if old != nil {
		left, want = slices.Sorted(maps.Keys(old.objects)), []string{movedName}
	}
	left = slices.DeleteFunc(left, func(name string) bool {
		return slices.Contains(want, name) || slices.Contains(want, filepath.Base(name)) || name == m.From.path
	})
	if len(left) > 0 {
		t.Errorf("the source still has %v", left)
	}
	if _, pending, err := m.To.reopened().PreviousLocation(); pending || err != nil {
		t.Errorf("the migration is unfinished; error %v", err)
	}
	if current != nil && m.To.Sealed.on() && current.objects[secretsName] != nil {
		t.Error("the bucket has plaintext keys")
	}
	if _, found, err := m.From.reopened().Secrets(); found || err == nil {
		t.Errorf("a spec that names the source would use it or create a new cluster: found %v, error %v", found, err)
	}
}

func TestMigrationOverwritesNoState(t *testing.T) {
	keys := newSecrets(t)
	const other = "; choose a location that no other cluster uses, such as another spec.state.s3.prefix"
	for name, tt := range map[string]struct {
		fill func(*Dir)
		want string
	}{
		"another cluster":            {func(d *Dir) { storeCluster(t, d, newSecrets(t)) }, other},
		"keys of another cluster":    {func(d *Dir) { check(t, d.SaveSecrets(newSecrets(t))) }, other},
		"part of another cluster":    {func(d *Dir) { check(t, d.SaveMade([]string{"theirs"})) }, other},
		"another cluster's transfer": {func(d *Dir) { check(t, d.writeJSON(migrationName, migrationRecord{ClusterUID: "theirs"})) }, other},
		"a newer state": {
			func(d *Dir) { storeCluster(t, d, keys); check(t, d.SaveMade([]string{"newer"})) },
			"; if the destination is current, delete the other version: clusterctl state migrate SPEC --keep-destination",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := openTemp(t), newStore("new")
			storeCluster(t, d, keys)
			tt.fill(in(openTemp(t), s))
			before := fmt.Sprint(s.objects)
			m := Migration{From: d, To: in(d, s), KeepDestination: tt.want == other}
			wantError(t, migrate(t, m), tt.want)
			wantCluster(t, d, keys)
			if fmt.Sprint(s.objects) != before {
				t.Error("the destination was changed")
			}
		})
	}
}

func TestMigrationKeepsTheDestinationOnRequest(t *testing.T) {
	d, s, keys := openTemp(t), newStore("new"), newSecrets(t)
	storeCluster(t, d, keys)
	storeCluster(t, in(openTemp(t), s), keys)
	check(t, in(d, s).SaveMade([]string{"newer"}))
	m := Migration{From: d, To: in(d, s), KeepDestination: true}
	warnings := hear(m.To)
	check(t, m.To.CheckLocation())
	if len(*warnings) != 1 || !strings.HasSuffix((*warnings)[0], "; compare the two and delete the local copy: clusterctl state migrate SPEC") {
		t.Errorf("warnings %q", *warnings)
	}
	check(t, migrate(t, m))
	wantRetired(t, m, nil, s)
	if made, err := in(d, s).Made(); err != nil || !slices.Equal(made, []string{"newer"}) {
		t.Errorf("the destination has %v, error %v", made, err)
	}
}

func TestMigrationFinishesAfterTheVerifiedCopyWasUsed(t *testing.T) {
	d, s, keys := openTemp(t), newStore("new"), newSecrets(t)
	storeCluster(t, d, keys)
	m := Migration{From: d, To: in(d, s)}
	source, err := d.contents()
	check(t, err, m.transfer(t.Context(), source), in(d, s).SaveMade([]string{"newer"}))
	check(t, migrate(t, m))
	wantRetired(t, m, nil, s)
	if made, _ := in(d, s).Made(); !slices.Equal(made, []string{"newer"}) {
		t.Errorf("the destination has %v", made)
	}
}

func TestMigrationCompletesAManualCopy(t *testing.T) {
	d, s, keys := openTemp(t), newStore("new"), newSecrets(t)
	storeCluster(t, d, keys)
	s.objects[secretsName] = read(t, d.file(secretsName))
	check(t, migrate(t, Migration{From: d, To: in(d, s)}))
	wantCluster(t, in(d, s), keys)
}

func TestMigrationKeepsTheSourceIfTheCopyIsWrong(t *testing.T) {
	d, s, keys := openTemp(t), newStore("new"), newSecrets(t)
	storeCluster(t, d, keys)
	s.corrupt = inventoryName
	m := Migration{From: d, To: in(d, s)}
	wantError(t, migrate(t, m), "differs from the original")
	wantCluster(t, d, keys)
	wantError(t, in(d, s).CheckLocation(), "; move it: clusterctl state migrate SPEC")
	wantError(t, in(openTemp(t), s).CheckLocation(), "state migrate") // from another machine
	s.corrupt = ""
	check(t, migrate(t, m))
	wantCluster(t, in(d, s), keys)
}

func TestMigrationNeedsAKeyThatOpensTheCopy(t *testing.T) {
	d, s, keys := openTemp(t), newStore("new"), newSecrets(t)
	storeCluster(t, d, keys)
	d.Sealed = sealedFor(newAgeKey(t))
	d.Sealed.Identities = sealedFor(newAgeKey(t)).Identities
	trust(t, d)
	wantError(t, migrate(t, Migration{From: d, To: in(d, s)}), "; set CLUSTERCTL_AGE_IDENTITY to the private key of a recipient in spec.state.ageRecipients")
	wantCluster(t, d, keys)
	if len(s.objects) > 0 {
		t.Errorf("the bucket has %d objects", len(s.objects))
	}
}

func TestMigrationDetectsTwoAddressesOfOneBucket(t *testing.T) {
	d, s, keys := openTemp(t), newStore("one"), newSecrets(t)
	storeCluster(t, in(d, s), keys)
	alias := newStore("alias")
	alias.objects = s.objects
	wantError(t, migrate(t, Migration{From: in(d, alias), To: in(d, s)}), "are the same location")
	wantCluster(t, in(d, s), keys)
}

func TestPreviousLocationsPointToTheState(t *testing.T) {
	d, first, second, keys := openTemp(t), newStore("first"), newStore("second"), newSecrets(t)
	storeCluster(t, d, keys)
	check(t, migrate(t, Migration{From: d, To: in(d, first)}))
	wantError(t, d.reopened().CheckLocation(), "still in s3://first/; move it: clusterctl state migrate SPEC; if that state no longer exists, delete "+d.file(movedName))

	other := openTemp(t)
	check(t, migrate(t, Migration{From: in(other, first), To: in(other, second)}))
	wantError(t, in(d, first).CheckLocation(), "to \"s3://second/\"; update spec.state to the new location; if that cluster no longer exists, delete s3://first/moved.json")
	wantError(t, migrate(t, Migration{From: in(d, first), To: d}), "; it was moved again, so name its new location: clusterctl state migrate SPEC --from s3://second/")

	check(t, migrate(t, Migration{From: in(d, second), To: in(d, first)}))
	wantCluster(t, in(d, first), keys)
	check(t, in(d, first).Remove(), in(d, first).CheckLocation(), d.reopened().CheckLocation())
	if len(first.objects) > 0 {
		t.Errorf("down left %v", slices.Collect(maps.Keys(first.objects)))
	}
}

func TestMigrationTakesTheStateOutOfGit(t *testing.T) {
	repo := t.TempDir()
	commit := func() string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", "git init --quiet; git add --all; git -c user.name=x -c user.email=x@example.com commit --quiet --allow-empty --message x; git ls-files")
		cmd.Dir, cmd.Env = repo, append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := cmd.CombinedOutput()
		check(t, err)
		return string(out)
	}
	d, s := Open(filepath.Join(repo, "dev.yaml"), "dev"), newStore("new")
	d.Sealed = sealedFor(newAgeKey(t))
	storeCluster(t, d, newSecrets(t))
	check(t, os.Mkdir(d.file(sshName), 0o700), os.WriteFile(d.file("ssh/known_hosts"), nil, 0o600))
	if files := commit(); !strings.Contains(files, sealedName) {
		t.Fatalf("Git has\n%s", files)
	}
	check(t, migrate(t, Migration{From: d, To: in(d, s)}), openJournal(t, in(d, s)).Begin(noon, "r3", "up"))
	if files, want := commit(), ".clusterctl/.gitattributes\n.clusterctl/.gitignore\n.clusterctl/dev/ssh/known_hosts\n"; files != want {
		t.Errorf("Git has\n%swant\n%s", files, want)
	}
	check(t, migrate(t, Migration{From: in(d, s), To: d}))
	if files := commit(); !strings.Contains(files, sealedName) || strings.Contains(files, movedName) {
		t.Errorf("after the move back, Git has\n%s", files)
	}
}

func TestRecordedActionsDoNotHideAnUnfinishedRun(t *testing.T) {
	for _, s := range []*memoryStore{nil, newStore("states")} {
		d := in(openTemp(t), s)
		check(t, openJournal(t, d).Begin(noon, "r1", "up"), openJournal(t, d).Record(Entry{Time: noon, Run: "r2", Command: "state migrate"}))
		if run := lastRun(t, d); run.ID != "r1" || run.Finished() {
			t.Errorf("%v: the last run is %+v", d, run)
		}
	}
}
