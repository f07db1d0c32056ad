package offsite

import (
	"errors"
	"fmt"

	"clusterctl/components"
	"clusterctl/components/offsite/retention"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// PruneName is the binary that applies the retention policy to a host's snapshots.
const PruneName = "clusterctl-prune"

// ErrFixedRetention means that the bundle predates PruneName, and that the spec asks for the policy that such bundles apply.
var ErrFixedRetention = errors.New("the bundle has a fixed retention policy")

// Policy returns the spec's retention policy.
func Policy(s *spec.Cluster) (retention.Policy, error) {
	periods, err := s.Spec.Etcd.BackupRetention.Periods()
	return retention.Policy(periods), err
}

// NeedsPrune reports whether the spec's hosts apply a retention policy that an earlier bundle cannot.
func NeedsPrune(s *spec.Cluster) bool {
	wanted, invalid := s.Spec.Etcd.BackupRetention.Periods()
	fixed, err := spec.BackupRetention{}.Periods()
	return s.BackupEvery() > 0 && s.Spec.Etcd.External == nil && (invalid != nil || err != nil || wanted != fixed)
}

// Prune returns the binary and the command that prune the working directory.
func Prune(n components.Node) (binary resource.Artifact, command string, err error) {
	if _, ok := n.Binaries[PruneName]; !ok && !NeedsPrune(n.Spec) {
		return binary, "", ErrFixedRetention
	}
	p, err := Policy(n.Spec)
	if err != nil {
		return binary, "", err
	}
	binary, err = n.Program(PruneName, "offsite", PruneName)
	return binary, fmt.Sprintf("%s --all=%s --hourly=%s --daily=%s --weekly=%s .", binary.Path, p.All, p.Hourly, p.Daily, p.Weekly), err
}
