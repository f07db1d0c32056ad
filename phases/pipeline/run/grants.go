package run

import (
	"slices"

	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
)

// newGrants returns the roles that a plan gives to new subjects: first those of spec.access, then those of the spec's add-ons.
// It omits the bindings of bundled components, which the author of a spec does not choose.
func newGrants(addons []addon.Addon, planned []engine.Planned) []resource.Grant {
	steps := map[resource.Key]plan.Step{}
	for s := range engine.Each(planned) {
		if s.Key.Kind == resource.KindManifest && (s.Verb == plan.Create || s.Verb == plan.Update) {
			steps[s.Key] = s
		}
	}
	var access, own []resource.Grant
	for _, a := range addons {
		for _, o := range a.Objects {
			switch grant := newGrant(steps[o.Key()]); {
			case len(grant.Subjects) == 0:
			case a.Own:
				own = append(own, grant)
			case a.Title == addon.AccessTitle:
				access = append(access, grant)
			}
		}
	}
	return append(access, own...)
}

// newGrant has no subjects if the step grants nothing new.
func newGrant(s plan.Step) resource.Grant {
	m, ok := s.Want.(resource.Manifest)
	if !ok {
		return resource.Grant{}
	}
	grant := resource.GrantOf(m.Object)
	if grant == nil {
		return resource.Grant{}
	}
	if live := s.Have.Grant; live != nil && live.Role == grant.Role {
		grant.Subjects = slices.DeleteFunc(grant.Subjects, func(subject string) bool { return slices.Contains(live.Subjects, subject) })
	}
	if m.Private && len(grant.Subjects) > 0 {
		grant.Subjects = []string{diff.Hidden}
	}
	return *grant
}
