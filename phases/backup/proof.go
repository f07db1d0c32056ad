package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// Proof is what a throw-away etcd held that began with a backup.
type Proof struct {
	Host          string
	Revision      int64
	Keys, Secrets int
	Took          time.Duration
	File          string          // the snapshot on the host
	Notes         remedy.Problems // where its keys come from, and what could not be checked
}

// receive has $2 bytes from standard input proven by the script $1, and leaves no file behind. It takes none where the
// member beside it may need the space.
const receive = `find /var/tmp -maxdepth 1 -name 'etcd-backup.*' -mmin +1440 -exec rm -f {} +
[ "$(df -kP /var/tmp | awk 'NR == 2 { print $4 }')" -gt $(($2 / 256)) ] || { echo "not enough free space in /var/tmp" >&2; exit 1; }
f=$(mktemp /var/tmp/etcd-backup.XXXXXX) && trap 'rm -f "$f"' EXIT && trap 'exit 1' HUP INT PIPE TERM && cat >"$f" && sh -c "$1" etcd-drill "$f"`

// Prove restores a backup on a control plane beside its member, reads it, and leaves nothing behind: content of size bytes,
// or what the host has at path, where a directory stands for the newest in it.
func Prove(ctx context.Context, h host.Host, path string, content io.Reader, size int64) (Proof, error) {
	args := []string{"sh", "-c", etcd.Drill, "etcd-drill", path}
	if content != nil {
		args = []string{"sh", "-c", receive, "etcd-drill", etcd.Drill, strconv.FormatInt(size, 10)}
	}
	out, err := h.Run(ctx, host.Cmd{Args: args, Stdin: content, Root: true})
	if err != nil {
		return Proof{}, err
	}
	p := Proof{Host: h.Name()}
	said, seconds := strings.TrimSpace(string(out.Stdout)), 0
	if said == "" {
		return Proof{}, fmt.Errorf("cannot verify the snapshot: the restore test on %s printed no result", h.Name())
	}
	if _, err := fmt.Sscanf(said[strings.LastIndex(said, ": ")+1:], " revision %d, %d keys, %d Secrets, restored in %d s", &p.Revision, &p.Keys, &p.Secrets, &seconds); err != nil {
		return Proof{}, fmt.Errorf("cannot verify the snapshot: the restore test on %s printed unexpected output %q", h.Name(), said)
	}
	p.File = said[:max(strings.LastIndex(said, ": "), 0)]
	p.Took = time.Duration(seconds) * time.Second
	return p, nil
}

// ProveKeys checks that a restore would decrypt a backup, and returns the notes of Keys about that. The store must have no
// HostKeys, because a backup has to outlive the hosts.
func (s Store) ProveKeys(k Kept) ([]string, error) {
	if sealed, err := os.ReadFile(k.Path + state.PackedSuffix); err == nil { // Otherwise, Keys looks elsewhere.
		if err := s.checkPacked(k.Path+state.PackedSuffix, sealed); err != nil {
			return nil, err
		}
	}
	change, err := s.Keys(k)
	if err != nil {
		return nil, err
	}
	return change.Notes[1:], nil
}

// ProveKeysOn is ProveKeys for a file on a host, which never gets the keys. It leaves no copy on this machine.
func (s Store) ProveKeysOn(ctx context.Context, h host.Host, file string) ([]string, error) {
	dir, err := os.MkdirTemp("", "clusterctl-verify-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	f, err := os.Create(filepath.Join(dir, "etcd.db"))
	if err != nil {
		return nil, err
	}
	_, err = h.Run(ctx, host.Cmd{Args: []string{"cat", file}, Stdout: f, Root: true})
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("cannot download the backup: %w", err)
	}
	return s.ProveKeys(Kept{Path: f.Name()})
}
