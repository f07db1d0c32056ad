package kubeadm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// settings are the effective state of a host. A key is a part, such as kubelet, then a space and the name of a setting.
// A setting that is missing or empty is unset.
type settings map[string]string

func (s settings) add(part string, values map[string]string) {
	for name, value := range values {
		s[part+" "+name] = value
	}
}

// of returns the settings of some parts.
func (s settings) of(parts ...string) settings {
	out := maps.Clone(s)
	maps.DeleteFunc(out, func(key, _ string) bool { part, _, _ := strings.Cut(key, " "); return !slices.Contains(parts, part) })
	return out
}

const hiddenPrefix = "sha256:"

// hidden stands for a value that may be secret or is too long for a message.
func hidden(value string) string {
	if value == "" {
		return ""
	}
	return hiddenPrefix + resource.Sum([]byte(value))
}

// running returns what a host runs with.
func (m *Machine) running(c *Cluster) settings {
	s := m.runningRuntime()
	if m.staticPodPath() == "" { // The translation reports the manifests that do not run.
		maps.DeleteFunc(s, func(key, _ string) bool { return strings.HasPrefix(key, "static-pod ") })
	}
	for _, part := range []settings{m.runningControlPlane(), m.runningCertificates(), m.runningKubelet(), m.runningUnit("kubelet"), m.runningNode(), c.runningProxy()} {
		maps.Copy(s, part)
	}
	return s
}

// runningRuntime returns the settings that finalizing replaces.
func (m *Machine) runningRuntime() settings {
	s := m.runningContainerd()
	for _, part := range []settings{m.runningUnit("containerd"), m.runningRegistries(), m.runningStaticPods()} {
		maps.Copy(s, part)
	}
	return s
}

// planned returns what a host will run with when the adoption is final.
func (m *Machine) planned(n components.Node) (settings, error) {
	s := m.plannedRuntime(n)
	for _, part := range []settings{plannedCertificates(n), m.plannedUnit(n, "kubelet"), m.plannedNode(n)} {
		maps.Copy(s, part)
	}
	for _, plan := range []func(components.Node) (settings, error){m.plannedControlPlane, m.plannedKubelet, plannedProxy} {
		part, err := plan(n)
		if err != nil {
			return nil, fmt.Errorf("cannot compute the settings of %s: %w", n.Host.Name, err)
		}
		maps.Copy(s, part)
	}
	return s, nil
}

func (m *Machine) plannedRuntime(n components.Node) settings {
	s := m.plannedContainerd(n)
	for _, part := range []settings{m.plannedUnit(n, "containerd"), m.plannedRegistries(n), plannedStaticPods(n)} {
		maps.Copy(s, part)
	}
	return s
}

// difference is a setting whose value changes.
type difference struct{ key, from, to string }

// compare returns every difference that is not known to be harmless.
func compare(before, after settings) (out []difference) {
	for _, key := range differences(before, after) {
		if d := (difference{key, before[key], after[key]}); !slices.ContainsFunc(harmless(), d.matches) {
			out = append(out, d)
		}
	}
	return out
}

// String names the setting without its part, and both values unless they are hidden.
func (d difference) String() string {
	const longest = 80
	_, name, _ := strings.Cut(d.key, " ")
	shown := !strings.HasPrefix(d.from, hiddenPrefix) && !strings.HasPrefix(d.to, hiddenPrefix) && max(len(d.from), len(d.to)) <= longest
	switch flag, repeated := strings.CutSuffix(name, repeatedSuffix); {
	case repeated && shown:
		return fmt.Sprintf("%s (repeated, keeps its last value and drops %s)", flag, d.from)
	case repeated:
		return flag + " (repeated, keeps only its last value)"
	case shown:
		return fmt.Sprintf("%s (from %s to %s)", name, orUnset(d.from), orUnset(d.to))
	case d.from == "":
		return name + " (added)"
	case d.to == "":
		return name + " (removed)"
	}
	return name + " (changed)"
}

// verdict is how a difference is reported. The format takes the part and the differences.
type verdict struct {
	severity finding.Severity
	format   string
	remedy   remedy.Steps
}

// findings reports the differences of a host, with one finding for each part and verdict.
func findings(m *Machine, found []difference, judge func(difference) verdict) (out []finding.Finding) {
	type group struct {
		part, format string
		severity     finding.Severity
	}
	var order []group
	items, remedies := map[group][]string{}, map[group]remedy.Steps{}
	// Without the host's address, the findings of equal hosts are equal.
	own := strings.NewReplacer(cmp.Or(m.address(), "ADDRESS")+":", "ADDRESS:")
	for _, d := range found {
		part, _, _ := strings.Cut(d.key, " ")
		v := judge(d)
		g := group{part, v.format, v.severity}
		if items[g] == nil {
			order, remedies[g] = append(order, g), v.remedy
		}
		items[g] = append(items[g], own.Replace(d.String()))
	}
	for _, g := range order {
		out = append(out, finding.Finding{Host: m.Node.Name, Check: Check, Severity: g.severity, Message: fmt.Sprintf(g.format, g.part, strings.Join(items[g], ", ")), Remedy: remedies[g]})
	}
	return out
}
