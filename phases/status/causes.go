package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/observe"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Codes of the problems that explain others. CrashCode is followed by the name of the unit.
const (
	CrashCode = "crash-loop/"
	oldCACode = "outdated-ca"
)

// IsCause reports whether a problem is likely to cause others.
func IsCause(f finding.Finding) bool {
	return f.Code == oldCACode || f.Code == "revocation" || strings.HasPrefix(f.Code, CrashCode)
}

// crashes reports the units of a host that are in a crash loop, each with its last fatal error.
func crashes(ctx context.Context, e *engine.Env, h Host) (out []finding.Finding) {
	for unit, start := range observe.ReadStarts(h.answer) {
		if loop, ok := errors.AsType[*remedy.Error](engine.Restless(map[string]observe.Start{unit: start})); ok {
			out = append(out, finding.Finding{Host: h.Name, Code: CrashCode + unit, Remedy: journal(e.Cluster.Spec.Path, h.Name, unit),
				Message: fmt.Sprintf("%s: %v%s", h.Name, loop.Err, e.LastError(ctx, h.Name, unit))})
		}
	}
	return out
}

// blameOldCAs replaces the problems of a worker that has missed a CA rotation with that cause.
func (s *Status) blameOldCAs(specPath string, trusted []byte, note func(finding.Finding)) {
	for _, h := range s.Hosts {
		_, sum, reported := strings.Cut(h.answer, "\ncluster-ca ")
		onHost := func(f finding.Finding) bool { return f.Host == h.Name }
		if !reported || strings.HasPrefix(sum, resource.Sum(trusted)) || s.Adoption != nil || h.Role != string(inventory.Worker) || !slices.ContainsFunc(s.Problems, onHost) {
			continue
		}
		s.Problems = slices.DeleteFunc(s.Problems, onHost)
		note(finding.Finding{Host: h.Name, Code: oldCACode, Message: h.Name + ": the node is unhealthy, and the host does not have the current cluster CA; it has probably missed a rotation",
			Remedy: remedy.Textf("install the current certificates: clusterctl up %s", specPath)})
	}
}

// byCause sorts causes before other problems.
func byCause(a, b finding.Finding) int {
	switch {
	case IsCause(a) == IsCause(b):
		return cmp.Compare(a.Message, b.Message)
	case IsCause(a):
		return -1
	}
	return 1
}
