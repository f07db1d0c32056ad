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
	if !ok || slices.ContainsFunc(invalid.Problems, invalid.preventsInspection) {
		return nil
	}
	return invalid.cluster
}

func (e *Error) preventsInspection(p Problem) bool {
	return !appliedOnly.MatchString(p.Field) && !slices.ContainsFunc(e.emptyScopes, func(s emptyScope) bool { return s.path.String() == p.Field })
}
