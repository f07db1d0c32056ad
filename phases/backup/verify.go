package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/hashicorp/go-version"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// Verify reads the whole file once: what a host gets is what was seen to be whole.
func (s Store) Verify(k Kept, bare bool) (*cluster.Backup, error) {
	open := func() (io.ReadCloser, error) { return os.Open(k.Path) }
	f, err := open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, sha, err := etcdapi.Verify(f)
	if errors.Is(err, etcdapi.ErrBare) {
		if bare {
			return &cluster.Backup{Path: k.Path, SHA256: sha, Size: size, Open: open, Begun: time.Now(), Bare: true}, nil
		}
		return nil, remedy.With(remedy.Refuse("%s is not a valid etcd snapshot: %v", k.Path, err), remedy.Do("if the file is a copy of a member's database, restore it as follows").Run("clusterctl", "etcd", "restore", s.Spec.Path, "--from", k.Path, "--database"))
	}
	if err != nil {
		return nil, remedy.With(remedy.Refuse("%s is not a valid etcd snapshot: %v", k.Path, err), remedy.Do("list the available backups").Run("clusterctl", "etcd", "backups", s.Spec.Path))
	}
	return &cluster.Backup{Path: k.Path, SHA256: sha, Size: size, Open: open, Begun: time.Now()}, nil
}

// VerifyToOpen is Verify for a backup that is only read. Its errors never suggest a restore.
func (s Store) VerifyToOpen(k Kept, bare bool) error {
	b, err := s.Verify(k, true)
	if err == nil && b.Bare && !bare {
		return remedy.With(remedy.Refuse("%s is not a valid etcd snapshot: %v", k.Path, etcdapi.ErrBare), remedy.Do("to open a raw database file, add --database"))
	}
	return err
}

// Keys refuses a backup of another cluster, and one whose data no available key decrypts. It returns the change that lets the
// API servers read the data. The first note is the age of the data.
func (s Store) Keys(k Kept) (inputs.KeyChange, error) {
	stored, _, err := s.State.Secrets()
	if err != nil {
		return inputs.KeyChange{}, err
	}
	age := fmt.Sprintf("%s has no metadata file, so its cluster and its age are unknown", k.Path)
	if r := k.Record; r != nil {
		if err := s.fits(k.Path, r, stored); err != nil {
			return inputs.KeyChange{}, err
		}
		data, _ := scan(k.Path) // sample reports a damaged file.
		age = describeAge(r, data.lastWrite(), time.Now())
	}
	needed, err := sample(s.Spec, k.Path)
	if err != nil {
		return inputs.KeyChange{}, err
	}
	keys, notes, err := s.findKeys(k, needed, stored)
	if err != nil {
		return inputs.KeyChange{}, err
	}
	return inputs.KeyChange{Notes: append([]string{age}, notes...), Apply: func(state *pki.Secrets, _ inputs.Sources) (err error) {
		state.KeepEncryptionKeys(keys...)
		for _, key := range keys { // Only these: an API server does not become ready without each KMS plugin that it is given.
			err = errors.Join(err, state.Recall(key.Name))
		}
		return err
	}}, nil
}

// staleAfter is well above the interval at which Leases are renewed, plus a tolerable clock skew.
const staleAfter = 2 * time.Minute

// describeAge says which changes a restore discards. The data is older than the backup if the member was cut off from its
// peers, or if the control plane was down.
func describeAge(r *Record, lastWrite, now time.Time) string {
	at := func(t time.Time) string {
		return fmt.Sprintf("%s, %s ago", t.Format("2006-01-02 15:04:05 MST"), now.Sub(t).Round(time.Second))
	}
	if !lastWrite.IsZero() && r.Taken.Sub(lastWrite) > staleAfter {
		return fmt.Sprintf("the backup of cluster %s has the data of %s: all later changes will be lost; the backup was taken %s later, but its etcd member had no newer data",
			r.Cluster, at(lastWrite), r.Taken.Sub(lastWrite).Round(time.Second))
	}
	return fmt.Sprintf("the backup of cluster %s was taken at %s: all later changes will be lost", r.Cluster, at(r.Taken))
}

func (s Store) sameCluster(path string, r *Record, stored *pki.Secrets) error {
	if r.ClusterUID != stored.ClusterUID() {
		return remedy.With(remedy.Refuse("%s is a backup of a different cluster; the backup is from cluster %s with uid %s; your cluster has uid %s", path, r.Cluster, r.ClusterUID, stored.ClusterUID()),
			remedy.Do("to restore this backup, use the spec and state of the cluster that it came from").
				Then("or choose another backup").Run("clusterctl", "etcd", "backups", s.Spec.Path))
	}
	return nil
}

// fits refuses a backup of another cluster, and one of a newer Kubernetes.
func (s Store) fits(path string, r *Record, stored *pki.Secrets) error {
	if err := s.sameCluster(path, r, stored); err != nil {
		return err
	}
	wrote, unknown := version.NewSemver(r.Kubernetes)
	if reads, err := version.NewSemver(s.Spec.Spec.Kubernetes.Version); err == nil && unknown == nil && wrote.GreaterThan(reads) {
		return remedy.With(remedy.Refuse("%s was written by Kubernetes %s; the spec sets %s, which is older and might not be able to read it", path, r.Kubernetes,
			s.Spec.Spec.Kubernetes.Version), remedy.Do("set spec.kubernetes.version to %s before restoring", r.Kubernetes))
	}
	return nil
}
