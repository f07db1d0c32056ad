package check

import (
	"context"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// rejectedManifests reports the objects of manifests and charts that the API server rejected in a dry run. A rejection is
// an error only if the run is certain to fail on it, and repairs nothing before it gets there.
func rejectedManifests(_ context.Context, in Input) []finding.Finding {
	return append(rejections(in.Planned, in.Cluster.Spec.Path), rejectedBuiltIns(in)...)
}

// rejectedBuiltIns reports the rejections of clusterctl's own objects that no earlier step resolves: all at the start
// or the end of an adoption, and otherwise that of another address for cluster DNS.
func rejectedBuiltIns(in Input) (out []finding.Finding) {
	for s := range engine.Each(in.Planned) {
		m, ok := s.Want.(resource.Manifest)
		if !ok || !s.Have.Rejected || fromSpec(m) {
			continue
		}
		f := finding.Finding{Check: "manifests", Severity: finding.SeverityError, Message: m.Describe() + ": " + s.Have.Detail}
		switch {
		case m.Key().Name == "Service/kube-system/kube-dns" && s.Have.Cause != resource.Denied && s.Have.Cause != resource.Dependent && restartsKubelet(in):
			f.Remedy = remedy.Do("set spec.addons.dns.address to the cluster IP of the Service").
				Then("to move cluster DNS to a free address, delete the Service, and recreate all pods after the run")
		case in.Cluster.StartsAdoption() || in.Cluster.FinalizesAdoption():
			f.Remedy = remedy.Do("exempt the object from the rule that rejects it, or remove the object that conflicts with it")
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}

func restartsKubelet(in Input) bool {
	for s := range engine.Each(in.Planned) {
		if s.Key.Name == "kubelet.service" && s.Interrupts() {
			return true
		}
	}
	return false
}

func rejections(planned []engine.Planned, specPath string) []finding.Finding {
	var out []finding.Finding
	var before precedingSteps
	for _, phase := range planned {
		for _, wave := range phase.Waves {
			var release resource.Release
			for s := range engine.Each([]engine.Planned{{Waves: []engine.PlannedWave{wave}}}) {
				if r, ok := s.Want.(resource.Release); ok {
					release = r
				}
				m, ok := s.Want.(resource.Manifest)
				if !ok || !s.Have.Rejected || !fromSpec(m) || m.Once {
					before.add(s)
					continue
				}
				f := finding.Finding{Check: "manifests", Severity: finding.SeverityError, Message: m.Describe() + ": " + s.Have.Detail,
					Remedy: s.Have.Remedy().ForSpec(specPath)}
				if m.Helm {
					f.Message = "Helm release " + kube.ReleaseOf(m.Object) + ": " + f.Message
				}
				if slices.Contains(release.Provisional, m.Key().Name) || before.mayResolve(m, s.Have.Cause) {
					f.Severity = finding.SeverityWarning
					if len(f.Remedy) > 0 {
						f.Remedy = f.Remedy.After("if the earlier steps of this run do not resolve this, ")
					}
					before.add(s)
				}
				out = append(out, f)
			}
			restores := release.Name == "" && slices.ContainsFunc(before.sameAddon, func(m resource.Manifest) bool { return m.Helm })
			before.cluster = before.cluster || restores
			before.earlierAddons, before.sameAddon = append(before.earlierAddons, before.sameAddon...), nil
		}
	}
	return out
}

// fromSpec is false for the objects of built-in add-ons.
func fromSpec(m resource.Manifest) bool { return m.Source != "" || m.Helm }

// precedingSteps is what a run changes before it applies an object.
type precedingSteps struct {
	cluster       bool // hosts, etcd, built-in add-ons or the drift of a release; that may be a repair, or an upgrade of the API server
	earlierAddons []resource.Manifest
	sameAddon     []resource.Manifest
}

func (p *precedingSteps) add(s plan.Step) {
	switch want := s.Want.(type) {
	case resource.Release, resource.Node:
	case resource.Hook:
		p.sameAddon = append(p.sameAddon, want.Object)
	case resource.Manifest:
		p.sameAddon = append(p.sameAddon, want)
		p.cluster = p.cluster || !fromSpec(want) && want.Object.GetKind() != "Namespace" // an add-on's namespace has no source
	default:
		p.cluster = true
	}
}

// mayResolve reports whether the steps may make the API server accept m.
func (p *precedingSteps) mayResolve(m resource.Manifest, cause resource.Cause) bool {
	all := slices.Concat(p.earlierAddons, p.sameAddon)
	switch {
	case p.cluster, cause == resource.Allocated: // The run may free a Service's address or node port.
		return true
	case cause == resource.Dependent:
		return len(all) > 0
	case cause == resource.Denied: // An earlier add-on may start an operator that defines the kind or changes the rule.
		return len(p.earlierAddons) > 0 || slices.ContainsFunc(p.sameAddon, func(earlier resource.Manifest) bool { return affectsAdmission(earlier, m) })
	case !kube.IsBuiltIn(m.Object):
		return len(p.earlierAddons) > 0 || slices.ContainsFunc(p.sameAddon, func(earlier resource.Manifest) bool { return kube.ExtendsAPI(earlier.Object) })
	}
	return cause == resource.Invalid && slices.ContainsFunc(all, func(earlier resource.Manifest) bool { return strings.HasPrefix(earlier.Object.GetKind(), "Mutating") })
}

// affectsAdmission reports whether admission control may read an earlier object when it decides about m.
func affectsAdmission(earlier, m resource.Manifest) bool {
	kinds := []string{"Namespace", "ResourceQuota", "LimitRange", "NetworkPolicy", "PriorityClass", "RuntimeClass", "StorageClass", "IngressClass"}
	return !kube.IsBuiltIn(earlier.Object) || kube.ExtendsAPI(earlier.Object) || slices.Contains(kinds, earlier.Object.GetKind()) ||
		earlier.Object.GetKind() == "ServiceAccount" && m.Object.GetKind() == "Pod"
}
