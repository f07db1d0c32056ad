package run

import "context"

// noteEstimate says how long the plan's rollouts take, and what limits them.
func (r *Run) noteEstimate(ctx context.Context) {
	if r.Observed.APIError != nil || r.Observed.Nodes == nil {
		return
	}
	r.Estimate = r.Env.Estimate(ctx, r.Env.Sequences(r.Planned))
	r.Notes = append(r.Notes, r.Estimate.Notes()...)
}
