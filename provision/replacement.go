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

// DeletionChecker is a Provider whose Preview does not report machines that were deleted outside clusterctl.
type DeletionChecker interface {
	// Deleted returns those of the hosts whose machines no longer exist. It changes nothing.
	Deleted(ctx context.Context, s *spec.Cluster, hosts []string) ([]string, error)
}
