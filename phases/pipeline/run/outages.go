package run

import (
	"errors"

	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/pipeline/session"
)

// withinReview extends a limit on outages to those that the saved plan does not name.
func (r *Run) withinReview(limit func(types.NamespacedName) error) func(types.NamespacedName) error {
	reviewed := r.Intent.Reviewed
	if reviewed == nil {
		return limit
	}
	return func(deployment types.NamespacedName) error {
		outage := &session.Impact{Outages: []check.Outage{{Kind: "Deployment", Namespace: deployment.Namespace, Name: deployment.Name}}}
		if len(session.Beyond(r.filtered(outage.Effects()), reviewed.Impact)) > 0 {
			return errors.New("the saved plan does not name this outage")
		}
		return limit(deployment)
	}
}
