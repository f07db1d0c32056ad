// Package backup takes, copies, prunes and verifies etcd snapshots.
package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/components/etcd"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// Record is what stands beside a backup: what it is, and which keys are needed to read it.
type Record struct {
	etcdapi.Snapshot
	Cluster    string            `json:"cluster"`
	ClusterUID string            `json:"clusterUID"`
	Taken      time.Time         `json:"taken"`
	Kubernetes string            `json:"kubernetes"`     // version of the API servers that wrote it, where they ran
	Encryption []string          `json:"encryptionKeys"` // names of the keys that Secrets may be encrypted with
	Keys       []pki.Fingerprint `json:"keys"`           // authorities and service-account keys that were trusted
	Turns      int               `json:"turns"`          // of the state at that time, see pki.Secrets.Turns

	BeforeAdoption bool `json:"beforeAdoption,omitempty"` // kubeadm still managed the cluster
}

// Take keeps a snapshot of etcd in the state directory and returns its path. It takes the first member that can give
// one; the leader is asked last, since it has the most to do. An error together with a path says why the saved snapshot
// would not restore.
func Take(ctx context.Context, e *access.Clients, dir *state.Dir, to event.Sink) (path string, err error) {
	return take(ctx, e, dir, "etcd-", to)
}

// take is Take for a file whose name starts with prefix.
func take(ctx context.Context, e *access.Clients, dir *state.Dir, prefix string, to event.Sink) (path string, err error) {
	began := time.Now()
	to.Emit(event.Event{Time: began, Kind: event.PhaseStart, Phase: "backup", Text: "take and verify an etcd snapshot"})
	defer func() {
		to.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: "backup", Text: path, Took: time.Since(began), Err: err})
	}()
	var errs []error
	for _, name := range sources(ctx, e, to) {
		path, err := backUp(ctx, e, dir, name, prefix, began.UTC(), to)
		if path != "" {
			return path, err
		}
		errs = append(errs, host.At(name, err))
		if ctx.Err() != nil {
			break
		}
	}
	return "", fmt.Errorf("cannot back up etcd: %w", errors.Join(errs...))
}

// Quietest returns the host whose member has least to do.
func Quietest(ctx context.Context, e *access.Clients) (host.Host, error) {
	members := followersFirst(ctx, e)
	if len(members) == 0 {
		return nil, errors.New("no etcd host is reachable")
	}
	return e.Hosts.Get(members[0])
}

// Objects is etcdapi.Objects of the first member that answers; nil where none does.
func Objects(ctx context.Context, e *access.Clients) map[string]sets.Set[string] {
	for _, name := range followersFirst(ctx, e) {
		dial, cred, err := e.EtcdOn(name)
		if err != nil {
			continue
		}
		asked, cancel := timescale.WithTimeout(ctx, access.EtcdPatience)
		all, err := etcdapi.Objects(asked, dial, cred)
		if cancel(); err == nil {
			return all
		}
	}
	return nil
}

// followersFirst returns the members' names.
func followersFirst(ctx context.Context, e *access.Clients) []string {
	list, _ := e.Etcd().List(ctx, access.EtcdPatience)
	return leaderLast(e.EtcdNames(), list)
}

// sources is followersFirst without the members whose data is known to be wrong.
func sources(ctx context.Context, e *access.Clients, to event.Sink) []string {
	list, _ := e.Etcd().List(ctx, access.EtcdPatience)
	d := e.CompareEtcd(ctx, list)
	warn := func(text string) {
		to.Emit(event.About(event.Warning, "backup", remedy.Problemf("%s", text).With(remedy.Do("to find the repair").Run("clusterctl", "doctor", e.Cluster.Spec.Path))))
	}
	if len(d.Suspects) > 0 && len(d.Majority) == 0 {
		warn("the snapshot may have corrupt data, because these etcd members differ and none has a majority: " + strings.Join(d.Suspects, ", "))
	}
	return slices.DeleteFunc(leaderLast(holders(e, list), list), func(name string) bool {
		m, _ := list.Find(name, "")
		wrong := m.Split || m.Corrupt && len(list) > 1 || len(d.Majority) > 0 && slices.Contains(d.Suspects, name)
		if wrong {
			warn("the snapshot is not taken from " + name + ", because its etcd data differs from the majority")
		}
		return wrong
	})
}

// holders returns the members that can have the data. While etcd moves to other hosts, those of the spec have yet to join.
func holders(e *access.Clients, list etcdapi.Members) []string {
	names := e.EtcdNames()
	if e.Cluster.Inventory.ExternalEtcd || list == nil {
		return names
	}
	var out []string
	for _, m := range list {
		if m.Voter && m.Alive && !slices.Contains(names, m.Name) && m.Endpoint != "" {
			out = append(out, m.Endpoint)
		}
	}
	joined := slices.DeleteFunc(names, func(name string) bool { m, _ := list.Find(name, ""); return !m.Voter })
	return append(joined, out...)
}

func leaderLast(members []string, list etcdapi.Members) []string {
	if leader, ok := list.Leader(); ok {
		if i := slices.Index(members, leader.Name); i >= 0 {
			members = append(slices.Delete(members, i, i+1), leader.Name)
		}
	}
	return members
}

