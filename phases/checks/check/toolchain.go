package check

import (
	"context"
	"fmt"

	"clusterctl/components/release"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// outdatedToolchains warns about each bundle that a rebuild would give security fixes of Go.
func outdatedToolchains(_ context.Context, in Input) []finding.Finding {
	var out []finding.Finding
	for _, b := range in.Bundles {
		if b != nil {
			out = append(out, outdatedToolchain(b.Kubernetes, b.OldestGo(), b.BuildCommand())...)
		}
	}
	return out
}

func outdatedToolchain(kubernetes, used string, build remedy.Command) []finding.Finding {
	if !release.GoLacksFixes(used, release.GoToolchain()) {
		return nil
	}
	return []finding.Finding{{
		Check: "go-toolchain", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("the Kubernetes %s bundle was built with %s, which lacks security fixes of %s", kubernetes, used, release.GoToolchain()),
		Remedy:  remedy.Do("rebuild the bundle, after which \"up\" restarts the components").Run(build...),
	}}
}
