package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/components/offsite/retention"
	"clusterctl/phases/access"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// listScript prints each snapshot in the directory $1 with the content of its revision file, which has the suffix $2.
const listScript = `[ -e "$1" ] || exit 0; cd "$1" || exit 1
for f in etcd-*.db; do r=; [ ! -e "$f$2" ] || read -r r <"$f$2"; [ ! -e "$f" ] || echo "$f $r"; done`

// snapshotsOn returns a host's automatic backups. The backup script ensures that the last one has the newest data.
func snapshotsOn(ctx context.Context, h host.Host) ([]retention.Backup, error) {
	listing, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", listScript, "backups", etcd.BackupDir, retention.RevisionSuffix}, Root: true})
	var out []retention.Backup
	for line := range strings.Lines(string(listing.Stdout)) {
		name, revision, _ := strings.Cut(line, " ")
		if b, ok := retention.ParseSnapshot(name, revision); ok {
			out = append(out, b)
		}
	}
	return out, err
}

// compareTimeout limits the delay that an unreachable host adds to a restore.
const compareTimeout = 5 * time.Second

// NewerElsewhere names the etcd host whose latest backup has newer data than the one chosen from the host named from.
// It is empty if no reachable host is known to have one.
func NewerElsewhere(ctx context.Context, e *access.Clients, from string, chosen Kept) string {
	if chosen.Record.Revision == 0 {
		return ""
	}
	ctx, cancel := timescale.WithTimeout(ctx, compareTimeout)
	defer cancel()
	names := e.EtcdNames()
	latest := make([]retention.Backup, len(names))
	_ = fanout.Each(ctx, len(names), names, func(i int, name string) error { // a host that fails has nothing to offer
		h, err := e.Hosts.Get(name)
		if err != nil || name == from {
			return err
		}
		all, err := snapshotsOn(ctx, h)
		if len(all) > 0 {
			latest[i] = all[len(all)-1]
		}
		return err
	})
	best, revision := "", chosen.Record.Revision
	for i, b := range latest {
		if b.History == chosen.Record.ClusterID && b.Revision > revision {
			best, revision = names[i], b.Revision
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("%s has a backup with newer data (revision %d instead of %d); %s", best, revision, chosen.Record.Revision,
		remedy.Textf("to restore that one: clusterctl etcd restore %s --from %s:latest", e.Cluster.Spec.Path, best))
}
