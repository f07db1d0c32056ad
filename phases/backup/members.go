package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"clusterctl/components"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Members names the most recent data that any etcd member has on disk.
const Members = "members"

// copyScript prints the file $1. It exits with codeChanging if the file was written meanwhile, and with codeMissing if there is none.
const (
	copyScript   = `[ -e "$1" ] || exit 4; before=$(sha256sum <"$1") && cat "$1" || exit 1; [ "$(sha256sum <"$1")" = "$before" ] || exit 3`
	codeChanging = 3
	codeMissing  = 4
	codeDamaged  = 5

	databasePath = components.EtcdMemberDir + "/snap/db"
)

var (
	errNoDatabase      = errors.New("has no etcd data")
	errDamagedDatabase = errors.New("has a damaged etcd database")
	errOtherHistory    = errors.New("has the data of an etcd cluster that the state does not record")
	errOtherCluster    = remedy.Refuse("the host does not belong to this cluster")
	errOutvoted        = errors.New("has etcd data that differs from the majority")
)

// FromMembers saves the member database with the highest revision as a backup and returns its path. It needs no quorum,
// but it must read every member of the spec whose machine is not in deleted: the one that is missing could have the latest
// writes. It reports to skip each member whose data is missing, is damaged, has another lineage or differs from the majority.
func FromMembers(ctx context.Context, e *access.Clients, dir *state.Dir, deleted []string, skip func(member string, why error)) (string, error) {
	record := newRecord(e)
	var copies []memberCopy
	var members []inventory.Host
	var files []*state.Backup
	for _, member := range dataHosts(e.Cluster) {
		if slices.Contains(deleted, member.Name) {
			skip(member.Name, errNoDatabase)
			continue
		}
		b, err := dir.NewBackup(record.Taken.Format("etcd-20060102T150405Z-") + spec.ShortHostName(member.Name) + ".db")
		if err != nil {
			return "", err
		}
		defer func() { _ = b.Cleanup() }() // no effect after Commit
		members, files = append(members, member), append(files, b)
	}
	reads, failures := make([]memberCopy, len(members)), make([]error, len(members))
	var all sync.WaitGroup
	for i, member := range members { // Each lost host costs a timeout.
		all.Go(func() { reads[i], failures[i] = readMember(ctx, e, member, files[i]) })
	}
	all.Wait()
	for i, member := range members {
		read, err := reads[i], failures[i]
		switch _, stays := e.Cluster.Inventory.Get(member.Name); {
		case err == nil:
			copies = append(copies, read)
		case errors.Is(err, errNoDatabase), errors.Is(err, errDamagedDatabase), errors.Is(err, errOtherHistory):
			skip(member.Name, err)
		case !stays && ctx.Err() == nil:
			skip(member.Name, fmt.Errorf("has left the spec and cannot be read (%w)", err))
		case host.IsTransport(err):
			return "", remedy.With(fmt.Errorf("cannot read the etcd database of %s: %w", member.Name, err), remedy.Do("start the host").Then("if it is permanently lost, remove it from the spec or delete its machine"))
		default:
			return "", fmt.Errorf("cannot read the etcd database of %s: %w", member.Name, err)
		}
	}
	var newest *state.Backup
	for _, c := range copies {
		if c.outvoted(copies) {
			skip(c.member, errOutvoted)
		} else if c.revision > record.Revision {
			newest, record.Revision, record.ClusterID = c.file, c.revision, c.history
		}
	}
	if newest == nil {
		return "", remedy.Refuse("no etcd member has data")
	}
	return newest.Commit(record)
}

// memberCopy is a local copy of a member's database.
type memberCopy struct {
	member string
	file   *state.Backup
	contents
	history string // the etcd cluster ID
}

