package rekey

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/phases/model/cluster"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// LoginKeyChange is what one command has done to replace the generated SSH key.
type LoginKeyChange struct {
	Leaked      bool   // the command must generate new keys
	GeneratedIn string // the ID of the run that has generated them
	Failure     error  // of a step on this machine

	hosts map[string]error // why a host may accept a revoked key; nil if it has refused them
}

// IsDue reports whether the command has yet to generate new keys. It is false for a nil change.
func (p *LoginKeyChange) IsDue() bool { return p != nil && p.Leaked && p.GeneratedIn == "" }

var errNotReached = errors.New("the host was not reached")

// ReplaceOnHosts reports whether all hosts and bastions have refused the revoked keys. Standby hosts do so in later passes.
func (p *LoginKeyChange) ReplaceOnHosts(ctx context.Context, c *cluster.Model, keys LoginKeys, parallel int, to event.Sink) bool {
	earlier, results := p.hosts, map[string]error{}
	var reachable []inventory.Host
	for _, h := range c.Known().Hosts {
		if h.SSH.Address == "" { // a Node that the spec never named
			continue
		}
		if err, tried := earlier[h.Name]; tried {
			results[h.Name] = err
		} else {
			results[h.Name] = errNotReached
		}
		if c.Hosts[h.Name].Condition.Responds() {
			reachable = append(reachable, h)
		}
		for b := h.SSH.Bastion; b != nil; b = b.Bastion {
			if name := "bastion " + b.Address; results[name] == nil {
				results[name], reachable = errNotReached, append(reachable, inventory.Host{Name: name, SSH: *b})
			}
		}
	}
	errs := slices.Repeat([]error{errNotReached}, len(reachable))
	_ = fanout.Each(ctx, parallel, reachable, func(i int, h inventory.Host) error { // errs has all results.
		errs[i] = keys.Replace(ctx, h)
		return nil
	})
	for i, h := range reachable {
		if results[h.Name] = errs[i]; errs[i] != nil && earlier[h.Name] == nil {
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "ssh", Host: h.Name, Text: "cannot revoke the previous SSH key", Err: errs[i]})
		}
	}
	p.hosts = results
	return errors.Join(slices.Collect(maps.Values(results))...) == nil
}

// Remaining describes the hosts that may still accept a revoked key.
func (p *LoginKeyChange) Remaining() (out []string) {
	for _, name := range slices.Sorted(maps.Keys(p.hosts)) {
		if err := p.hosts[name]; err != nil {
			out = append(out, fmt.Sprintf("%s (%v)", name, err))
		}
	}
	return out
}
