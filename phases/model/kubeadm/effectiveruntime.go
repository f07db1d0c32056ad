package kubeadm

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/containerd"
	"clusterctl/components/hostconfig"
	"clusterctl/provision/spec"
)

func (k tomlKey) String() string { return strings.Join(k.parts(), ".") }

// isMirror reports whether a setting lists the mirrors of a registry.
func (k tomlKey) isMirror() bool {
	at := k.parts()
	return len(at) == 6 && k == keyOf("plugins", imagesPlugin, "registry", "mirrors", at[4], "endpoint")
}

// customContainerd returns the host's settings that differ from the defaults of its own containerd.
func (m *Machine) customContainerd() map[tomlKey]any {
	custom, defaults := tomlSettings(m.Files["containerd"]), tomlSettings(m.Files["containerd-defaults"])
	maps.DeleteFunc(custom, func(key tomlKey, value any) bool {
		standard, known := defaults[key]
		text := scalar(value)
		return text == scalar(standard) || text == "" || !known && (text == "0" || text == "false")
	})
	return custom
}

// containerdDefaults are the settings of clusterctl's containerd whose defaults differ between versions and distributions.
func containerdDefaults() map[tomlKey]string {
	return map[tomlKey]string{
		keyOf("plugins", runtimePlugin, "enable_cdi"): "true", keyOf("plugins", runtimePlugin, "enable_unprivileged_icmp"): "true",
		keyOf("plugins", runtimePlugin, "enable_unprivileged_ports"): "true", keyOf("plugins", runtimePlugin, "cni", "bin_dirs"): components.CNIBinDir,
	}
}

// cniDirs returns the directories in which the host's containerd looks for CNI plugins.
func (m *Machine) cniDirs() []string {
	all := tomlSettings(m.Files["containerd"])
	dirs := cmp.Or(scalar(all[keyOf("plugins", runtimePlugin, "cni", "bin_dir")]), scalar(all[keyOf("plugins", runtimePlugin, "cni", "bin_dirs")]), components.CNIBinDir)
	return strings.Split(dirs, ",")
}

// containerdValue hides all but the values that cannot be credentials.
func containerdValue(key tomlKey, value string) string {
	if name := key.String(); strings.Contains(name, ".registry.") || strings.Contains(name, "env") || strings.Contains(name, "header") {
		return hidden(value)
	}
	return value
}

func (m *Machine) runningContainerd() settings {
	s, all := settings{}, tomlSettings(m.Files["containerd"])
	for key, value := range m.customContainerd() {
		if !key.isMirror() && key != keyOf("plugins", runtimePlugin, "cni", "bin_dir") {
			s["containerd "+key.String()] = containerdValue(key, scalar(value))
		}
	}
	for key, standard := range containerdDefaults() {
		s["containerd "+key.String()] = cmp.Or(scalar(all[key]), standard)
	}
	s["containerd "+keyOf("plugins", runtimePlugin, "cni", "bin_dirs").String()] = strings.Join(m.cniDirs(), ",")
	args := parseFlags(m.commandLine("containerd-command"))
	if config := args.take("c"); config != "" {
		args["config"] = config
	}
	s.add("containerd", args.effective("containerd", ""))
	return s
}

// plannedContainerd merges the drop-ins that clusterctl's configuration imports: those on the host, and those of the spec.
func (m *Machine) plannedContainerd(n components.Node) settings {
	dropIns := map[string]string{}
	for file := range m.Files {
		if path.Dir(file) == hostconfig.ContainerdDir {
			dropIns[path.Base(file)] = m.text(file)
		}
	}
	for _, d := range hostconfig.Layers(n.Spec, n.Host).ContainerdDropIns() {
		dropIns["clusterctl-"+d.Name+".toml"] = contentOf(n, d.Value.FileContent)
	}
	s, running, all := settings{}, m.runningContainerd(), tomlSettings(m.Files["containerd"])
	for key, value := range containerdDefaults() {
		s["containerd "+key.String()] = value
	}
	for _, name := range slices.Sorted(maps.Keys(dropIns)) {
		for key, value := range tomlSettings([]byte(dropIns[name])) {
			if _, custom := running["containerd "+key.String()]; custom || scalar(value) != scalar(all[key]) {
				s["containerd "+key.String()] = containerdValue(key, scalar(value))
			}
		}
	}
	if key := "containerd " + keyOf("plugins", runtimePlugin, "cni", "bin_dirs").String(); s[key] == running[key]+","+components.CNIBinDir {
		s[key] = running[key] // Plugins are found in the same directories first.
	}
	return s
}

// registryDirs returns a checksum of the files of each registry that has a directory below dir.
func (m *Machine) registryDirs(dir string) map[string]string {
	files := map[string][]string{}
	for line := range strings.Lines(m.text("registries")) {
		if sum, file, _ := strings.Cut(strings.TrimSpace(line), "  "); path.Dir(path.Dir(file)) == path.Clean(dir) {
			name := path.Base(path.Dir(file))
			files[name] = append(files[name], path.Base(file)+" "+sum)
		}
	}
	out := map[string]string{}
	for name, list := range files {
		out[name] = hidden(strings.Join(slices.Sorted(slices.Values(list)), "\n"))
	}
	return out
}

// mirrors returns the registries that containerd's own configuration has mirrors for.
func (m *Machine) mirrors() (out []spec.Registry) {
	custom := m.customContainerd()
	for _, key := range slices.Sorted(maps.Keys(custom)) {
		if key.isMirror() {
			mirror := spec.Registry{Name: key.parts()[4]}
			for url := range strings.SplitSeq(scalar(custom[key]), ",") {
				mirror.Servers = append(mirror.Servers, spec.RegistryServer{URL: url})
			}
			out = append(out, mirror)
		}
	}
	return out
}

func (s settings) addRegistries(registries []spec.Registry) {
	for _, r := range registries {
		var urls []string
		for _, server := range r.Servers {
			urls = append(urls, server.URL)
		}
		name := r.Name
		if name == spec.AnyRegistry {
			name = "_default"
		}
		s["registry "+name] = strings.Join(urls, ",")
		if strings.Contains(s["registry "+name], "@") { // The URL has a password.
			s["registry "+name] = hidden(s["registry "+name])
		}
	}
}

// runningRegistries returns the settings that apply to each registry. containerd uses the first directory that has it.
func (m *Machine) runningRegistries() settings {
	s := settings{}
	dirs := scalar(tomlSettings(m.Files["containerd"])[keyOf("plugins", imagesPlugin, "registry", "config_path")])
	if dirs == "" && !m.containerd1() && len(m.mirrors()) == 0 {
		dirs = containerd.RegistriesDir + ":/etc/docker/certs.d"
	}
	for _, dir := range slices.Backward(strings.Split(dirs, ":")) {
		s.add("registry", m.registryDirs(dir))
	}
	s.addRegistries(m.mirrors())
	return s
}

func (m *Machine) plannedRegistries(n components.Node) settings {
	s := settings{}
	s.add("registry", m.registryDirs(containerd.RegistriesDir))
	s.addRegistries(n.Spec.Spec.Registries)
	return s
}
