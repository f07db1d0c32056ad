package run

import (
	"errors"
	"slices"
	"strings"

	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Removal is what the operator allows a run to remove.
type Removal struct {
	Allow []string // the hosts that may leave, although they run etcd or a control plane, or have volumes
	Purge bool     // also delete data: etcd's on the hosts that leave, and API objects that hold some
	// KeepWorkers refuses to remove the last worker pool. An unattended run cannot tell that from a list that a template left empty.
	KeepWorkers bool
	// Postponed is set if the hosts leave in a later run of the command. This run only announces that.
	Postponed bool
}

// Permitted returns nil if no check blocks the run and its removals are allowed. A refusal hides a missing consent.
func (r *Run) Permitted() error {
	if len(r.Refusals) > 0 {
		return r.Verdict()
	}
	return errors.Join(r.Verdict(), r.Intent.Remove.allows(r.Model()))
}

// Unconfirmed returns the error with which up would refuse the plan's removals if it had no flags.
func (r *Run) Unconfirmed() error { return Removal{}.allows(r.Model()) }

// allows returns nil if every control-plane or etcd host that leaves was named. --yes is not enough for these.
func (r Removal) allows(c *cluster.Model) error {
	if r.Postponed {
		return nil
	}
	r.Allow = slices.Concat(r.Allow, c.Spec.Spec.AllowRemove)
	var missing []string
	what := "control-plane hosts"
	for _, l := range c.Departing() {
		removed := l.Cleaned && !c.Spec.Spec.Provider.MakesHosts() // Only the state still lists it.
		if l.Host.Role != inventory.Worker && !removed && !slices.Contains(r.Allow, l.Host.Name) {
			missing = append(missing, l.Host.Name)
			if l.Host.Role == inventory.Etcd {
				what = "control-plane or etcd hosts"
			}
		}
		if by := successors(c, l); len(by) > 0 && c.Spec.Spec.Provider.Local != nil {
			return remedy.With(remedy.Refuse("%s: new host %s has the same address as %s, which is no longer in the spec but is still in the cluster", c.Spec.Path, strings.Join(by, ", "), l.Host.Name),
				remedy.Do("take the new host out of the spec and run \"up\" to remove %s", l.Host.Name).Then("then add the new host back and run \"up\" again"))
		}
	}
	if names := strings.Join(missing, ", "); names != "" {
		confirm := remedy.Join(remedy.Up(remedy.Do("to confirm the removal"), c.Spec.Path, missing...).Steps(), remedy.Do("or set spec.allowRemove: [%s]", names))
		if c.Etcd.Replacing != "" { // up refuses until a member without data is replaced.
			confirm = remedy.Do("to allow this, set spec.allowRemove: [%s]", names).Then("then run the same command again")
		}
		return remedy.With(remedy.Refuse("this run would remove %s: %s", what, names), confirm)
	}
	unnamed := func(l cluster.Leaver) bool { return !slices.Contains(r.Allow, l.Host.Name) }
	if r.KeepWorkers && len(c.Spec.Spec.Workers) == 0 && slices.ContainsFunc(c.Departing(), unnamed) {
		return remedy.With(remedy.Refuse("spec.workers is empty, so this run would remove every worker"),
			remedy.Do("if that is intended, run").Run("clusterctl", "up", c.Spec.Path, "--yes", "--allow-remove-all-workers"))
	}
	return nil
}

// missingFlags returns the flags without which an unattended run would refuse to remove the hosts.
func (r Removal) missingFlags(c *cluster.Model, removed []inventory.Host) []string {
	refusedWithout := func(unconfirmed func(inventory.Host) bool) bool {
		trial := Removal{Allow: slices.Clone(r.Allow), KeepWorkers: true, Postponed: r.Postponed}
		for _, l := range c.Leaving {
			if !unconfirmed(l.Host) {
				trial.Allow = append(trial.Allow, l.Host.Name)
			}
		}
		return trial.allows(c) != nil
	}
	if len(removed) == 0 || refusedWithout(func(inventory.Host) bool { return false }) { // No flag would help.
		return nil
	}
	var out []string
	for _, h := range removed {
		if h.Role != inventory.Worker && refusedWithout(func(o inventory.Host) bool { return o.Name == h.Name }) {
			out = append(out, "--allow-remove "+h.Name)
		}
	}
	if refusedWithout(func(o inventory.Host) bool { return o.Role == inventory.Worker }) {
		out = append(out, "--allow-remove-all-workers")
	}
	return out
}

// successors returns the hosts of the spec that have the address of one that leaves.
func successors(c *cluster.Model, l cluster.Leaver) (out []string) {
	for _, h := range c.Inventory.Hosts {
		if h.Address == l.Host.Address {
			out = append(out, h.Name)
		}
	}
	return out
}
