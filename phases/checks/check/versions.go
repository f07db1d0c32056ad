package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// changedComponents names the artifacts that a plan installs from a rebuilt bundle of the same Kubernetes version.
func changedComponents(_ context.Context, in Input) ([]finding.Finding, error) {
	id, _, err := in.State.Identity()
	if err != nil {
		return nil, err
	}
	sent := map[string]bool{}
	for s := range engine.Each(in.Planned) {
		if a, ok := s.Want.(resource.Artifact); ok && s.Verb != plan.Check {
			sent[a.SHA256] = true
		}
	}
	var changes []artifactChange
	for _, b := range in.Bundles {
		applied, _ := cluster.RecordedManifest(id, b.Kubernetes, b.Arch)
		for _, old := range applied.Artifacts {
			if a, ok := b.Artifact(old.Name); ok && a.SHA256 != old.SHA256 && sent[a.SHA256] {
				changes = append(changes, artifactChange{old, a})
			}
		}
	}
	return describeChanges(changes, in.Cluster.Spec.Path), nil
}

type artifactChange struct{ from, to bundle.Artifact }

func describeChanges(changes []artifactChange, path string) (out []finding.Finding) {
	var versions, kept []string
	for _, c := range changes {
		text := fmt.Sprintf("%s %s -> %s", c.to.Name, c.from.Version, c.to.Version)
		if c.from.Version == c.to.Version {
			text = fmt.Sprintf("%s %s (rebuilt)", c.to.Name, c.to.Version)
		}
		versions = append(versions, text)
		// A shim lives as long as its pod. Kubernetes recreates a pod only if the name of its image changes.
		if c.to.Name == "containerd-shim-runc-v2" || c.to.Kind == release.Image && c.from.Reference == c.to.Reference {
			kept = append(kept, c.to.Name)
		}
	}
	list := func(names []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
	}
	if len(versions) > 0 {
		out = append(out, finding.Finding{Check: "component-versions", Severity: finding.SeverityWarning, Message: "the bundle has changed: " + list(versions)})
	}
	if len(kept) > 0 {
		out = append(out, finding.Finding{Check: "component-versions", Severity: finding.SeverityWarning,
			Message: "running pods keep the old " + list(kept) + " until their node is drained",
			Remedy:  remedy.Do("after this run, drain and reboot one node at a time").Run("clusterctl", "reboot", path)})
	}
	return out
}

// deprecatedSettings warns about settings that a later Kubernetes version removes.
func deprecatedSettings(_ context.Context, in Input) []finding.Finding {
	s := in.Cluster.Spec.Spec
	return append(deprecatedProxyMode(s.Network.KubeProxy), unservedAPIs(s.Kubernetes.Version, s.Kubernetes.APIServerArgs["runtime-config"])...)
}

func deprecatedProxyMode(mode string) []finding.Finding {
	if mode != "ipvs" {
		return nil
	}
	return []finding.Finding{{Check: "deprecated-settings", Severity: finding.SeverityWarning,
		Message: "kube-proxy's ipvs mode is deprecated: Kubernetes plans to disable it in 1.40 and to remove it in 1.43",
		Remedy:  remedy.Do("before Kubernetes 1.40, set spec.network.kubeProxy: nftables")}}
}

func endOfLife(kubernetes string, now time.Time) []finding.Finding {
	day, passed := release.EndOfLife(kubernetes, now)
	if !passed {
		return nil
	}
	return []finding.Finding{{Check: "end-of-life", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("Kubernetes %s gets no security fixes, because upstream's support for its minor version ended on %s", kubernetes, day),
		Remedy:  remedy.Do("set spec.kubernetes.version to the next minor version")}}
}
