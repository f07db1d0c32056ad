package session

import (
	"context"
	"iter"
	"sync"

	"clusterctl/components/bundle"
	"clusterctl/phases/backup"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// WithClusterCopies lets a described bundle take its artifacts from the backup bucket, or else from the hosts. A recipient
// must vouch for its checksums.
func (s Session) WithClusterCopies(ctx context.Context, b *bundle.Bundle) (*bundle.Bundle, error) {
	inv, _, err := s.LastHosts(ctx)
	if err != nil {
		return nil, err
	}
	installed := sync.OnceValue(func() []map[int64][]bundle.Copy { return s.installedArtifacts(ctx, inv.Hosts) })
	return b.WithCopies(ctx, func(a bundle.Artifact) iter.Seq[bundle.Copy] {
		return func(yield func(bundle.Copy) bool) {
			if s.Notice != nil {
				s.Notice("", "fetching "+a.Name+" "+a.Version+" from the cluster")
			}
			if s.Copies != nil && !yield(backup.ArtifactIn(s.Copies, a)) {
				return
			}
			for _, bySize := range installed() {
				for _, file := range bySize[a.Size] {
					if !yield(file) {
						return
					}
				}
			}
		}
	}), nil
}

// installedArtifacts lists the files of each host. An unreachable host has none.
func (s Session) installedArtifacts(ctx context.Context, hosts []inventory.Host) []map[int64][]bundle.Copy {
	out := make([]map[int64][]bundle.Copy, len(hosts))
	err := fanout.Each(ctx, s.Parallel, hosts, func(i int, h inventory.Host) (err error) {
		out[i], err = backup.InstalledArtifacts(ctx, func() host.Host { return s.Login(h) })
		return err
	})
	if err != nil {
		s.Log.Debug("list the artifacts of the hosts", "error", err)
	}
	return out
}
