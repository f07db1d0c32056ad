package run

import (
	"encoding/json"
	"maps"
	"slices"

	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision/prose"
	"clusterctl/provision/spec"
)

// commandDigests returns the value of SavedPlan.Commands. Without keys, the digests are empty.
func commandDigests(s *spec.Cluster, keys *pki.Secrets) map[string]string {
	commands, out := s.Commands(), map[string]string{}
	if checks := s.Spec.UpgradePolicy.Checks; len(checks) > 0 { // A check without a command also protects a rollout.
		text, _ := json.Marshal(checks) // A spec that was decoded also encodes.
		commands["spec.upgradePolicy.checks"] = []string{string(text)}
	}
	for field, values := range commands {
		out[field] = keyedDigest(keys, values)
	}
	return out
}

// checkCommands precedes the survey, which already runs proxyCommand and signCommand. A nil plan allows everything.
func (p *SavedPlan) checkCommands(s session.Session) error {
	if p == nil {
		return nil
	}
	keys, _, err := s.State.Secrets()
	if err != nil {
		return err
	}
	return p.checkSpec(s.Spec, keys)
}

// checkSpec refuses another version, another cluster, and a command that was added, changed or removed. keys is nil for a new cluster.
func (p *SavedPlan) checkSpec(s *spec.Cluster, keys *pki.Secrets) error {
	switch {
	case p.Version != savedPlanVersion:
		return p.refuse(s, "it was made by another release of clusterctl")
	case p.UID != "" && (keys == nil || p.UID != keys.ClusterUID()):
		return p.refuse(s, "it was made for another cluster with the same name")
	case p.UID == "": // The plan had no key, so the spec stands for its commands.
		if len(s.Commands())+len(p.Commands) > 0 && !p.sameSpec(s) {
			return p.refuse(s, "it creates the cluster, and the spec has changed since")
		}
		return nil
	}
	now, changed := commandDigests(s, keys), map[string]bool{}
	for _, digests := range []map[string]string{now, p.Commands} {
		for field := range digests {
			if now[field] != p.Commands[field] {
				changed[field] = true
			}
		}
	}
	if len(changed) > 0 {
		return p.refuse(s, "the cluster's keys or these fields have changed since: "+prose.Few(slices.Sorted(maps.Keys(changed))))
	}
	return nil
}
