package state

import (
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components/release"
	"clusterctl/provision/file"
	"clusterctl/provision/inventory"
)

// Identity is what makes this cluster this one. It is written before the first etcd member
// starts: a run that finds it joins, and never founds a second cluster.
type Identity struct {
	ClusterUID    string   `json:"clusterUID"`
	Name          string   `json:"name"`
	SpecPath      string   `json:"specPath"`
	EtcdToken     string   `json:"etcdToken"`
	EtcdMembers   []Member `json:"etcdMembers"`          // those that the cluster was founded with
	EtcdClusterID string   `json:"etcdClusterID"`        // hex, as etcd prints it; see EtcdClusterID
	EtcdPrefix    string   `json:"etcdPrefix,omitempty"` // of its keys in an external etcd, where it has begun to keep any
	EtcdRan       bool     `json:"etcdRan,omitempty"`    // it had a quorum once; earlier versions did not write it down
	Restore       *Restore `json:"restore,omitempty"`

	Format  release.Format `json:"format,omitzero"`
	Bundles []BundleRecord `json:"bundles,omitempty"`
	// RestoredAt is when the last restore started. It is cleared when up has deleted the Nodes that the backup brought back.
	RestoredAt time.Time `json:"restoredAt,omitzero"`

	// Schedulable is whether the control-plane nodes accept workloads. It is nil in the state of an earlier release.
	Schedulable *bool `json:"schedulable,omitempty"`

	// CloudWithBackend is the provider of the machines, such as aws, if its Pulumi state is not in the state directory.
	CloudWithBackend string `json:"cloudWithBackend,omitempty"`

	Adoption *Adoption `json:"adoption,omitempty"` // nil unless an adoption is open

	AdoptionFinalized bool `json:"adoptionFinalized,omitempty"` // the cluster came from kubeadm and cannot return to it

	// Uncleaned lists the removed hosts that were unreachable. An empty list is stored, because the admission policy for
	// these hosts stays once it exists: a run updates objects before it starts nodes, but deletes them only at its end.
	Uncleaned []inventory.Host `json:"uncleanedHosts,omitzero"`
	// Leaked lists the credentials whose revocation is due or has started, and has not finished, as --leaked names them.
	Leaked []string `json:"leaked,omitempty"`
	// LeakedKeys has, for each revocation that has started, the IDs of the keys that it must drop. See pki.Secrets.KeyIDs.
	LeakedKeys map[string][]string `json:"leakedKeys,omitempty"`
	// Departed lists the removed recipients who still know the cluster's keys.
	Departed []Departure `json:"departed,omitempty"`
	// RevokedTurns is pki.Secrets.Turns after the last revocation of the state. Backups with fewer have the revoked keys.
	RevokedTurns int `json:"revokedTurns,omitempty"`
	// LoginKey vouches for the SSH key files, which are not signed.
	LoginKey LoginKey `json:"loginKey,omitzero"`
	// UsedPlans lists the IDs of the latest saved plans that were applied completely, the oldest first.
	UsedPlans []string `json:"usedPlans,omitempty"`

	Verified Verified `json:"verified,omitzero"`
}

// LoginKey has the public halves of the generated SSH login keys, as sshkey.Public returns them.
type LoginKey struct {
	Current string   `json:"current,omitempty"`
	Revoked []string `json:"revoked,omitempty"` // until all hosts have refused them
}

// Restore is a backup whose data was to take the place of etcd's, until it has on every control plane. The identity is
// that of the new etcd cluster.
type Restore struct {
	ID     string `json:"id"`             // of this try, in the names of directories
	SHA256 string `json:"sha256"`         // of the backup
	From   string `json:"from,omitempty"` // its file on the machine where it was begun
	// Revision is where etcd continues, above all that it ever handed out, also behind an earlier restore: the time of this
	// try in microseconds, since no cluster writes that often.
	Revision int64    `json:"revision,omitempty"`
	Former   []string `json:"former"` // ids of the etcd clusters whose data it replaces, in hex, the one before the first try last
	// Token and Members are the identity's before the first try; earlier versions did not write them down.
	Token   string   `json:"token,omitempty"`
	Members []Member `json:"members,omitempty"`
}

// Member is a founding member of the etcd cluster.
type Member struct {
	Name    string `json:"name"`
	PeerURL string `json:"peerURL"` // https://192.0.2.1:2380
}

