package kubeadm

import (
	"fmt"
	"iter"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// directives yields the assignments of a unit file, as Section.Name and value.
func directives(text string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for line := range resource.UnitLines(text) {
			if line.Name != "" && !yield(line.Section+"."+line.Name, line.Value) {
				return
			}
		}
	}
}

var (
	quoting       = regexp.MustCompile(`"((?:\\.|[^"\\])*)"|'([^']*)'`)
	escaped       = regexp.MustCompile(`\\(.)`)
	variableName  = regexp.MustCompile(`^\w+$`)
	proxyVariable = regexp.MustCompile(`(?i)^(http|https|all|no)_proxy$`)
)

// variablesOf returns the variables that a unit file sets with Environment= and EnvironmentFile=.
func variablesOf(text string, read func(path string) string) map[string]string {
	out := map[string]string{}
	for directive, value := range directives(text) {
		var assignments []string
		switch directive {
		case "Service.Environment":
			assignments = resource.UnitLine{Value: value}.Words()
		case "Service.EnvironmentFile":
			assignments = strings.Split(read(strings.TrimPrefix(value, "-")), "\n")
		}
		for _, a := range assignments {
			a = escaped.ReplaceAllString(quoting.ReplaceAllString(strings.TrimSpace(a), "$1$2"), "$1")
			if name, value, ok := strings.Cut(a, "="); ok && variableName.MatchString(name) {
				out[name] = value
			}
		}
	}
	return out
}

var plainDropIn = regexp.MustCompile(`/(kubelet|containerd)\.service\.d/[\w.@+-]+$`)

// replacesUnit reports whether a file defines a unit's command, so that clusterctl must replace or hide it.
func (m *Machine) replacesUnit(unit, file string) bool {
	for name := range directives(m.text(file)) {
		if plainDropIn.MatchString(file) && slices.Contains(adoption.ReplacingDirectives(), strings.TrimPrefix(name, "Service.")) {
			return true
		}
	}
	return path.Base(file) == unit+".service" || path.Base(file) == adoption.DropIn
}

// masks returns the paths at which the adoption hides drop-ins other than kubeadm's.
func (m *Machine) masks() (paths []string) {
	for _, unit := range []string{"containerd", "kubelet"} {
		for file := range strings.FieldsSeq(m.text(unit + "-unit")) {
			if path.Ext(file) == ".conf" && path.Base(file) != adoption.DropIn && m.replacesUnit(unit, file) {
				paths = append(paths, adoption.MaskPath(file))
			}
		}
	}
	return paths
}

// unitFiles returns the texts of a unit's files: those that clusterctl replaces or hides, and the drop-ins that stay.
func (m *Machine) unitFiles(unit string) (replaced, kept string) {
	for file := range strings.FieldsSeq(string(m.Files[unit+"-unit"])) {
		if text := string(m.Files[file]) + "\n"; m.replacesUnit(unit, file) {
			replaced += text
		} else {
			kept += text
		}
	}
	return replaced, kept
}

func (m *Machine) text(path string) string { return string(m.Files[path]) }

// environmentFiles returns the paths of the files from which the kubelet and containerd get variables.
func (m *Machine) environmentFiles() (paths []string) {
	for _, unit := range []string{"containerd", "kubelet"} {
		replaced, kept := m.unitFiles(unit)
		variablesOf(replaced+kept, func(path string) string { paths = append(paths, path); return "" })
	}
	return paths
}

// variables returns those of a running unit that do not come from systemd itself, split by whether they outlast the adoption.
func (m *Machine) variables(unit string) (lost, kept map[string]string) {
	replacedText, keptText := m.unitFiles(unit)
	inReplaced, inKept := variablesOf(replacedText, m.text), variablesOf(keptText, m.text)
	lost, kept = map[string]string{}, map[string]string{}
	for _, assignment := range m.commandLine(unit + "-environment") {
		name, value, _ := strings.Cut(assignment, "=")
		_, replaced := inReplaced[name]
		_, stays := inKept[name]
		switch {
		case value == "":
		case stays:
			kept[name] = value
		case replaced, proxyVariable.MatchString(name) && unit == "kubelet": // The kubelet's unit turns off systemd's proxy.
			lost[name] = value
		}
	}
	return lost, kept
}

