package gcp

import (
	"fmt"
	"strings"
)

// LiveFields are the inputs of an instance that can change while it runs, and the outputs that follow from them.
func LiveFields() []string {
	return []string{"labels", "effectiveLabels", "pulumiLabels", "terraformLabels", "labelFingerprint", "tags", "tagsFingerprint"}
}

// Permanent reports whether a resource cannot be replaced under a running cluster.
func Permanent(cluster, typ, name string) bool {
	return typ == networkType || typ == subnetworkType || typ == addressType && name == cluster+"-api"
}

// SSHSources returns the ranges from which a resource with these inputs allows SSH.
func SSHSources(inputs map[string]any) []string {
	if name, _ := inputs["name"].(string); !strings.HasSuffix(name, "-tcp-22-ssh") {
		return nil
	}
	var out []string
	ranges, _ := inputs["sourceRanges"].([]any)
	for _, r := range ranges {
		out = append(out, fmt.Sprint(r))
	}
	return out
}
