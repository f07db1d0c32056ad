package spec

import (
	"errors"
	"regexp"
	"slices"
)

// appliedOnly matches the fields that matter only to a command that applies the spec.
var appliedOnly = regexp.MustCompile(`^spec\.(kubernetes\.\w+Args|etcd\.args|addons\.(charts|manifests)|access|\S+\.kubeletConfig)\b`)

// Inspectable returns the spec that err rejected if it is still good enough to inspect, back up or delete the cluster.
// Otherwise it returns nil.
func Inspectable(err error) *Cluster {
	invalid, ok := errors.AsType[*Error](err)
	if !ok || slices.ContainsFunc(invalid.Problems, func(p Problem) bool { return !appliedOnly.MatchString(p.Field) }) {
		return nil
	}
	return invalid.cluster
}
