package standby

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// Visit starts standby hosts within their pools' maxAwake, calls change for each batch, and gives the batch back. A host
// counts as outdated until change has succeeded. A host that does not start is an error after all others.
func Visit(ctx context.Context, e *engine.Env, names []string, to event.Sink, change func(batch []string) error) error {
	s, r := session{e, to}, &Run{}
	var skipped []error
	for _, hosts := range batches(e.Cluster.Spec, names) {
		revisions, err := s.borrow(ctx, hosts)
		borrowed := slices.Sorted(maps.Keys(revisions))
		if err == nil {
			err = r.start(ctx, s, borrowed)
		}
		if err != nil {
			return err
		}
		var started []string
		var timeout time.Duration
		for _, a := range hosts {
			if timeout = max(timeout, a.StartTimeout); r.failed[a.Name] == nil {
				started = append(started, a.Name)
			} else {
				skipped = append(skipped, finding.Skip(a.Name, r.failed[a.Name]))
			}
		}
		if err := change(started); err != nil {
			return err
		}
		if err := s.giveBack(ctx, revisions); err != nil {
			return err
		}
		if err := s.awaitStop(ctx, borrowed, timeout); err != nil {
			return err
		}
	}
	return errors.Join(skipped...)
}

func batches(c *spec.Cluster, names []string) (out [][]spec.AutoscaledHost) {
	count := map[string]int{}
	for _, a := range c.AutoscaledHosts() {
		if !slices.Contains(names, a.Name) {
			continue
		}
		i := count[a.Pool] / a.MaxAwake
		if count[a.Pool]++; i == len(out) {
			out = append(out, nil)
		}
		out[i] = append(out[i], a)
	}
	return out
}

// borrow puts the hosts that Karpenter does not use into maintenance, and returns the revisions that they had.
func (s session) borrow(ctx context.Context, hosts []spec.AutoscaledHost) (map[string]string, error) {
	revisions := map[string]string{}
	for _, a := range hosts {
		for settled := false; !settled; { // Karpenter may claim the host between the two requests.
			if _, err := s.await(ctx, "scaling has paused", a.StartTimeout+settleTimeout, func(name string, h scaling.Host) bool { return name != a.Name || h.Settled() }); err != nil {
				return nil, err
			}
			_, err := s.edit(ctx, func(record *scaling.Record) {
				h := record.Hosts[a.Name]
				delete(revisions, a.Name)
				if settled = h.Settled() || h.Phase == ""; settled && h.Claim == "" {
					revisions[a.Name], h.Installed.Revision, h.Phase, h.Failure = h.Installed.Revision, "", scaling.Maintenance, ""
					record.Hosts[a.Name] = h
				}
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return revisions, nil
}

func (s session) giveBack(ctx context.Context, revisions map[string]string) error {
	_, err := s.edit(ctx, func(record *scaling.Record) {
		for name, revision := range revisions {
			h := record.Hosts[name]
			if h.Installed.Revision = revision; h.Phase == scaling.Maintenance {
				h.Phase = scaling.Released
			}
			record.Hosts[name] = h
		}
	})
	return err
}
