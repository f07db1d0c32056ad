package provision

import (
	"context"

	"clusterctl/provision/spec"
)

// StateMover is a Provider that keeps its own state, in the state directory or in a backend that the spec names.
type StateMover interface {
	// CheckStateLocation returns an error if the spec names a backend but the state is still in the directory.
	CheckStateLocation(ctx context.Context, s *spec.Cluster) error
	// MoveState moves the state from the directory to the backend, and reports whether there was one to move. If the two
	// hold different states, it fails unless keepDestination is set.
	MoveState(ctx context.Context, s *spec.Cluster, keepDestination bool) (bool, error)
}
