package run

import (
	"context"
	"fmt"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// AddonPolicy says how a run treats the spec's own add-ons, which depend on files, variables and chart repositories.
type AddonPolicy uint8

// Values of AddonPolicy.
const (
	ApplyAddons      AddonPolicy = iota
	ApplyValidAddons             // like KeepAddons if an add-on cannot be read, or the API server rejects one of its objects
	KeepAddons                   // see cluster.Request.KeepsAddons
)

// inspectValidAddons is inspect, and leaves invalid add-ons pending if the intent allows that.
func inspectValidAddons(ctx context.Context, s session.Session, intent Intent, checks Checks) (*Run, error) {
	r, why := inspect(ctx, s, intent, checks)
	if intent.Addons != ApplyValidAddons {
		return r, why
	}
	if why == nil {
		if why = rejectedAddon(r.Planned); why == nil {
			return r, nil
		}
		r.Close()
	}
	intent.Addons = KeepAddons
	r, err := inspect(ctx, s, intent, checks)
	if err == nil {
		s.Advise("addons", pendingAddons(s, why))
	}
	return r, err
}

// rejectedAddon returns an error if the API server has rejected an object of the spec's add-ons in a dry run.
func rejectedAddon(planned []engine.Planned) error {
	for s := range engine.Each(planned) {
		if m, ok := s.Want.(resource.Manifest); ok && s.Have.Rejected && (m.Source != "" || m.Helm) {
			return fmt.Errorf("%s: %s", m.Describe(), s.Have.Detail)
		}
	}
	return nil
}

func pendingAddons(s session.Session, why error) remedy.Problem {
	return remedy.Problemf("this command leaves the spec's add-ons pending: %v", why).
		With(remedy.Do("after correcting this, apply them").Run("clusterctl", "up", s.Spec.Path))
}
