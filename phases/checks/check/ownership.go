package check

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/adoption"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/fileuse"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Ownership is the check that protects what has one of clusterctl's names, but belongs to someone else.
const Ownership = "ownership"

var replaceAnyway = remedy.Do("to let clusterctl replace it, add --skip-check ownership")

func ownership(ctx context.Context, in Input) ([]finding.Finding, error) {
	objects, err := foreignObjects(ctx, in)
	return append(foreignFiles(in), objects...), err
}

// IsTool reports whether a path is that of a program or setting of which a node can have only one.
func IsTool(file string) bool {
	return fileuse.Within(file, components.LinkDir, components.CNIBinDir, components.CNIConfDir, "/etc/containerd", "/etc/crictl.yaml")
}

// Overwrites reports whether a step gives an existing file other content, and is not from the spec's host settings.
func Overwrites(s plan.Step) bool {
	have, _, _ := strings.Cut(s.Have.Digest, " ")
	want, _, _ := strings.Cut(s.Want.Digest(), " ")
	return s.Verb == plan.Update && have != want && resource.SettingOf(s.Want) == nil &&
		slices.Contains([]resource.Kind{resource.KindFile, resource.KindLink, resource.KindArtifact, resource.KindSeed}, s.Key.Kind)
}

// hidesUnit reports whether a step creates the file of a unit that the host has in another directory.
func hidesUnit(s plan.Step, facts resource.Facts) bool {
	unit := facts[resource.Unit{Host: s.Key.Host, Name: path.Base(s.Key.Name)}.Key()]
	return s.Verb == plan.Create && path.Dir(s.Key.Name) == components.UnitDir && resource.SettingOf(s.Want) == nil && unit.Exists && unit.Digest != resource.StaticPod
}

func foreignFiles(in Input) (out []finding.Finding) {
	units, files, tools := map[string][]string{}, map[string][]string{}, map[string][]string{}
	for s := range engine.Each(in.Planned) {
		name, file, record := s.Key.Host, s.Key.Name, in.Cluster.Adoption.Host(s.Key.Host)
		report := in.Observed.Reports[name]
		switch {
		case !in.Observed.NeverInstalled(s.Key), !Overwrites(s) && !hidesUnit(s, in.Cluster.Facts):
		case adoption.IsStandard(file), slices.Contains(record.Files, file), slices.Contains(record.Masks, file):
		case in.Cluster.Adoption == nil && len(report.Recorded) == 0 && report.CA != "": // Preflight decides whose host it is.
		case IsTool(file):
			tools[name] = append(tools[name], file)
		case path.Dir(file) == components.UnitDir:
			units[name] = append(units[name], path.Base(file))
		default:
			files[name] = append(files[name], file)
		}
	}
	for _, h := range in.Cluster.Inventory.Hosts {
		report := func(names []string, severity finding.Severity, message string, do remedy.Steps) {
			if len(names) > 0 {
				out = append(out, finding.Finding{Host: h.Name, Check: "ownership", Severity: severity, Message: message + ": " + strings.Join(names, ", "), Remedy: do})
			}
		}
		report(units[h.Name], finding.SeverityError, "the run would replace units that clusterctl did not install",
			remedy.Join(remedy.Do("disable each unit, rename its file, and enable it under the new name"), replaceAnyway))
		report(files[h.Name], finding.SeverityError, "the run would replace files that clusterctl did not install",
			remedy.Join(remedy.Do("move each file, and update what uses it"), replaceAnyway))
		report(tools[h.Name], finding.SeverityWarning, "clusterctl installs its own version of these files, and keeps yours in "+resource.ForeignDir, nil)
	}
	return out
}

// foreignObjects blocks the first change to an object that someone else created under the name of a built-in one.
func foreignObjects(ctx context.Context, in Input) (out []finding.Finding, err error) {
	_, taken, err := in.Cluster.MetricsObjects()
	if err != nil {
		return nil, err
	}
	for _, name := range taken {
		out = append(out, finding.Finding{Check: Ownership, Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("Service kube-system/%s stays unchanged, because clusterctl did not create it", name),
			Remedy:  remedy.Do("if it selects the component's pods, delete it, so that the next run creates one with the addresses of the hosts")})
	}
	applied := sync.OnceValues(func() ([]string, error) { return in.Kube.Applied(ctx) })
	for s := range engine.Each(in.Planned) {
		m, ok := s.Want.(resource.Manifest)
		if !ok || !s.Have.Foreign || s.Have.TakenOver || !isExclusive(in.Cluster, m) {
			continue
		}
		names, err := applied()
		if err != nil {
			return append(out, unguarded(in.Cluster, "the owners of API objects", err)...), nil
		}
		if !slices.Contains(names, m.Key().Name) {
			out = append(out, finding.Finding{Check: Ownership, Severity: finding.SeverityError, Message: "the run would change " + m.Title() + ", which clusterctl did not create",
				Remedy: remedy.Join(remedy.Do("delete the object, or turn off the add-on that needs its name"), replaceAnyway)})
		}
	}
	return out, nil
}

// isExclusive reports whether clusterctl expects to be the creator of an object. It takes over kubeadm's CoreDNS.
func isExclusive(c *cluster.Model, m resource.Manifest) bool {
	if fromSpec(m) || m.Object.GetKind() == "Namespace" || m.Object.GetKind() == "ServiceAccount" {
		return false
	}
	return c.StartsAdoption() || slices.ContainsFunc(c.Addons, func(a addon.Addon) bool {
		return len(a.Images) > 0 && !slices.Contains(a.Images, "coredns-image") && slices.ContainsFunc(a.Objects, func(r resource.Resource) bool { return r.Key() == m.Key() })
	})
}
