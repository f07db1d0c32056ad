package backup

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/offsite/retention"
	"clusterctl/provision/host"
)

// listScript prints each snapshot in the directory $1 with the content of its revision file, which has the suffix $2, and
// after a tab its size.
const listScript = `[ -e "$1" ] || exit 0; cd "$1" || exit 1
for f in etcd-*.db; do r=; [ ! -e "$f$2" ] || read -r r <"$f$2"; [ ! -e "$f" ] || printf '%s %s\t%s\n' "$f" "$r" "$(wc -c <"$f")"; done`

// hostSnapshot is an automatic backup.
type hostSnapshot struct {
	retention.Backup
	size int64 // bytes
}

// snapshotsOn returns a host's automatic backups. The backup script ensures that the last one has the newest data.
func snapshotsOn(ctx context.Context, h host.Host) ([]hostSnapshot, error) {
	listing, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", listScript, "backups", etcd.BackupDir, retention.RevisionSuffix}, Root: true})
	var out []hostSnapshot
	for line := range strings.Lines(string(listing.Stdout)) {
		entry, bytes, _ := strings.Cut(line, "\t")
		name, revision, _ := strings.Cut(entry, " ")
		if b, ok := retention.ParseSnapshot(name, revision); ok {
			size, _ := strconv.ParseInt(strings.TrimSpace(bytes), 10, 64) // It is only shown.
			out = append(out, hostSnapshot{b, size})
		}
	}
	return out, err
}

// checksumScript exits with codeDamaged unless the snapshot $1 ends with the SHA-256 of its data.
const checksumScript = `[ "$(head -c -32 "$1" | sha256sum | cut -c -64)" = "$(tail -c 32 "$1" | od -An -v -tx1 | tr -d ' \n')" ] || exit 5`

// snapshotDamaged reports whether an automatic backup is known to be damaged.
func snapshotDamaged(ctx context.Context, h host.Host, name string) bool {
	_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", checksumScript, "checksum", etcd.BackupDir + "/" + name}, Root: true})
	exit, exited := errors.AsType[*host.ExitError](err)
	return exited && exit.Code == codeDamaged
}

// revisionScript verifies the database $1 with the etcdutl $2, and prints its status. It reads a copy, because etcd locks the
// file. The copy has no name, so an interruption leaves nothing behind.
const revisionScript = `[ -e "$1" ] || exit 4
"$2" version >/dev/null && copy=$(mktemp -p /var/tmp) && exec 3<>"$copy" && rm "$copy" || exit 1
[ "$(df -kP /var/tmp | awk 'NR == 2 { print $4 }')" -gt $(($(stat -c %s "$1") / 512)) ] && cat "$1" >&3 || exit 1
"$2" snapshot status /dev/fd/3 --write-out=json || { [ "$(sha256sum <"$1")" != "$(sha256sum </dev/fd/3)" ] || exit 5; }`

// databaseRevision returns the revision of a member's database, zero if it is missing or damaged, or unreadRevision and why.
func databaseRevision(ctx context.Context, h host.Host) (int64, error) {
	out, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", revisionScript, "revision", databasePath, components.LinkDir + "/etcdutl"}, Root: true})
	if exit, exited := errors.AsType[*host.ExitError](err); exited && (exit.Code == codeMissing || exit.Code == codeDamaged) {
		return 0, nil
	}
	var status struct{ Revision int64 }
	if err == nil {
		err = json.Unmarshal(out.Stdout, &status)
	}
	if err != nil {
		return unreadRevision, err
	}
	return status.Revision, nil
}
