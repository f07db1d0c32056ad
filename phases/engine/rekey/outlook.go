package rekey

import (
	"cmp"
	"slices"

	"clusterctl/components/network"
	"clusterctl/phases/model/inputs"
	"clusterctl/pki"
)

// Outlook is what one command does over all of its stages.
type Outlook struct {
	// Turns change every file that any stage changes. They are for a preview, and are empty if one run does everything.
	Turns           []inputs.Turn
	RestartsPods    bool
	EndsKubeconfigs bool // those that the previous cluster CA has signed, or after a rollback the new one
	EndsTokens      bool
}

// Foresee returns the outlook of a request. A revocation finishes the open rotations, and then runs a whole one of each
// material that it does not resume.
func Foresee(stored *pki.Secrets, r Request) (out Outlook) {
	revokes := r.Revokes
	for _, m := range r.Materials {
		stage, isCA := stored.Stage(m), m == pki.Material(pki.ClusterCA)
		ends := false // the trust in what others hold
		switch {
		case m == pki.Leaves, stage == pki.Dropped && !revokes, stage == pki.Idle && r.Back:
		case r.Back && UsedByOthers(m): // The command goes back one stage.
			ends = stage == pki.Introduced && (!isCA || !stored.Announced())
			out.Turns = append(out.Turns, func(s *pki.Secrets, _ inputs.Sources) error { return s.Back(m) })
		case r.Back:
			out.Turns = append(out.Turns, func(s *pki.Secrets, in inputs.Sources) error { return rollBackWholly(s, m, in) })
		case !revokes && UsedByOthers(m) && (stage == pki.Switched || stage == pki.Idle && r.DropFormer):
			ends = stage == pki.Switched && r.DropFormer
		case !revokes && isCA && !r.AtOnce && !stored.Announced(): // The command pauses after its first run.
		default:
			resumed := slices.Contains(r.Resumed, m)
			ends = revokes || isCA
			out.RestartsPods = out.RestartsPods || isCA && r.RestartPods && (!resumed || stage == pki.Introduced)
			out.Turns = append(out.Turns, func(s *pki.Secrets, in inputs.Sources) error {
				var err error
				if revokes && stage != pki.Idle && !resumed {
					err = finishWholly(s, m, in)
				}
				if err == nil && s.Stage(m) == pki.Idle {
					err = introduce(s, m, in)
				}
				if revokes || !UsedByOthers(m) {
					return cmp.Or(err, finishWholly(s, m, in))
				}
				return cmp.Or(err, s.Promote(m, in.Now))
			})
		}
		out.EndsKubeconfigs = out.EndsKubeconfigs || ends && isCA
		out.EndsTokens = out.EndsTokens || ends && m == pki.ServiceAccountKeys
	}
	return out
}

func finishWholly(s *pki.Secrets, m pki.Material, in inputs.Sources) error {
	if s.Stage(m) == pki.Introduced {
		forgetLeaves(s, m, in)
	}
	return cmp.Or(s.Promote(m, in.Now), s.Drop(m), s.Finish(m))
}

func rollBackWholly(s *pki.Secrets, m pki.Material, in inputs.Sources) (err error) {
	forgetLeaves(s, m, in)
	for err == nil && (s.Stage(m) == pki.Introduced || s.Stage(m) == pki.Switched) {
		err = s.Back(m)
	}
	return err
}

// forgetLeaves removes the certificates of a CA, which would keep it from being dropped. They are issued again after the turn.
func forgetLeaves(s *pki.Secrets, m pki.Material, in inputs.Sources) {
	s.Prune(slices.DeleteFunc(network.Certificates(in.Spec, in.Inventory), func(r pki.Request) bool { return pki.Material(r.CA) == m }))
}