// served is the version of the API servers; empty where none answers.
func served(ctx context.Context, e *access.Clients) string {
	ctx, cancel := timescale.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	v, err := e.Kube.Discovery().ServerVersionWithContext(ctx)
	if err != nil {
		return ""
	}
	return v.GitVersion
}

func backUp(ctx context.Context, e *access.Clients, dir *state.Dir, name, prefix string, now time.Time, to event.Sink) (string, error) {
	if _, err := e.EtcdMember(ctx, name); err != nil {
		return "", err
	}
	dial, cred, err := e.EtcdOn(name)
	if err != nil {
		return "", err
	}
	b, err := dir.NewBackup(prefix + now.Format("20060102T150405Z") + ".db")
	if err != nil {
		return "", err
	}
	snap, err := etcdapi.Save(ctx, name, dial, cred, b)
	if err != nil {
		return "", errors.Join(err, b.Cleanup())
	}
	c := e.Cluster
	needed, unusable := sample(c.Spec, b.Name())
	if unusable == nil {
		b.Keys, unusable = keysToPack(ctx, e, dir, needed, func(text string) {
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "backup", Text: text})
		})
	}
	keys := cmp.Or(b.Keys, c.Secrets)
	record := Record{Snapshot: snap, Cluster: c.Spec.Metadata.Name, ClusterUID: c.Secrets.ClusterUID(), Taken: now,
		Kubernetes: served(ctx, e), Keys: sharedFingerprints(keys), Turns: keys.Turns(), BeforeAdoption: c.StartsAdoption()}
	if seen, err := version.NewSemver(record.Kubernetes); err == nil { // Only one API server was asked.
		target, _ := etcdapi.GetVersion(ctx, dial, cred) // The snapshot is worth keeping without it.
		record.Kubernetes = duringUpgrade(seen, target).Original()
	}
	for _, k := range keys.Encryption() {
		record.Encryption = append(record.Encryption, k.Name)
	}
	record.Encryption = append(record.Encryption, slices.DeleteFunc(needed.names(), func(name string) bool { return slices.Contains(record.Encryption, name) })...)
	path, err := b.Commit(record)
	return path, cmp.Or(err, unusable, dir.Sealed.Exposure("a copy of the cluster's keys", nil).Err())
}

// Kept is a backup that a file holds.
type Kept struct {
	Path   string
	Host   string  // that has it; empty on this machine and in the bucket
	Size   int64   // bytes
	Record *Record // nil: nothing stands beside it, as with one that etcdctl wrote

	Unreadable error // why Record is nil although the backup has one

	withState bool // a copy in the bucket that includes the packed state
}

// List returns those of the state directory, the newest first by their names.
func List(dir *state.Dir) ([]Kept, error) {
	files, err := dir.Backups()
	var out []Kept
	for _, path := range files {
		k, err := Read(path)
		if err != nil && k.Unreadable == nil {
			return nil, err
		}
		out = append(out, k)
	}
	return out, err
}

// Read returns what is known of a backup, without reading its data.
func Read(path string) (Kept, error) {
	info, err := os.Stat(path)
	if err != nil {
		return Kept{}, fmt.Errorf("backup: %w", err)
	}
	out := Kept{Path: path, Size: info.Size()}
	about, err := spec.ReadText(path + ".json")
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err == nil {
		err = json.Unmarshal(about, &out.Record)
	}
	if err != nil {
		out.Record, out.Unreadable = nil, fmt.Errorf("cannot read the metadata of backup %s: %w", path, err)
	}
	return out, out.Unreadable
}

// ErrNoBackup says that a host has kept none so far.
var ErrNoBackup = errors.New("there is no backup on this host yet")

// fetchedName returns the name of the local copy of a host's backup.
func fetchedName(backup, host string) string {
	return strings.TrimSuffix(backup, ".db") + "-" + spec.ShortHostName(host) + ".db"
}

// Fetch keeps a backup of a host's own in the state directory, and returns its path. latest is the newest, or ErrNoBackup.
func Fetch(ctx context.Context, e *access.Clients, dir *state.Dir, h host.Host, name string) (string, error) {
	all, err := snapshotsOn(ctx, h)
	if err != nil {
		return "", err
	}
	if name == Latest {
		if len(all) == 0 {
			return "", ErrNoBackup
		}
		name = all[len(all)-1].Name
	}
	i := slices.IndexFunc(all, func(b hostSnapshot) bool { return b.Name == name })
	if i < 0 {
		return "", fmt.Errorf("%s has no backup %q", h.Name(), name)
	}
	b, err := dir.NewBackup(fetchedName(name, h.Name()))
	if err != nil {
		return "", err
	}
	if _, err := h.Run(ctx, host.Cmd{Args: []string{"cat", etcd.BackupDir + "/" + name}, Stdout: b, Root: true}); err != nil {
		return "", errors.Join(err, b.Cleanup())
	}
	s := e.Cluster.Secrets
	return b.Commit(Record{Snapshot: etcdapi.Snapshot{Revision: all[i].Revision, ClusterID: all[i].History, Member: h.Name()},
		Cluster: e.Cluster.Spec.Metadata.Name, ClusterUID: s.ClusterUID(), Taken: all[i].Taken, Encryption: s.EncryptionNames(), Turns: s.Turns()})
}
