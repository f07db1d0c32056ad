package offsite

import (
	"fmt"

	"clusterctl/components"
	"clusterctl/components/offsite/retention"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// PruneName is the binary that applies the retention policy to a host's snapshots.
const PruneName = "clusterctl-prune"

// Policy returns the spec's retention policy.
func Policy(s *spec.Cluster) (retention.Policy, error) {
	periods, err := s.Spec.Etcd.BackupRetention.Periods()
	return retention.Policy(periods), err
}

// Prunes reports whether the spec's hosts take snapshots, and so prune them.
func Prunes(s *spec.Cluster) bool { return s.BackupEvery() > 0 && s.Spec.Etcd.External == nil }

// Prune returns the binary and the command that prune the working directory. A restore or a revocation must work with a
// bundle that lacks the binary, so the command then only says that.
func Prune(n components.Node) (binary []resource.Resource, command string, err error) {
	if _, ok := n.Binaries[PruneName]; !ok {
		return nil, "echo 'the bundle lacks " + PruneName + ", so snapshots are deleted only when space is low' >&2", nil
	}
	p, err := Policy(n.Spec)
	if err != nil {
		return nil, "", err
	}
	program, err := n.Program(PruneName, "offsite", PruneName)
	return []resource.Resource{program}, fmt.Sprintf("%s --all=%s --hourly=%s --daily=%s --weekly=%s .", program.Path, p.All, p.Hourly, p.Daily, p.Weekly), err
}