// outvoted reports whether most of the copies store another value for one of this copy's revisions.
func (c memberCopy) outvoted(all []memberCopy) bool {
	for revision, own := range c.checksums {
		against := 0
		for _, other := range all {
			if sum, stored := other.checksums[revision]; stored && sum != own {
				against++
			}
		}
		if 2*against > len(all) {
			return true
		}
	}
	return false
}

// identifyMember returns a host of this cluster, and the etcd cluster ID of its data. Data without a log has no ID, and
// counts as current.
func identifyMember(ctx context.Context, e *access.Clients, member inventory.Host) (h host.Host, history string, err error) {
	if h, err = e.Hosts.Get(member.Name); err != nil {
		return nil, "", err
	}
	evidence, err := observe.Whose(ctx, h)
	if err != nil {
		return nil, "", err
	}
	switch evidence.Owner(e.Cluster.Node(member).Claim()) {
	case observe.Ours:
		return h, cmp.Or(evidence.EtcdClusterID, e.Cluster.Identity.EtcdClusterID), nil
	case observe.Nobody: // a new machine
		return nil, "", errNoDatabase
	}
	return nil, "", errOtherCluster
}

// readMember copies a member's database and returns its contents.
func readMember(ctx context.Context, e *access.Clients, member inventory.Host, to *state.Backup) (memberCopy, error) {
	h, history, err := identifyMember(ctx, e, member)
	if err != nil {
		return memberCopy{}, err
	}
	if !e.Cluster.RecordsEtcd(history) {
		return memberCopy{}, errOtherHistory
	}
	if err := copyDatabase(ctx, h, to); err != nil {
		return memberCopy{}, err
	}
	data, err := scan(to.Name())
	if err != nil {
		return memberCopy{}, fmt.Errorf("%w (%w)", errDamagedDatabase, err)
	}
	return memberCopy{member.Name, to, data, history}, nil
}

// copyDatabase writes a member's database followed by its SHA-256, which is the format of an etcd snapshot.
func copyDatabase(ctx context.Context, h host.Host, to io.Writer) error {
	sum := sha256.New()
	_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", copyScript, "copy", databasePath}, Stdout: io.MultiWriter(to, sum), Root: true})
	exit, exited := errors.AsType[*host.ExitError](err)
	if exited && exit.Code == codeMissing {
		return errNoDatabase
	}
	if exited && exit.Code == codeChanging {
		return remedy.With(remedy.Refuse("etcd is still writing to the database"), remedy.Do("use a snapshot instead").Then("only to restore from the members, stop etcd.service on all of them first"))
	}
	if err == nil {
		_, err = to.Write(sum.Sum(nil))
	}
	return err
}

// StopAndSave stops the etcd member of a superseded host, and saves its database under its own etcd cluster ID. The path is
// empty if the host has no database.
func StopAndSave(ctx context.Context, e *access.Clients, dir *state.Dir, member inventory.Host) (string, error) {
	h, history, err := identifyMember(ctx, e, member)
	if err != nil {
		return "", err
	}
	if _, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", "systemctl stop etcd.service || ! systemctl is-active etcd.service", "stop-etcd"}, Root: true}); err != nil {
		return "", err
	}
	record := newRecord(e)
	b, err := dir.NewBackup(record.Taken.Format("etcd-20060102T150405Z-superseded-") + spec.ShortHostName(member.Name) + ".db")
	if err != nil {
		return "", err
	}
	defer func() { _ = b.Cleanup() }() // no effect after Commit
	if err := copyDatabase(ctx, h, b); errors.Is(err, errNoDatabase) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	data, _ := scan(b.Name()) // A damaged database is saved too.
	record.ClusterID, record.Revision = history, data.revision
	return b.Commit(record)
}

func newRecord(e *access.Clients) Record {
	keys := e.Cluster.Secrets
	return Record{Cluster: e.Cluster.Spec.Metadata.Name, ClusterUID: keys.ClusterUID(), Taken: time.Now().UTC(), Encryption: keys.EncryptionNames(), Turns: keys.Turns()}
}