func (s settings) addVariables(unit string, variables map[string]string) {
	for name, value := range variables {
		s[unit+".service variable "+name] = hidden(value)
	}
}

// runningUnit returns a unit's variables, and the directives of the files that clusterctl replaces.
func (m *Machine) runningUnit(unit string) settings {
	s := settings{}
	replaced, _ := m.unitFiles(unit)
	if strings.HasPrefix(replaced, "# Written by clusterctl") {
		replaced = ""
	}
	for name, value := range directives(replaced) {
		if strings.Contains(name, ".Exec") || strings.Contains(name, "Environment") || strings.Contains(name, "Credential") {
			value = hidden(value)
		}
		key := unit + ".service " + name
		s[key] = strings.TrimSpace(s[key] + " " + value)
	}
	lost, kept := m.variables(unit)
	s.addVariables(unit, lost)
	s.addVariables(unit, kept)
	return s
}

func (m *Machine) plannedUnit(n components.Node, unit string) settings {
	s := settings{}
	_, keptText := m.unitFiles(unit)
	running := m.runningUnit(unit)
	for name, value := range directives(keptText + specDropIns(n, unit)) { // A drop-in can repeat a directive of the replaced file.
		if key := unit + ".service " + name; running[key] == value || running[key] == hidden(value) {
			s[key] = running[key]
		}
	}
	if proxy := n.Spec.Spec.Host.ImageProxy; proxy != "" && unit == "containerd" {
		s.addVariables(unit, map[string]string{"HTTP_PROXY": proxy, "HTTPS_PROXY": proxy})
	}
	_, kept := m.variables(unit)
	s.addVariables(unit, specVariables(n, unit))
	s.addVariables(unit, kept)
	return s
}

// specDropIns returns the text of the spec's drop-ins for a unit.
func specDropIns(n components.Node, unit string) (text string) {
	for _, u := range hostconfig.Layers(n.Spec, n.Host).Units() {
		for _, d := range u.Value.DropIns {
			if u.Name == unit+".service" {
				text += contentOf(n, d.FileContent) + "\n"
			}
		}
	}
	return text
}

func specVariables(n components.Node, unit string) map[string]string {
	return variablesOf(specDropIns(n, unit), func(path string) string {
		for _, f := range hostconfig.Layers(n.Spec, n.Host).Files() {
			if f.Name == path {
				return contentOf(n, f.Value.FileContent)
			}
		}
		return ""
	})
}

// environments returns, by unit, a file with the variables that the adoption would take from the kubelet and containerd.
func (m *Machine) environments() map[string]string {
	out := map[string]string{}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for _, unit := range []string{"containerd", "kubelet"} {
		lost, _ := m.variables(unit)
		for _, name := range slices.Sorted(maps.Keys(lost)) {
			if !slices.ContainsFunc(harmless(), difference{key: unit + ".service variable " + name}.matches) && !strings.Contains(lost[name], "\n") {
				out[unit] += fmt.Sprintf("%s=\"%s\"\n", name, escape.Replace(lost[name]))
			}
		}
	}
	return out
}

// carryEnvironment gives a unit its variables from a secret file, because a proxy's URL can hold a password.
func (t *translation) carryEnvironment(into *spec.HostConfig, pool, unit, text string) {
	file := "/etc/default/" + unit + "-imported"
	source := t.save(path.Join(pool, unit+".env"), []byte(text))
	into.Files = append(into.Files, spec.HostFile{Path: file, FileContent: spec.FileContent{Source: source}, Secret: true, Restart: []string{unit + ".service"}})
	into.Units = append(into.Units, spec.HostUnit{Name: unit + ".service", DropIns: []spec.Fragment{
		{Name: "imported", FileContent: spec.FileContent{Content: "[Service]\nEnvironmentFile=" + file + "\n"}},
	}})
}
