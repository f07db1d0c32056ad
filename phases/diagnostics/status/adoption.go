package status

import (
	"slices"
	"time"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// Adoption is an adoption from kubeadm that was neither finalized nor rolled back.
type Adoption struct {
	Stage state.AdoptionStage `json:"stage"`
	Since time.Time           `json:"since"`
	// RollbackUntil is when the first of kubeadm's certificates expires. It is omitted once finalizing has started.
	RollbackUntil time.Time    `json:"rollbackUntil,omitzero"`
	Message       string       `json:"message"`
	Remedy        remedy.Steps `json:"remedy"`

	resume *remedy.Repair
}

// advise returns a problem with its remedy. While an adoption is unfinished, other commands are refused, so only the
// adoption's own remedy applies.
func (a *Adoption) advise(f finding.Finding) finding.Finding {
	if a != nil && len(f.Remedy) > 0 && (a.Stage == state.Converting || a.Stage == state.RollingBack) {
		f.Remedy, f.Repair = a.Remedy, a.resume
	}
	return f
}

// withoutUnconverted removes the inactive units from a host's vitals while an adoption is unfinished. kubeadm's pods
// run in their place, and the checks of etcd and the API report a component that runs in neither form.
func withoutUnconverted(a *state.Adoption, v observe.Vitals) observe.Vitals {
	if a != nil && (a.Stage == state.Converting || a.Stage == state.RollingBack) {
		v.Inactive = slices.DeleteFunc(slices.Clone(v.Inactive), func(u observe.InactiveUnit) bool { return u.State == "inactive" && u.Name != "kubelet.service" })
	}
	return v
}

func adoptionOf(c *cluster.Model) *Adoption {
	a := c.Adoption
	if a == nil {
		return nil
	}
	out := &Adoption{Stage: a.Stage, Since: a.Since, Remedy: pending.CloseAdoption(*a, c.Spec.Path), Message: "the adoption from kubeadm is open"}
	out.resume = pending.List(pending.Records{Spec: c.Spec.Path, Adoption: a})[0].Repair(remedy.Do("finish the adoption or its rollback"))
	if a.Stage != state.Converted {
		out.Message += " and unfinished"
	}
	if c.Reversible() && !a.Expires.IsZero() {
		out.RollbackUntil = a.Expires
		out.Message += ", and can be rolled back until " + a.Expires.Format(time.DateOnly)
	}
	return out
}
