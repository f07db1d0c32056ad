package cli

import (
	"errors"
	"fmt"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/network"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// manifestProblems returns the first problem of each entry in spec.addons.manifests, and of the CNI preset's values.
func manifestProblems(c *spec.Cluster) []spec.Problem {
	var out []spec.Problem
	files := source.ReaderOf(c)
	for i, m := range c.Spec.Addons.Manifests {
		if err := files.Check(m); err != nil {
			out = append(out, specProblem(fmt.Sprintf("spec.addons.manifests[%d]", i), err))
		}
	}
	if c.Spec.Network.IsPreset() {
		_, err := addon.PresetChart(c, files)
		if value, ok := errors.AsType[*network.ValueError](err); ok {
			out = append(out, spec.Problem{Field: value.Field(), Message: value.Reason})
		} else if err != nil {
			out = append(out, specProblem("spec.network.chart", err))
		}
	}
	for i, p := range out {
		out[i].File, out[i].Line = c.InheritedFrom(p.Field)
	}
	return out
}

// addPresetWarnings adds the conflicts between the CNI preset's values to the warnings of a spec.
func addPresetWarnings(c *spec.Cluster) {
	if !c.Spec.Network.IsPreset() {
		return
	}
	chart, err := addon.PresetChart(c, source.ReaderOf(c))
	if err != nil {
		return // The commands that need the chart report the error.
	}
	for _, conflict := range network.Conflicts(c, chart.Values) {
		p := spec.Problem{Field: conflict.Field(), Message: conflict.Reason, BlocksUp: true}
		p.File, p.Line = c.Position(p.Field)
		c.Warnings = append(c.Warnings, p)
	}
}

// specProblem returns an error as a problem of a field.
func specProblem(field string, err error) spec.Problem {
	problem := remedy.Explain(err).Merge()
	return spec.Problem{Field: field, Message: problem.Cause, Suggestion: problem.Steps}
}
