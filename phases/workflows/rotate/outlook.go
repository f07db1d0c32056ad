package rotate

import (
	"slices"
	"time"

	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/pki"
)

// foresee records what the whole command does, for the plan that the operator confirms.
func (w *Workflow) foresee(request rekey.Request) error {
	stored, err := w.Keys()
	if err != nil {
		return err
	}
	revokes := request.Revokes
	stages := rekey.Foresee(stored, request)
	w.outlook = &run.Outlook{RestartsPods: stages.RestartsPods}
	if len(stages.Turns) > 0 {
		w.outlook.Last = new(w.intent)
		w.outlook.Last.KeyChange.Apply = func(s *pki.Secrets, in inputs.Sources) error {
			for _, turn := range stages.Turns {
				if err := turn(s, in); err != nil {
					return err
				}
			}
			return nil
		}
	}
	if stages.EndsKubeconfigs {
		admin, _ := stored.Leaf("", pki.Admin) // The CA that signs for the hosts has issued it.
		signerEnds := !request.Back && stored.Stage(pki.Material(pki.ClusterCA)) != pki.Switched
		what := "the kubeconfigs of the previous cluster CA"
		if request.Back {
			what = "the kubeconfigs of the new cluster CA"
		}
		w.outlook.Withdrawals = append(w.outlook.Withdrawals, withdrawal.Withdrawal{What: what, Unseen: "copies of admin.kubeconfig, and kubeconfigs that the history lacks",
			Users: w.holders(func(issuer string) bool { return revokes || issuer == "" || (issuer == admin.Issuer()) == signerEnds })})
	}
	if stages.EndsTokens {
		w.outlook.Withdrawals = append(w.outlook.Withdrawals, withdrawal.Withdrawal{What: "the tokens of the dropped service account key", Unseen: "clients that keep such a token"})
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
