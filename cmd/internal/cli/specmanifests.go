package cli

import (
	"errors"
	"fmt"
	"path/filepath"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/network"
	"clusterctl/provision/spec"
)

// manifestProblems returns the first problem of each entry in spec.addons.manifests, and of the CNI preset's values.
func manifestProblems(c *spec.Cluster) []spec.Problem {
	var out []spec.Problem
	files := source.Reader{Dir: filepath.Dir(c.File)}
	for i, m := range c.Spec.Addons.Manifests {
		if err := files.Check(m); err != nil {
			out = append(out, spec.Problem{Field: fmt.Sprintf("spec.addons.manifests[%d]", i), Message: err.Error()})
		}
	}
	if c.Spec.Network.IsPreset() {
		_, err := addon.PresetChart(c, files)
		if value, ok := errors.AsType[*network.ValueError](err); ok {
			out = append(out, spec.Problem{Field: value.Field(), Message: value.Reason})
		} else if err != nil {
			out = append(out, spec.Problem{Field: "spec.network.chart", Message: err.Error()})
		}
	}
	for i, p := range out {
		out[i].File, out[i].Line = c.InheritedFrom(p.Field)
	}
	return out
}
