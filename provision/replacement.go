package provision

import (
	"context"

	"clusterctl/provision/spec"
)

// ReplacementChecker is a Discarder that can check, before a host is deleted, whether it can create the host again.
type ReplacementChecker interface {
	// CheckReplacement changes nothing. It follows Preview, and returns additional notes for the plan.
	CheckReplacement(ctx context.Context, s *spec.Cluster, host string) ([]string, error)
}
