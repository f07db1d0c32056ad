package session

import (
	"cmp"
	"slices"

	"k8s.io/utils/ptr"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Records reads what earlier commands have left in the state. A model, which may be nil, corrects the state with what the
// hosts report. Only an unreadable journal is an error: the commands that own the other records report their damage.
func (s Session) Records(c *cluster.Model) (pending.Records, error) {
	id, _, _ := s.State.Identity()
	r := pending.Records{Spec: s.Spec.Path, Restore: ptr.Deref(id.Restore, state.Restore{}), Adoption: id.Adoption, Leaked: id.Leaked, Rotations: map[pki.Material]pki.Stage{}}
	if c != nil {
		r.UnrecordedUpgrade = unrecordedUpgrade(c, id.Bundles)
		r.Adoption, r.Unapplied, r.NewerData = c.Adoption, c.Etcd.UnappliedRestore.ID != "", c.NewerThanRestore()
		if c.Begun.ID == "" {
			r.Restore = c.Etcd.UnappliedRestore
		}
	}
	var keys *pki.Secrets
	if c != nil && c.Restore == nil { // Decoding the keys of a large cluster takes seconds.
		keys = c.Secrets
	} else {
		keys, _ = s.Keys()
	}
	if keys != nil {
		r.Recovering, r.DropsTokenKey = len(keys.LostAuthorities()) > 0, keys.Stage(pki.ServiceAccountKeys) == pki.Dropped
		for _, m := range keys.Unfinished() {
			r.Rotations[m] = keys.Stage(m)
		}
	}
	r.Reboot, _ = s.State.Reboot()
	r.Replacement, _ = s.State.Replacement()
	journal, err := s.State.Journal()
	if err == nil {
		r.Runs, err = journal.RunsFrom(pending.Settles)
	}
	r.Runs = slices.DeleteFunc(r.Runs, func(run state.Run) bool { return run.ID == s.runID })
	return r, err
}

// unrecordedUpgrade reports whether only some hosts run the spec's version, which no run with this state has applied.
func unrecordedUpgrade(c *cluster.Model, applied []state.BundleRecord) bool {
	version := c.Release.Of("kube-apiserver").Kubernetes
	return len(applied) > 0 && !slices.ContainsFunc(applied, func(b state.BundleRecord) bool { return b.Kubernetes == version }) &&
		slices.ContainsFunc(c.Inventory.Hosts, func(h inventory.Host) bool { return c.Running[h.Name]["kube-apiserver"] == version }) &&
		len(c.AwaitingUpgrade(c.Inventory.Hosts)) > 0
}

// Unfinished lists the operations that earlier commands have not ended.
func (s Session) Unfinished() ([]pending.Operation, error) {
	r, err := s.Records(nil)
	return pending.List(r), err
}

// IsPaused reports whether an upgrade is paused.
func (s Session) IsPaused() (bool, error) {
	r, err := s.Records(nil)
	_, paused := r.Pause()
	return paused, err
}

// Consult applies pending.Table to a command. An unreadable journal stops only the commands that must respect a pause.
func (s Session) Consult(c *cluster.Model, row command.Command) ([]pending.Operation, []finding.Finding, error) {
	r, err := s.Records(c)
	if rule := pending.RuleFor(pending.PausedUpgrade, row); err != nil && (rule == pending.Warn || rule == pending.Refuse) {
		return nil, nil, err
	}
	list := pending.List(r)
	return list, pending.Judge(list, row, s.Spec.Path), nil
}

// Admit is Consult for a command that has no plan with findings. It prints the warnings, unless it holds the lock.
func (s Session) Admit(c *cluster.Model, row command.Command) error {
	_, found, err := s.Consult(c, row)
	for _, f := range found {
		if !f.Blocks() && s.runID == "" {
			s.Advise("preflight", f.Problem())
		}
	}
	return cmp.Or(err, finding.Verdict(found))
}
