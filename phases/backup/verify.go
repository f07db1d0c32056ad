package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/go-version"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/cluster"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/inputs"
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
		return nil, remedy.Refuse("%s is not a valid etcd snapshot: %v; %s", k.Path, err, remedy.Textf(
			"if the file is a copy of a member's database, restore it as follows: clusterctl etcd restore %s --from %s --database", s.Spec.Path, remedy.Word(k.Path)))
	}
	if err != nil {
		return nil, remedy.With(remedy.Refuse("%s is not a valid etcd snapshot: %v", k.Path, err), "list the available backups: clusterctl etcd backups %s", s.Spec.Path)
	}
	return &cluster.Backup{Path: k.Path, SHA256: sha, Size: size, Open: open, Begun: time.Now()}, nil
}

// VerifyToOpen is Verify for a backup that is only read. Its errors never suggest a restore.
func (s Store) VerifyToOpen(k Kept, bare bool) error {
	b, err := s.Verify(k, true)
	if err == nil && b.Bare && !bare {
		return remedy.Refuse("%s is not a valid etcd snapshot: %v; %s", k.Path, etcdapi.ErrBare, remedy.Text("to open a raw database file, add --database"))
	}
	return err
}

// Keys refuses a backup that this cluster's keys do not fit, and returns what has its API servers read it. What was
// written by etcdctl says nothing of its cluster.
func (s Store) Keys(k Kept) (inputs.KeyChange, error) {
	stored, _, err := s.State.Secrets()
	if err != nil {
		return inputs.KeyChange{}, err
	}
	data, unreadable := scan(k.Path)
	note := fmt.Sprintf("cannot check whether the cluster can decrypt the Secrets in %s, because the snapshot has no metadata file", k.Path)
	if r := k.Record; r != nil {
		note = describeAge(r, data.lastWrite(), time.Now())
		err = s.fits(k.Path, r, stored)
	}
	if err != nil {
		return inputs.KeyChange{}, err
	}
	names, err := encryptedWith(k, data, unreadable, stored)
	if err != nil {
		return inputs.KeyChange{}, err
	}
	recall := func(keys *pki.Secrets, _ inputs.Sources) error {
		for _, name := range names {
			if err := keys.Recall(name); err != nil {
				return s.undecryptable(k.Path, err)
			}
		}
		return nil
	}
	if err := recall(stored, inputs.Sources{}); err != nil {
		return inputs.KeyChange{}, err
	}
	return inputs.KeyChange{Apply: recall, Notes: []string{note}}, nil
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

func (s Store) undecryptable(path string, err error) error {
	return remedy.Refuse("Secrets in %s cannot be read: %v; %s", path, err, remedy.Textf(
		"use a copy of the cluster state from the time of the backup, or choose another backup: clusterctl etcd backups %s", s.Spec.Path))
}

func (s Store) sameCluster(path string, r *Record, stored *pki.Secrets) error {
	if r.ClusterUID != stored.ClusterUID() {
		return remedy.Refuse("%s is a backup of a different cluster; the backup is from cluster %s with uid %s; your cluster has uid %s; %s", path, r.Cluster, r.ClusterUID, stored.ClusterUID(),
			remedy.Textf("to restore this backup, use the spec and state of the cluster that it came from; or choose another backup: clusterctl etcd backups %s", s.Spec.Path))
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
		return remedy.Refuse("%s was written by Kubernetes %s; the spec sets %s, which is older and might not be able to read it; %s", path, r.Kubernetes,
			s.Spec.Spec.Kubernetes.Version, remedy.Textf("set spec.kubernetes.version to %s before restoring", r.Kubernetes))
	}
	return nil
}

// encryptedWith returns the names of the keys that Secrets in a backup may be encrypted with. A previous KMS plugin is
// included only if the data uses it, because an API server does not become ready without its plugins.
func encryptedWith(k Kept, data contents, unreadable error, stored *pki.Secrets) ([]string, error) {
	if k.Record != nil && !slices.ContainsFunc(k.Record.Encryption, stored.Served) {
		return k.Record.Encryption, nil
	}
	switch {
	case unreadable != nil:
		return nil, remedy.Refuse("%s is not a readable etcd database: %v", k.Path, unreadable)
	case !data.kubernetes:
		return nil, remedy.Refuse("%s contains no Kubernetes data", k.Path)
	case k.Record == nil:
		return sets.List(data.keys), nil
	}
	return slices.DeleteFunc(slices.Clone(k.Record.Encryption), func(name string) bool { return stored.Served(name) && !data.keys.Has(name) }), nil
}
