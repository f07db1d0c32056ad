package backup

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"clusterctl/components/offsite/retention"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// memoryBucket counts the records that are read.
type memoryBucket struct {
	Copies
	objects map[string][]byte
	fail    map[string]error
	reads   atomic.Int64
}

func (*memoryBucket) String() string { return "s3://backups/" }

func (b *memoryBucket) List(prefix string) ([]string, error) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.objects)), func(name string) bool { return !strings.HasPrefix(name, prefix) }), nil
}

func (b *memoryBucket) Read(name string) ([]byte, string, error) {
	b.reads.Add(1)
	return b.objects[name], "1", b.fail[name]
}

func (b *memoryBucket) Size(name string) (int64, error) { return int64(len(b.objects[name])), nil }

func (b *memoryBucket) Download(name, path string) error {
	return os.WriteFile(path, b.objects[name], 0o600)
}

func (b *memoryBucket) Remove(name string) error { delete(b.objects, name); return nil }

// site is a cluster's state and its backup bucket. The cluster's etcd has the ID "a".
type site struct {
	Store
	bucket   *memoryBucket
	keys     *pki.Secrets
	now      time.Time
	warnings []string
}

func newSite(t *testing.T) *site {
	s := &site{bucket: &memoryBucket{objects: map[string][]byte{}, fail: map[string]error{}}, now: time.Now().UTC().Truncate(time.Second)}
	s.Store = Store{Spec: &spec.Cluster{Path: "dev.yaml"}, Copies: s.bucket}
	s.Spec.Metadata.Name = "dev"
	s.loseState(t)
	var err error
	s.keys, err = pki.New(pki.Options{Cluster: "dev"}, s.now, rand.Reader)
	must(t, err)
	must(t, s.State.SaveSecrets(s.keys))
	must(t, s.State.SaveIdentity(state.Identity{EtcdClusterID: "a"}))
	return s
}

func (s *site) loseState(t *testing.T) {
	s.State = state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	s.State.Events = event.Func(func(e event.Event) { s.warnings = append(s.warnings, e.Message()) })
}

func (s *site) record(age time.Duration, history string, revision int64) Record {
	return Record{Snapshot: etcdapi.Snapshot{ClusterID: history, Revision: revision}, Cluster: "dev", ClusterUID: s.keys.ClusterUID(), Taken: s.now.Add(-age)}
}

// The ways in which a backup is named.
func uploadName(r Record) string {
	return retention.UploadName(Kept{Record: &r}.ranking(), "cp-1", r.ClusterUID)
}
func copiedName(r Record) string { return r.Taken.Format(retention.TimeLayout) + ".db" }

func (s *site) put(t *testing.T, named func(Record) string, r Record) string {
	text, err := json.Marshal(r)
	must(t, err)
	s.bucket.objects[named(r)], s.bucket.objects[named(r)+about] = []byte("data"), text
	return named(r)
}

func (s *site) expectLatest(t *testing.T, from, want string) {
	t.Helper()
	if path, err := s.Locate(from); err != nil || filepath.Base(path) != want {
		t.Errorf("%s is %s, error %v; want %s", from, filepath.Base(path), err, want)
	}
}

func (s *site) expectWarning(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(s.warnings, "\n"); !strings.Contains(got, want) {
		t.Errorf("warnings %q, want %q", got, want)
	}
	s.warnings = nil
}

func TestLatestIsTheHighestRevision(t *testing.T) {
	for _, named := range []func(Record) string{uploadName, copiedName} {
		s := newSite(t)
		s.put(t, named, s.record(3*time.Hour, "b", 9000)) // before a restore
		good, stale := s.put(t, named, s.record(time.Hour, "a", 852)), s.put(t, named, s.record(time.Minute, "a", 846))
		for range 2 {
			if all, err := s.All(); err != nil || len(all) != 3 || all[0].Path != "s3://backups/"+good {
				t.Errorf("the list is %+v, error %v", all, err)
			}
			s.expectLatest(t, "s3://latest", good)
			s.expectWarning(t, stale+": it was taken later than the chosen backup, but has older data (revision 846 instead of 852)")
			_, err := s.Locate("s3://backups/" + stale)
			must(t, err)
			s.expectLatest(t, Latest, good)
			s.loseState(t)
		}
	}
}

