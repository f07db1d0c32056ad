package rotate

import (
	"context"
	"slices"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// outlook is what a command does after its first run.
type outlook struct {
	last         *run.Intent // leads from the present cluster to the end of the command; may be nil
	restartsPods bool
	withdrawals  []withdrawal.Withdrawal
}

func (o *outlook) impact(ctx context.Context, r *run.Run) *session.Impact {
	out := &session.Impact{}
	if o.last != nil {
		out = r.Foresee(ctx, *o.last)
	}
	if o.restartsPods {
		c := r.Model()
		nodes := inventory.Inventory{Hosts: c.InScope(c.Inventory.Nodes())}
		out.Restarts = append(out.Restarts, session.Interruption{Component: "pods", Hosts: nodes.Names()})
	}
	out.Withdrawals = append(out.Withdrawals, o.withdrawals...)
	return out
}

// addLaterRestarts counts each unit that the first stage starts as restarted, because a later stage may restart it.
func addLaterRestarts(r *run.Run, impact *session.Impact) {
	for s := range engine.Each(r.Planned) {
		added := slices.ContainsFunc(impact.Added, func(h inventory.Host) bool { return h.Name == s.Key.Host })
		if s.Key.Kind == resource.KindUnit && s.Verb == plan.Start && !s.OnlyRereads() && !added {
			s.Verb = plan.Restart
			run.AddInterruption(impact, s)
		}
	}
}

// foresee records what the whole command does, for the plan that the operator confirms.
func (w *Workflow) foresee(request rekey.Request) error {
	stored, err := w.Keys()
	if err != nil {
		return err
	}
	revokes := request.Revokes
	stages := rekey.Foresee(stored, request)
	w.outlook = &outlook{restartsPods: stages.RestartsPods}
	if len(stages.Turns) > 0 {
		last := w.intent
		last.Impact = addLaterRestarts
		last.Inputs = w.inputs(func(s *pki.Secrets, in inputs.Sources) error {
			for _, turn := range stages.Turns {
				if err := turn(s, in); err != nil {
					return err
				}
			}
			return nil
		})
		w.outlook.last = &last
	}
	if stages.EndsKubeconfigs {
		admin, _ := stored.Leaf("", pki.Admin) // The CA that signs for the hosts has issued it.
		signerEnds := !request.Back && stored.Stage(pki.Material(pki.ClusterCA)) != pki.Switched
		what := "the kubeconfigs of the previous cluster CA"
		if request.Back {
			what = "the kubeconfigs of the new cluster CA"
		}
		w.outlook.withdrawals = append(w.outlook.withdrawals, withdrawal.Withdrawal{Code: "kubeconfigs", What: what, Unseen: "copies of admin.kubeconfig, and kubeconfigs that the history lacks",
			Users: w.holders(func(issuer string) bool { return revokes || issuer == "" || (issuer == admin.Issuer()) == signerEnds })})
	}
	if stages.EndsTokens {
		w.outlook.withdrawals = append(w.outlook.withdrawals, withdrawal.Withdrawal{Code: "tokens", What: "the tokens of the dropped service account key", Unseen: "clients that keep such a token"})
	}
	return nil
}

// holders returns the users to whom the history shows an unexpired kubeconfig. Earlier releases recorded no issuer.
func (w *Workflow) holders(affected func(issuer string) bool) (users []string) {
	runs, err := w.State.History(0)
	if err != nil {
		w.Warnf("certificates", "cannot list the holders of kubeconfigs: %v", err)
	}
	for _, r := range runs {
		if c := r.Credential; c != nil && c.Expires.After(time.Now()) && affected(c.Issuer) {
			users = append(users, c.User)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}
