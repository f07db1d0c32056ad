package survey

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// observeHosts probes the hosts, and returns the wanted resources that only the API knows. It probes them a second time
// if they need binaries of another architecture or of an emulated release, if SELinux changes the add-ons, if the
// hosts correct an unset field or keep a secret, or if a fact depends on the desired content of a file, which is only known after the first probe.
func (s *survey) observeHosts(ctx context.Context) ([]resource.Resource, error) {
	schedulable := s.Cluster.Spec.PlanesSchedulable()
	objects, err := s.probe(ctx)
	if err != nil {
		return nil, err
	}
	keeps, err := s.readKeptSecrets(ctx)
	if err != nil {
		return nil, err
	}
	bundles, changed, err := s.loadBundles()
	s.snapshot.Bundles = &bundles
	if err != nil || !changed && !keeps && !s.Cluster.ConfinesPods() && !s.comparedContent && schedulable == s.Cluster.Spec.PlanesSchedulable() {
		return objects, err
	}
	if err := s.updateModel(); err != nil {
		return nil, err
	}
	return s.probe(ctx)
}

// probe collects the facts of all hosts in one round trip each.
func (s *survey) probe(ctx context.Context) (objects []resource.Resource, err error) {
	c, out := s.Cluster, &s.snapshot
	wants, err := s.Wants(c)
	if err != nil {
		return nil, err
	}
	out.Facts = make(resource.Facts, len(wants))
	out.Reports, out.Errors, out.Away = map[string]observe.Report{}, map[string]error{}, map[string]error{}
	byHost := map[string][]resource.Resource{}
	for _, w := range withEvidence(c, wants) {
		where := w.Key().Host
		if w.Key().Kind.InAPI() {
			where = ""
		}
		byHost[where] = append(byHost[where], w)
	}
	var runtimes []string
	for _, r := range c.Spec.Spec.RuntimeClasses {
		runtimes = append(runtimes, r.Program())
	}
	var mu sync.Mutex
	err = fanout.Each(ctx, s.Parallel, c.ToObserve(), func(_ int, h inventory.Host) error {
		handle, err := s.Hosts.Get(h.Name)
		if err != nil {
			return err
		}
		if s.Vitals { // A diagnosis must end, and report the host.
			handle = observe.Watched{Host: handle}
		}
		facts, report, err := observe.Host(ctx, handle, byHost[h.Name], true, runtimes...)
		_, stays := c.Inventory.Get(h.Name)
		if err == nil && !stays {
			err = c.Succeeded(h, report.Evidence)
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			maps.Copy(out.Facts, facts)
			out.Reports[h.Name] = report
			s.comparedContent = s.comparedContent || observe.DependsOnContent(byHost[h.Name], facts)
		case !stays && (!host.CauseOf(err).Rejected() || c.Spec.Spec.Provider.MakesHosts()): // Such a provider deletes the machine.
			out.Away[h.Name] = err
		case s.recordFailure(h.Name, err):
			for _, w := range byHost[h.Name] {
				out.Facts[w.Key()] = resource.Unknown("the host could not be reached")
			}
		}
		return nil
	})
	if err != nil || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	return byHost[""], s.updateModel()
}

// withEvidence adds the resources whose facts Resolve needs to those of a runbook.
func withEvidence(c *cluster.Model, wants []resource.Resource) []resource.Resource {
	return slices.Concat(cluster.FormerKubelets(c), cluster.KubeadmUnits(c), wants, cluster.DataOf(c), cluster.Dropped(c), cluster.Disabled(c), cluster.UnusedEtcdBalancers(c), cluster.OutgoingAPIServers(c))
}

// recordFailure records the failed probe of a host, and reports whether that is an error. The host may be off on purpose.
func (s *survey) recordFailure(name string, err error) bool {
	if errors.As(err, new(*host.UnreachableError)) && !host.CauseOf(err).Rejected() && s.Cluster.MayBeOff(name) {
		s.snapshot.Off[name] = true
		return false
	}
	s.snapshot.Errors[name], s.snapshot.Rejected[name] = err, host.CauseOf(err).Rejected()
	return true
}
