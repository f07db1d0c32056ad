package cli

import (
	"fmt"
	"path/filepath"

	"clusterctl/components/addon/source"
	"clusterctl/provision/spec"
)

// manifestProblems returns the first problem of each entry in spec.addons.manifests.
func manifestProblems(c *spec.Cluster) []spec.Problem {
	var out []spec.Problem
	files := source.Reader{Dir: filepath.Dir(c.File)}
	for i, m := range c.Spec.Addons.Manifests {
		if err := files.Check(m); err != nil {
			out = append(out, spec.Problem{Field: fmt.Sprintf("spec.addons.manifests[%d]", i), Message: err.Error()})
		}
	}
	return out
}