func TestLatestReadsFewRecords(t *testing.T) {
	for name, c := range map[string]struct {
		named    func(Record) string
		revision int64
		reads    int64
	}{"uploads": {uploadName, 9000, 1}, "uploads without a revision": {uploadName, 0, 1}, "copies": {copiedName, 9000, lookBack}} {
		s, newest := newSite(t), ""
		for i := int64(2160); i > 0; i-- {
			newest = s.put(t, c.named, s.record(time.Duration(i)*20*time.Minute, "a", max(c.revision-i, 0)))
		}
		other := s.record(0, "f", c.revision*2)
		other.Cluster, other.ClusterUID = "other", "ffffffff-0000"
		s.put(t, uploadName, other)
		for _, reads := range []int64{c.reads, c.reads + 1} { // without the state, only its record tells that a backup is foreign
			s.expectLatest(t, "s3://latest", newest)
			if got := s.bucket.reads.Swap(0); got != reads {
				t.Errorf("%s: %d reads, want %d", name, got, reads)
			}
			s.loseState(t)
		}
	}
}

func TestUnreadableRecordsAreSkippedAndNeverPruned(t *testing.T) {
	for _, named := range []func(Record) string{uploadName, copiedName} {
		s := newSite(t)
		s.Spec.Spec.Etcd.BackupRetention = spec.BackupRetention{All: "0h", Hourly: "0h", Daily: "0h", Weekly: "0h"}
		s.put(t, named, s.record(4*time.Hour, "a", 1))
		good := s.put(t, named, s.record(3*time.Hour, "a", 2))
		archived, damaged := s.put(t, named, s.record(2*time.Hour, "a", 3)), s.put(t, named, s.record(time.Hour, "a", 4))
		s.bucket.fail[archived+about], s.bucket.objects[damaged+about] = errors.New("InvalidObjectState"), []byte("{")
		s.expectLatest(t, "s3://latest", good)
		s.expectWarning(t, "2 backups have unreadable metadata; for example, cannot read the metadata of backup s3://backups/"+damaged)
		must(t, s.Prune(0))
		if all, err := s.All(); err != nil || len(all) != 1+3 {
			t.Errorf("after pruning: %+v, error %v", all, err)
		}

		_, err := s.Locate("s3://backups/" + damaged)
		must(t, err)
		s.warnings = nil
		s.expectLatest(t, Latest, good)
		s.expectWarning(t, "cannot read the metadata of backup "+filepath.Join(s.State.Path(), "backups", damaged))

		s.bucket.fail[archived+about] = &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
		if path, err := s.Locate("s3://latest"); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after a network fault: chose %s, error %v", path, err)
		}
	}
}

func TestDownloadKeepsALocalBackupOfTheSameName(t *testing.T) {
	s := newSite(t)
	name := s.put(t, copiedName, s.record(time.Hour, "a", 1))
	local, err := s.Locate("s3://backups/" + name)
	must(t, err)
	if again, err := s.Locate("s3://backups/" + name); err != nil || again != local {
		t.Errorf("an equal download is at %s, want %s: %v", again, local, err)
	}
	want := checksumOf(local)
	s.bucket.objects[name] = []byte("forged")
	if forged, err := s.Locate("s3://backups/" + name); err != nil || forged == local || checksumOf(local) != want || checksumOf(forged) == want {
		t.Errorf("a different download is at %s, and the local backup is at %s: %v", forged, local, err)
	}
}

func TestPruneAppliesTheSpecAndKeepsTheNewestKeys(t *testing.T) {
	const day = 24 * time.Hour
	s := newSite(t)
	s.Spec.Spec.Etcd.BackupRetention.Daily = "90d"
	var want []string
	for i, age := range []time.Duration{120 * day, 110 * day, 100 * day, 89 * day, 60 * day, 40 * day, day, 0} {
		r := s.record(age, "a", int64(i+1))
		if i == 0 {
			r.Turns = 3 // the later state came from an outdated checkout
		}
		name := s.put(t, copiedName, r)
		if i < 2 {
			s.bucket.objects[name+state.PackedSuffix] = nil
		}
		if i != 1 {
			want = slices.Insert(want, 0, "s3://backups/"+name)
		}
	}
	must(t, s.Prune(0))
	all, err := s.All()
	if err != nil || !slices.EqualFunc(all, want, func(k Kept, path string) bool { return k.Path == path }) {
		t.Errorf("kept %+v, error %v; want %q", all, err, want)
	}
}
