package preflight

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/remedy"
)

// hindering are those that can keep a unit from its start or hide from it what the cluster needs, beside all that
// begin with Condition or Assert. Priorities and environments are nobody's trouble.
var hindering = []string{
	"BindsTo", "Conflicts", "PartOf", "Requires", "Requisite", "ExecCondition",
	"CapabilityBoundingSet", "DevicePolicy", "InaccessiblePaths", "IPAddressDeny", "MountFlags", "NoNewPrivileges",
	"PrivateDevices", "PrivateMounts", "PrivateNetwork", "PrivateTmp", "PrivateUsers", "ProtectControlGroups",
	"ProtectHome", "ProtectKernelModules", "ProtectKernelTunables", "ProtectSystem", "ReadOnlyPaths",
	"RestrictAddressFamilies", "RestrictNamespaces", "SystemCallFilter",
}

// limiting are the settings that throttle or kill a unit under load.
var limiting = []string{"CPUQuota", "MemoryHigh", "MemoryLimit", "MemoryMax", "TasksMax"}

// dropIns: files that systemd merges into the cluster's units come with packages of kubeadm, with images and from
// administrators. A unit that runs with what may hinder it shows that it can.
func dropIns(m machine) []Finding {
	var out []Finding
	for _, d := range m.report.DropIns {
		if slices.ContainsFunc(m.report.Originals, func(o resource.Original) bool { return o.Name == d.Path }) {
			continue // The spec's own drop-in must not block its change or removal.
		}
		if m.in.Adopting && (path.Base(d.Path) == adoption.DropIn || slices.Contains(m.in.Masks[m.host.Name], adoption.MaskPath(d.Path))) {
			continue // The adoption hides it.
		}
		file, units := d.Path, strings.Join(d.Units, ", ")
		if d.Package != "" {
			file += " (of the package " + d.Package + ")"
		}
		replaced, hindered := effects(d)
		if limits := limitsOf(d); len(limits) > 0 {
			out = append(out, warning(withoutDropIn(d), "%s limits the resources of %s: %s", file, units, strings.Join(limits, ", "))...)
		}
		switch {
		case len(replaced) > 0:
			out = append(out, failure(withoutDropIn(d),
				"%s overrides the command of %s: %s", file, units, strings.Join(replaced, ", "))...)
		case len(hindered) == 0:
		case m.in.Adopting && len(d.Units) == 1 && (d.Units[0] == "kubelet.service" || d.Units[0] == "containerd.service"): // The unit runs with it.
			out = append(out, warning(nil, "%s stays in effect for %s: %s", file, units, strings.Join(hindered, ", "))...)
		case m.running(d.Units):
			out = append(out, warning(withoutDropIn(d),
				"%s can prevent %s from working: %s", file, units, strings.Join(hindered, ", "))...)
		default:
			out = append(out, failure(remedy.Join(withoutDropIn(d), remedy.Do("or, if the drop-in is harmless, set %s: [drop-ins]", ignoreField)),
				"%s can prevent %s from starting: %s", file, units, strings.Join(hindered, ", "))...)
		}
	}
	return out
}

// effects returns the settings that replace a unit, and those that may hinder it. One that is empty or off does
// neither.
func effects(d observe.DropIn) (replaced, hindered []string) {
	for _, s := range d.Settings {
		text := fmt.Sprintf("%s=%s in line %d", s.Name, firstWord(s.Value), s.Line)
		switch {
		case slices.Contains([]string{"", "no", "false", "off", "0"}, strings.ToLower(s.Value)):
		case slices.Contains(adoption.ReplacingDirectives(), s.Name):
			replaced = append(replaced, text)
		case slices.Contains(hindering, s.Name),
			strings.HasPrefix(s.Name, "Condition"), strings.HasPrefix(s.Name, "Assert"):
			hindered = append(hindered, text)
		}
	}
	return replaced, hindered
}

// limitsOf returns the settings that cap a unit's resources.
func limitsOf(d observe.DropIn) (limits []string) {
	for _, s := range d.Settings {
		if slices.Contains(limiting, s.Name) && s.Value != "" && s.Value != "infinity" {
			limits = append(limits, fmt.Sprintf("%s=%s in line %d", s.Name, firstWord(s.Value), s.Line))
		}
	}
	return limits
}

// running reports whether all of these units run our programs.
func (m machine) running(units []string) bool {
	return !slices.ContainsFunc(units, func(u string) bool {
		return m.report.Running[strings.TrimSuffix(u, ".service")] == ""
	})
}

// withoutDropIn is the command after which the file counts for the cluster's units no more: one of an administrator is
// set aside, one of a package or of all services is hidden by a name of /etc.
func withoutDropIn(d observe.DropIn) remedy.Steps {
	name := path.Base(d.Path)
	// These directories take precedence over /etc/systemd/system (systemd.unit(5), "Unit File Load Path").
	outranks := slices.Contains([]string{"system.control", "transient", "generator.early"}, path.Base(path.Dir(path.Dir(d.Path))))
	if own := path.Join(components.UnitDir, d.Units[0]+".d"); path.Dir(d.Path) == own || outranks {
		return remedy.Do("to disable that file, run on the host").RunScript("mv %s %s && systemctl daemon-reload", d.Path, d.Path+".off")
	}
	var hide []string
	for _, u := range d.Units {
		dir := path.Join(components.UnitDir, u+".d")
		hide = append(hide, fmt.Sprintf("%s && %s", remedy.Command{"mkdir", "-p", dir}, remedy.Command{"ln", "-s", "/dev/null", path.Join(dir, name)}))
	}
	last := len(d.Units) - 1
	units := d.Units[last]
	if last > 0 {
		units = strings.Join(d.Units[:last], ", ") + " and " + units
	}
	return remedy.Do("to disable that file for %s only, run on the host", units).Run("sh", "-c", strings.Join(hide, " && ")+" && systemctl daemon-reload")
}
