package replace

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// review refuses a replacement that is needless or unsafe, and adds its consequences to the plan.
func review(ctx context.Context, r *run.Run, request Request) error {
	c, name := r.Model(), request.Host
	h, ok := c.Inventory.Get(name)
	if !ok {
		return remedy.Refuse("%s has no host %q; available hosts: %s", r.Spec.Path, name, strings.Join(c.Inventory.Names(), ", "))
	}
	if err := request.repair.keepsData(r, name); err != nil {
		return err
	}
	if c.Inventory.RunsEtcd(h) {
		if err := refuseDuplicateMember(ctx, c.Etcd.Members); err != nil {
			return err
		}
		r.Notes = append(r.Notes, remedy.Problem{Cause: cluster.ReplaceArithmetic(c, name)})
	}
	if isHealthy(r) {
		verdict := "is healthy and matches the spec: nothing to replace"
		if r.Condition(name) != cluster.Standby && h.Role != inventory.Etcd {
			if err := status.StartsPods(ctx, r.Env, name); err != nil { // The cause may be outside the host.
				verdict = fmt.Sprintf("matches the spec, but cannot start pods: %v", err)
			}
		}
		return remedy.With(remedy.Refuse("%s %s", name, verdict), remedy.Do("to replace it anyway").Run("clusterctl", "replace", r.Spec.Path, name, "--force"))
	}
	if slices.Contains(check.Emptied(r.Planned), name) {
		r.Notef("after the reset, all components are installed on %s again; its PersistentVolumes, hostPath volumes and host settings are kept", name)
		if r.RepeatsUnfinishedRun(name) {
			r.Note(remedy.Problemf("the last replacement did not finish, and this one starts over").
				With(remedy.Do("if that run has already reset the host, finish its installation instead").Run("clusterctl", "up", r.Spec.Path)))
		}
	}
	if c.Hosts[name].NodeReady && !c.DrainsBeforeReset(h) && (c.Replace.Reinstalls() || c.MachineToDelete() != "") {
		r.Notef("%s is not drained: its pods stop regardless of their PodDisruptionBudgets", name)
	}
	if p, ok := r.Provider.(provision.ReplacementChecker); ok && c.MachineToDelete() != "" {
		notes, err := p.CheckReplacement(ctx, r.Spec, name)
		r.Notes = append(r.Notes, remedy.Notes(notes...)...)
		return err
	}
	return nil
}

// refuseDuplicateMember refuses a member list in which one host has two entries, because either could be the obsolete one.
func refuseDuplicateMember(ctx context.Context, members etcdapi.Members) error {
	err := members.Twice(func(host string) []string {
		addresses, _ := net.DefaultResolver.LookupHost(ctx, host) // An unknown name has none.
		return addresses
	})
	if err == nil {
		return nil
	}
	return remedy.With(err, remedy.Do("remove the member that is unnamed or no longer in use, as root on an etcd host: %s member remove ID", components.Etcdctl))
}

// isHealthy reports whether the host that a run retires responds and matches the spec, and --force is not set.
func isHealthy(r *run.Run) bool {
	c, name := r.Model(), r.Intent.Target
	switch {
	case c.Replace.Force:
		return false
	case r.Condition(name) == cluster.Standby:
		return c.Scaled(name).Failure == ""
	case r.Condition(name).Absent() || r.LeftOut(name) || c.Etcd.Replacing == name:
		return false
	}
	for s := range engine.Each(r.Planned[min(len(RetireRunbook()), len(r.Planned)):]) {
		if s.Key.Host == name || s.Key.Host == "" && s.Key.Name == name {
			return false
		}
	}
	return true
}
