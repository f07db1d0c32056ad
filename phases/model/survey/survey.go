// Package survey observes a cluster: it probes the hosts, and then queries etcd and the Kubernetes API. It changes nothing.
package survey

import (
	"context"
	"maps"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
)

// Options configure a survey.
type Options struct {
	// Wants returns the resources to observe. It is called again if the hosts turn out to need other binaries.
	Wants func(*cluster.Model) ([]resource.Resource, error)
	// Bundle returns the binaries of a Kubernetes version for a Go architecture, or a *bundle.NotBuiltError.
	Bundle   func(kubernetes, arch string) (map[string]components.Binary, error)
	Absent   map[string]cluster.HostCondition // hosts that do not exist or do not run yet, and are not probed
	Vitals   bool                             // also collect the vitals of the hosts
	Partial  bool                             // Wants omits the add-ons, so no API object counts as obsolete
	Parallel int
}

// survey is one call of Collect. The embedded clients have the provisional model of the snapshot so far.
type survey struct {
	*access.Clients
	Options
	snapshot cluster.Snapshot

	comparedContent bool // see observeHosts
}

// Collect observes the cluster whose desired state and request the clients have. It leaves the clients with a
// provisional model, and with break-glass credentials if the API does not accept the regular ones.
func Collect(ctx context.Context, clients *access.Clients, options Options) (cluster.Snapshot, error) {
	outgoing := len(clients.Cluster.OutgoingAPIHosts()) > 0
	s, err := begin(ctx, clients, options)
	if err != nil {
		return cluster.Snapshot{}, err
	}
	warming, stop := context.WithCancel(ctx)
	defer stop()
	members := s.warmUp(warming)
	objects, err := s.observeHosts(ctx)
	if err == nil && outgoing && len(s.Cluster.OutgoingAPIHosts()) == 0 {
		err = s.Reconnect() // The open connection may lead to a host that the run removes.
	}
	if err != nil {
		return cluster.Snapshot{}, err
	}
	awaitWitnesses, awaitVitals := s.askWitnesses(ctx), func() {}
	if options.Vitals {
		awaitVitals = s.readVitals(ctx, s.Cluster.Where(s.Cluster.Inventory.Hosts, func(h cluster.HostStatus) bool { return h.Condition.Responds() }))
	}
	if cluster.APIServerRuns(s.Cluster, s.snapshot.Facts) {
		go s.Kube.Preload() // Not awaited, because the API is not queried without a quorum.
	}
	if err := s.observeEtcd(ctx, members); err != nil {
		return cluster.Snapshot{}, err
	}
	err = s.observeAPI(ctx, objects)
	if err == nil {
		s.probeIsolation(ctx)
	}
	awaitWitnesses()
	awaitVitals()
	return s.snapshot, err
}

// begin starts a survey with the autoscaler's record, which tells the hosts that are off on purpose.
func begin(ctx context.Context, clients *access.Clients, options Options) (*survey, error) {
	s := &survey{Clients: clients, Options: options, snapshot: cluster.Snapshot{Absent: maps.Clone(options.Absent), Off: map[string]bool{}, Rejected: map[string]bool{}}}
	if err := s.updateModel(); err != nil {
		return nil, err
	}
	if s.snapshot.Scaling = readScaling(ctx, clients); s.snapshot.Scaling != nil {
		s.Use(s.Cluster.WithScaling(s.snapshot.Scaling))
	}
	return s, nil
}

// updateModel gives the clients the model that follows from the snapshot so far.
func (s *survey) updateModel() error {
	c, err := cluster.Provisional(s.Cluster.Desired, s.snapshot, s.Cluster.Request)
	if err == nil {
		s.Use(c)
	}
	return err
}
