package operation

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/check"
	"clusterctl/phases/cluster"
	"clusterctl/phases/disruption"
	"clusterctl/phases/engine"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/finding"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// Replacement is the host that is replaced.
type Replacement struct {
	Host  string
	Force bool // also where it is alive

	repair *repairStep // nil unless the run belongs to ReplaceUnhealthy
}

// ReplaceHost makes the host of the request a member of its cluster again, then does what Up does.
func (o *Operation) ReplaceHost(ctx context.Context) (*Result, error) {
	if _, err := o.keys(); err != nil {
		return nil, err
	}
	v, err := o.look(ctx, o.replaceRun(), check.Plan)
	if err != nil {
		return nil, err
	}
	name := v.run.Replace.Host
	h, ok := v.Prepared.Cluster.Inventory.Get(name)
	if !ok {
		return nil, remedy.Refuse("%s has no host %q; available hosts: %s", o.Spec.Path, name, strings.Join(v.Prepared.Cluster.Inventory.Names(), ", "))
	}
	if err := o.giveUp(ctx, &v, name); err != nil {
		return nil, err
	}
	if err := o.Replace.repair.keepsData(v, name); err != nil {
		return nil, err
	}
	if c := v.Prepared.Cluster; c.Inventory.RunsEtcd(h) {
		if err := once(c.Etcd.Members, func(host string) []string { return lookUp(ctx, host) }); err != nil {
			return nil, err
		}
		v.Notes = append(v.Notes, cluster.ReplaceArithmetic(c, name))
	}
	if v.alive(name) {
		return nil, remedy.Refuse("%s is healthy and matches the spec: nothing to replace", name)
	}
	if slices.Contains(check.Emptied(v.Planned), name) {
		v.Notes = append(v.Notes, "after the reset, all components are installed on "+name+" again; its PersistentVolumes, hostPath volumes and host settings are kept")
	}
	if p, ok := o.Provider.(provision.ReplacementChecker); ok && v.Prepared.Cluster.MachineToDelete() != "" {
		notes, err := p.CheckReplacement(ctx, o.Spec, name)
		if err != nil {
			return nil, err
		}
		v.Notes = append(v.Notes, notes...)
	}
	return o.CarryOut(ctx, v)
}

// once refuses a member list in which one host has two entries: nobody can tell which one is to go.
func once(members etcdapi.Members, resolve func(host string) []string) error {
	if err := members.Twice(resolve); err != nil {
		return remedy.With(err,
			"remove the member that is unnamed or no longer in use, as root on an etcd host: "+components.Etcdctl+" member remove ID")
	}
	return nil
}

// alive reports whether a host answers and has nothing to be done: an interrupted replacement has.
func (v View) alive(name string) bool {
	if v.run.Replace.Force || v.absent[name] || v.leftOut(name) || v.Prepared.Cluster.Etcd.Replacing == name {
		return false
	}
	todo := false
	for s := range engine.Each(slices.DeleteFunc(slices.Clone(v.Planned), func(p engine.Planned) bool { return p.Phase.Resets })) {
		todo = todo || s.Key.Host == name || s.Key.Host == "" && s.Key.Name == name
	}
	return !todo
}

// giveUp takes an unreachable host for one that is to be made: its provider can make another.
func (o *Operation) giveUp(ctx context.Context, v *View, name string) error {
	dead := slices.ContainsFunc(v.Findings, func(f finding.Finding) bool { return f.Check == "reachable" && f.Host == name })
	dead = dead || o.Replace.repair != nil && o.Replace.Force // A failed worker cannot be drained, and need not pass the host checks.
	if !v.run.Replace.CanDeleteMachine || v.absent[name] || !dead && !v.run.Replace.Force {
		return nil
	}
	for i, c := range v.Provider {
		if c.Kind == "host" && c.Name == name {
			v.Provider[i].Verb = provision.Replace
		}
	}
	if !dead {
		return nil // it is asked until then
	}
	v.absent[name], v.exists = true, false
	o.Close() // it was opened for a host that is gone
	return o.ask(ctx, v, check.Plan)
}

// keepOthers leaves other outdated machines as they are while one host is replaced, and says so in the plan.
func (v *View) keepOthers() {
	r := v.run.Replace
	for i, c := range v.Provider {
		if r.Host != "" && c.Kind == "host" && c.Verb == provision.Replace && c.Name != r.Host {
			v.Provider[i].Verb = provision.Keep
			v.Notes = append(v.Notes, fmt.Sprintf("%s also needs to be replaced, because its machine differs from the spec: %s", c.Name, c.Detail))
		}
	}
}

// lookUp returns the addresses of a name; none where it is not known.
func lookUp(ctx context.Context, host string) []string {
	addrs, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil
	}
	return addrs
}

// discard deletes what the provider has of a host, so that it is made again. Pods of one that is alive
// are moved before.
func (o *Operation) discard(ctx context.Context, v *View, to event.Sink) error {
	name := v.Prepared.Cluster.MachineToDelete()
	if name == "" {
		return nil
	}
	if !v.absent[name] {
		// The host is deleted before the regular re-check, and the prompt may have waited for a long time.
		if err := o.recheck(ctx, v); err != nil {
			return err
		}
		if err := o.evacuate(ctx, v, name, to); err != nil {
			return err
		}
		if v.Prepared.Cluster.Etcd.Replacing != "" { // Another member may have failed during the rollout checks and the drain.
			if err := o.recheck(ctx, v); err != nil {
				return err
			}
		}
	}
	v.exists, v.run.Replace.CanDeleteMachine = false, false // it has to be made again
	if err := o.Provider.(provision.Discarder).Discard(ctx, o.Spec, name, to); err != nil || o.Replace.repair == nil {
		return err
	}
	e, pool, err := o.Env(v.run, v.Prepared.Cluster)
	if err != nil {
		return err
	}
	defer pool.Close()
	return e.ReleaseNode(ctx, name, "hosts", to)
}

// recheck surveys the cluster again and repeats the blocking checks.
func (o *Operation) recheck(ctx context.Context, v *View) error {
	if err := o.ask(ctx, v, check.Blocking); err != nil {
		return err
	}
	return v.permitted()
}

// evacuate drains a node whose host is deleted in this run.
func (o *Operation) evacuate(ctx context.Context, v *View, name string, to event.Sink) error {
	e, pool, err := o.Env(v.run, v.Prepared.Cluster)
	if err != nil {
		return err
	}
	defer pool.Close()
	drained, err := check.RunsPods(ctx, e, name)
	if err != nil || !drained {
		return err
	}
	if err := o.guard(e.Clients, to).Begin(ctx, "hosts", disruption.Node{Name: name, Drained: true, Removed: true}); err != nil {
		return err
	}
	return e.Evacuate(ctx, name, "hosts", to)
}
