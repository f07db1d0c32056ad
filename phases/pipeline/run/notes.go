package run

import (
	"errors"
	"fmt"

	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// noteAddons says which parts of the add-ons the plan cannot compare or does not apply, such as a CRD of another release.
func (r *Run) noteAddons() {
	c := r.Model()
	if err := r.Observed.APIError; err != nil {
		r.Notes = remedy.Notes(fmt.Sprintf("%v; the plan lists all objects that clusterctl manages, because it cannot tell which of them differ from the spec", err))
	}
	for _, a := range c.OurAddons() {
		for _, o := range a.Objects {
			if release, ok := o.(resource.Release); ok && release.Unrendered && !c.Running.None() {
				r.Note(remedy.Problemf("this plan omits deletions, because the objects of Helm release %s are not known until its chart renders", release.Title()).
					With(remedy.Do("if you removed objects from the spec, run \"up\" twice to delete them")))
			}
			fact := r.Observed.Facts[o.Key()]
			if fact.Hint != "" {
				r.Notef("%s", fact.Hint)
			}
			if a.Own && fact.Note != "" {
				r.Note(remedy.Problem{Cause: fact.Note, Steps: fact.Remedy()}.ForSpec(r.Spec.Path))
			}
		}
	}
}

// noteSpec names the settings that will not have the effect that the spec suggests.
func (r *Run) noteSpec() {
	c := r.Model()
	if c.Spec.Spec.Provider.WorkloadIdentity() != nil && !c.ServesMinor(spec.CredentialInjectionMinor) {
		r.Notef("before Kubernetes 1.36, workloadIdentity does not inject credentials, so pods need their own token volume (docs/providers/workload-identity.md)")
	}
	for _, name := range c.Foreign {
		r.Notef("add-on %s was installed outside clusterctl and will be left unchanged", name)
	}
	if r.Intent.Instead != "" {
		r.Notef("the spec still has version %s; change it to %s after the upgrade, or \"up\" will reject the spec as a downgrade", r.Intent.Instead, c.Spec.Spec.Kubernetes.Version)
		if base, line := r.Spec.InheritedFrom("spec.kubernetes.version"); base != "" {
			r.Notef("the version is set in %s:%d; a change there affects every cluster that extends that file", base, line)
		}
	}
}

// noteSchedulable says that the first worker, or the removal of the last one, does not change the control planes' taint.
func (r *Run) noteSchedulable() {
	c := r.Model()
	had, has := len(c.Before.Workers()) > 0, len(c.Inventory.Workers()) > 0
	switch {
	case c.Spec.Spec.ControlPlane.Schedulable != nil || len(c.Before.Hosts) == 0 || had == has:
	case has && c.Spec.PlanesSchedulable():
		r.Note(remedy.Problemf("the control-plane nodes stay schedulable").With(remedy.Do("to reserve them for the control plane, set spec.controlPlane.schedulable: false")))
	case !has && !c.Spec.PlanesSchedulable():
		r.Note(remedy.Problemf("the control-plane nodes stay unschedulable").With(remedy.Do("to run workloads on them, set spec.controlPlane.schedulable: true")))
	}
}

// noteLeavers names the removed hosts that cannot be cleaned up.
func (r *Run) noteLeavers() {
	c := r.Model()
	for _, l := range c.Departing() {
		name, ownsMachines := l.Host.Name, c.Spec.Spec.Provider.MakesHosts()
		note := name + " will be removed from the cluster; its systemd services will keep running, because clusterctl has no SSH address for the host"
		if err := r.Observed.Away[name]; err != nil {
			note = fmt.Sprintf("%s will be removed from the cluster; its systemd services will not be stopped, because the host cannot be reached (%v)", name, err)
			if taken, ok := errors.AsType[*cluster.SucceededError](err); ok {
				note = fmt.Sprintf("%s will be removed from the cluster; the machine will not be cleaned up, because its address was reassigned to %s; %s", name, taken.By,
					remedy.Do("if the removed machine is still running, shut it down"))
			}
		}
		if names := successors(c, l); len(names) > 0 && !l.Away && l.Host.Address.IsValid() && !ownsMachines {
			r.Notef("%s is renamed to %s: the machine leaves the cluster, and joins again under its new name", name, names[0])
		}
		if ownsMachines && l.Host.SSH.Address != "" {
			continue // The plan deletes its machine, or says that it is kept.
		} else if c.OnStandby(name) {
			note = name + " is on standby; it will be started, cleaned up and removed from the cluster"
		}
		if l.Away && !r.Observed.Facts[resource.NoNode{Name: name}.Key()].Terminating { // Otherwise, only its Node is left, which the plan explains.
			r.Notes = append(r.Notes, remedy.Problem{Cause: note})
		}
	}
	if err := r.Observed.EtcdError; err != nil {
		r.Notef("etcd membership was not checked; %v", err)
	}
	for _, h := range c.PostponedJoins() {
		r.Notef("%s can join etcd only after the expired certificates are renewed; the command then shows another plan", h.Name)
	}
}

// noteKept names the objects that have left the spec, but stay because they hold data.
func (r *Run) noteKept() {
	c := r.Model()
	if c.Purge || !phases.Has(r.Intent.runbook(), "addons") { // Without that phase, all objects look obsolete.
		return
	}
	for _, o := range c.Obsolete {
		if kind, _, _ := o.Object(); o.Data != "" && (o.Class == "" || kind.Kind == "StorageClass") { // A provisioner goes with its class.
			r.Note(remedy.Problemf("%s is no longer in the spec but will be kept; %s", o.Title(), o.Data).
				With(remedy.Do("to delete the %s anyway", kind.Kind).Run("clusterctl", "up", c.Spec.Path, "--purge")))
		}
	}
}

// noteDefaults adds a line for each default that the run changes, and one for those that it has to leave pending.
func (r *Run) noteDefaults() {
	c := r.Model()
	for _, text := range check.DescribeDefaults(c, c.NewDefaults) {
		r.Notef("new default: %s", text)
	}
	if r.Intent.keepDefaults && len(check.DescribeDefaults(c, c.Format.Pending)) > 0 {
		r.Note(remedy.Problemf("the new defaults that affect workloads stay pending during a repair").
			With(remedy.Do("to apply them when the cluster is healthy").Run("clusterctl", "up", c.Spec.Path)))
	}
}

// noteUndrained names the nodes whose pods the final plan does not move.
func (r *Run) noteUndrained() {
	for s := range engine.Each(r.Planned) {
		if s.Verb == plan.Drain && r.silent(s.Key.Name) {
			r.Notef("%s will only be cordoned, because its kubelet does not report and cannot stop its pods", s.Key.Name)
		}
	}
	for _, name := range cluster.Undrained(r.Model()) {
		if !r.LeftOut(name) {
			r.Notef("%s will not be drained before its kubelet restarts: no other node for its pods is reachable, Ready and schedulable", name)
		}
	}
}

// noteUnfinished says what the run does with each unfinished operation that does not block it.
func (r *Run) noteUnfinished() {
	if r.Intent.Diagnostic {
		return
	}
	for _, op := range r.Unfinished {
		r.Notes = append(r.Notes, op.Notes(r.Intent.Command)...)
	}
}