// Identity reads the cluster's identity; false when it has none yet.
func (d *Dir) Identity() (Identity, bool, error) {
	var id Identity
	ok, err := d.readJSON(identityName, &id)
	if !ok {
		return Identity{}, false, err
	}
	if !d.hasSignedIdentity() {
		id.Verified = Verified{}
	}
	d.hostKeys.Store(new(id.Verified.HostKeys))
	id, err = d.withLeak(id)
	return id, err == nil, err
}

// SaveIdentity stores the identity; it returns when it is safe on disk.
func (d *Dir) SaveIdentity(id Identity) error { return d.writeJSON(identityName, id) }

// SaveLoginKey updates that part of the identity.
func (d *Dir) SaveLoginKey(key LoginKey) error {
	id, found, err := d.Identity()
	if err != nil || !found {
		return err
	}
	id.LoginKey = key
	return d.SaveIdentity(id)
}

// EtcdClusterID is the id that etcd will give to a cluster that is founded with these members,
// in hex without leading zeros, as etcd prints it. Adding and removing members later does not
// change it. Two members never share a peer URL.
//
// Rule: etcd 3.6 and 3.7, server/etcdserver/api/membership, RaftCluster.genID: the first 8 bytes
// of the SHA-1 over all member ids in ascending order, 8 bytes big endian each. Not security:
// the id only tells clusters apart.
func EtcdClusterID(token string, members []Member) string {
	ids := make([]uint64, 0, len(members))
	for _, m := range members {
		ids = append(ids, memberID(token, m.PeerURL))
	}
	slices.Sort(ids)
	var b []byte
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, id)
	}
	return hexID(firstEight(b))
}

// memberID: computeMemberID of the same package: the first 8 bytes of the SHA-1 over the sorted
// peer URLs, joined without a separator, and the token.
func memberID(token string, peerURLs ...string) uint64 {
	sorted := slices.Sorted(slices.Values(peerURLs))
	return firstEight([]byte(strings.Join(sorted, "") + token))
}

func firstEight(b []byte) uint64 {
	sum := sha1.Sum(b)
	return binary.BigEndian.Uint64(sum[:8])
}

func hexID(id uint64) string { return strconv.FormatUint(id, 16) }

// Inventory reads the machines as the provider gave them last; false when there is no such list.
func (d *Dir) Inventory() (inventory.Inventory, bool, error) {
	var inv inventory.Inventory
	ok, err := d.readJSON(inventoryName, &inv)
	if !ok {
		return inventory.Inventory{}, false, err
	}
	return inv, true, nil
}

// SaveInventory stores the machines.
func (d *Dir) SaveInventory(inv inventory.Inventory) error { return d.writeJSON(inventoryName, inv) }

// Made reads what Kubernetes had made in the cloud when the last up ended, each on a line for people:
// load balancers of Services, and volumes. Nothing decides by it: it is for a cluster that does not answer.
func (d *Dir) Made() ([]string, error) {
	var made []string
	_, err := d.readJSON(madeName, &made)
	return made, err
}

// SaveMade stores what Kubernetes has made.
func (d *Dir) SaveMade(made []string) error {
	if before, err := d.Made(); err == nil && slices.Equal(before, made) {
		return nil
	}
	return d.writeJSON(madeName, made)
}

// removeLeftovers deletes what runs that were killed had begun to write: keys may be in it. Only
// the holder of the lock may.
func (d *Dir) removeLeftovers() error {
	entries, err := os.ReadDir(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	for _, e := range entries {
		if e.Type().IsRegular() && file.IsPending(e.Name()) {
			if err := os.Remove(d.file(e.Name())); err != nil {
				return fmt.Errorf("cannot remove a temporary file left by an interrupted run: %w", err)
			}
		}
	}
	return nil
}

const kubeconfigSuffix = ".kubeconfig"

// WriteKubeconfig stores a kubeconfig as <name>.kubeconfig and gives its path.
func (d *Dir) WriteKubeconfig(name string, data []byte) (path string, err error) {
	if !plainElement(name) {
		return "", fmt.Errorf("internal error: %q is not a valid name for a kubeconfig file", name)
	}
	file := name + kubeconfigSuffix
	if err := d.write(file, data); err != nil {
		return "", err
	}
	return d.file(file), nil
}

// Kubeconfig returns a file of WriteKubeconfig, or nil if this machine has none.
func (d *Dir) Kubeconfig(name string) []byte {
	data, _ := os.ReadFile(d.file(name + kubeconfigSuffix))
	return data
}
