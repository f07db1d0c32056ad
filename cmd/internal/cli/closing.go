package cli

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/run"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// toldAs is told for a command that does more than apply the spec. The summary replaces the closing lines of up, and is
// used only after a success.
func (s *session) toldAs(summary string, r *run.Result, err error) error {
	if err != nil {
		summary = fmt.Sprintf("%q did not finish on cluster %s.", "clusterctl "+s.Invocation, s.Spec.Metadata.Name)
	}
	return s.finish(summary, r, err)
}

// rotate runs a rotation and reports what it changed in the state.
func (s *session) rotate(r rekey.Request, rotate func() (*run.Result, error)) error {
	before, _, err := s.State.Secrets()
	if err != nil {
		return err
	}
	result, err := rotate()
	if result == nil || err != nil {
		return s.toldAs("", result, err)
	}
	after, _, err := s.State.Secrets()
	if err != nil {
		return err
	}
	if s.Spec.Spec.Etcd.External != nil {
		r.Materials = slices.DeleteFunc(slices.Clone(r.Materials), func(m pki.Material) bool { return m == pki.Material(pki.EtcdCA) })
	}
	reissued, _ := reissuedCertificates(before, after)
	s.outcome.certificates, s.outcome.paused = &reissued, pausedRotation(s.Spec.File, r, after)
	return s.toldAs(rotationSummary(s.Spec.Metadata.Name, r, before, after), result, nil)
}

// pausedRotation returns the command that continues the first unfinished rotation of a request, or nil.
func pausedRotation(spec string, r rekey.Request, keys *pki.Secrets) remedy.Command {
	for _, m := range r.Materials {
		if !slices.Contains(keys.Unfinished(), m) {
			continue
		}
		op := pending.List(pending.Records{Spec: spec, Rotations: map[pki.Material]pki.Stage{m: keys.Stage(m)}})[0]
		switch {
		case r.Back:
			return op.Abandon
		case r.RestartPods && m == pki.Material(pki.ClusterCA) && keys.Stage(m) == pki.Introduced:
			return append(op.Resume, "--restart-pods")
		}
		return op.Resume
	}
	return nil
}

func rotationSummary(cluster string, r rekey.Request, before, after *pki.Secrets) string {
	var finished, unfinished []string
	for _, m := range r.Materials {
		switch {
		case m == pki.Leaves:
		case after.Stage(m) != pki.Idle:
			unfinished = append(unfinished, m.Title())
		case r.DropFormer && rekey.UsedByOthers(m) && before.Stage(m) == pki.Idle: // There was nothing to drop.
		default:
			finished = append(finished, m.Title())
		}
	}
	verb, noun := "Rotated the", "rotation"
	if r.Back {
		verb, noun = "Rolled back the rotation of the", "rollback"
	}
	var sentences []string
	if len(finished) > 0 {
		sentences = append(sentences, fmt.Sprintf("%s %s of cluster %s.", verb, enumerate(finished), cluster))
	}
	if len(unfinished) > 0 {
		sentences = append(sentences, fmt.Sprintf("The %s of the %s of cluster %s is paused until you take the step described above.", noun, enumerate(unfinished), cluster))
	}
	if len(sentences) > 0 {
		return strings.Join(sentences, " ")
	}
	reissued, all := reissuedCertificates(before, after)
	return fmt.Sprintf("Reissued %d of the %d certificates of cluster %s.", reissued, all, cluster)
}

func reissuedCertificates(before, after *pki.Secrets) (reissued, all int) {
	for _, f := range after.Fingerprints() {
		leaf, isCertificate := after.Leaf(f.Host, f.Name)
		if !isCertificate {
			continue
		}
		all++
		if previous, existed := before.Leaf(f.Host, f.Name); !existed || previous.Serial() != leaf.Serial() {
			reissued++
		}
	}
	return reissued, all
}

// enumerate joins words as in "a, b and c".
func enumerate(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}
