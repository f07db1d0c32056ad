package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"clusterctl/components"
	"clusterctl/phases/access"
	"clusterctl/phases/observe"
	"clusterctl/phases/state"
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
)

var errNoDatabase = errors.New("the member has no database")

// FromMembers saves the member database with the highest revision as a backup and returns its path. It needs no quorum,
// but it must read every member: the one that is missing could have the latest writes. It reports members without data to empty.
func FromMembers(ctx context.Context, e *access.Clients, dir *state.Dir, empty func(member string)) (string, error) {
	keys := e.Cluster.Secrets
	record := Record{Cluster: e.Cluster.Spec.Metadata.Name, ClusterUID: keys.ClusterUID(), Taken: time.Now().UTC(), Encryption: keys.EncryptionNames(), Turns: keys.Turns()}
	var newest *state.Backup
	for _, member := range e.Cluster.Inventory.Members() {
		b, err := dir.NewBackup(record.Taken.Format("etcd-20060102T150405Z-") + spec.ShortHostName(member.Name) + ".db")
		if err != nil {
			return "", err
		}
		defer func() { _ = b.Cleanup() }() // no effect after Commit
		revision, err := readMember(ctx, e, member, b)
		if errors.Is(err, errNoDatabase) {
			empty(member.Name)
			continue
		}
		if err != nil {
			return "", fmt.Errorf("cannot read the etcd database of %s: %w", member.Name, err)
		}
		if revision > record.Revision {
			newest, record.Revision = b, revision
		}
	}
	if newest == nil {
		return "", remedy.Refuse("no etcd member has data")
	}
	return newest.Commit(record)
}

// readMember copies a member's database and returns its revision.
func readMember(ctx context.Context, e *access.Clients, member inventory.Host, to *state.Backup) (int64, error) {
	h, err := e.Hosts.Get(member.Name)
	if err != nil {
		return 0, err
	}
	evidence, err := observe.Whose(ctx, h)
	if err != nil {
		return 0, err
	}
	if evidence.Owner(e.Cluster.Node(member).Claim()) != observe.Ours {
		return 0, remedy.Refuse("the host does not belong to this cluster")
	}
	if err := copyDatabase(ctx, h, to); err != nil {
		return 0, err
	}
	data, err := scan(to.Name())
	return data.revision, err
}

// copyDatabase writes a member's database followed by its SHA-256, which is the format of an etcd snapshot.
func copyDatabase(ctx context.Context, h host.Host, to io.Writer) error {
	sum := sha256.New()
	_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", copyScript, "copy", components.EtcdMemberDir + "/snap/db"}, Stdout: io.MultiWriter(to, sum), Root: true})
	exit, exited := errors.AsType[*host.ExitError](err)
	if exited && exit.Code == codeMissing {
		return errNoDatabase
	}
	if exited && exit.Code == codeChanging {
		return remedy.Refuse("etcd is still writing to the database; %s", remedy.Text("stop etcd.service on every member first, or restore from a snapshot instead"))
	}
	if err == nil {
		_, err = to.Write(sum.Sum(nil))
	}
	return err
}
