package kubeadm

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"clusterctl/components"
	"clusterctl/components/containerd"
	"clusterctl/provision/remedy"
)

// The CRI plugin of containerd 1.x, and the two that replace it in 2.x.
const (
	criPlugin     = "io.containerd.grpc.v1.cri"
	imagesPlugin  = "io.containerd.cri.v1.images"
	runtimePlugin = "io.containerd.cri.v1.runtime"
)

// tomlKey is the path of a setting, with a separator that no TOML key contains.
type tomlKey string

const keySeparator = "\x00"

func keyOf(parts ...string) tomlKey { return tomlKey(strings.Join(parts, keySeparator)) }
func (k tomlKey) parts() []string   { return strings.Split(string(k), keySeparator) }

// tomlSettings returns the settings of a containerd configuration, under the keys that containerd 2.x has for them.
func tomlSettings(text []byte) map[tomlKey]any {
	var root map[string]any
	if toml.Unmarshal(text, &root) != nil {
		return nil
	}
	out := map[tomlKey]any{}
	walk(nil, root, func(at []string, value any) {
		if len(at) > 2 && at[0] == "plugins" && (at[1] == criPlugin || at[1] == "cri") {
			at = currentKey(at[2:])
		}
		out[keyOf(at...)] = value
	})
	return out
}

// currentKey follows containerd's migration of the CRI plugin's settings to configuration version 3.
func currentKey(at []string) []string {
	images := []string{
		"disable_snapshot_annotations", "discard_unpacked_layers", "image_decryption", "image_pull_progress_timeout", "image_pull_with_sync_fs",
		"max_concurrent_downloads", "registry", "sandbox_image", "snapshotter", "stats_collect_period",
	}
	switch {
	case slices.Contains(images, at[0]):
		return append([]string{"plugins", imagesPlugin}, at...)
	case len(at) == 2 && at[0] == "containerd" && slices.Contains(images, at[1]):
		return []string{"plugins", imagesPlugin, at[1]}
	case strings.Contains(at[0], "stream") || at[0] == "disable_tcp_service":
		return append([]string{"plugins", criPlugin}, at...)
	}
	return append([]string{"plugins", runtimePlugin}, at...)
}

// checkContainerdRead requires the configuration of a node that runs containerd.
func (t *translation) checkContainerdRead(m *Machine) {
	switch runtime := m.Node.Status.NodeInfo.ContainerRuntimeVersion; {
	case len(tomlSettings(m.Files["containerd"])) > 0, runtime != "" && !strings.HasPrefix(runtime, "containerd"):
	case m.Files["containerd-error"] != nil:
		t.block(m, remedy.Do("correct the error, so that \"containerd config dump\" succeeds"), "cannot read containerd's configuration: %s", strings.TrimSpace(m.text("containerd-error")))
	default:
		t.block(m, remedy.Do("run containerd as the systemd unit containerd.service"), "cannot read containerd's configuration")
	}
}

// containerd returns a drop-in with the host's CRI settings. The comparison reports the settings that it omits.
func (t *translation) containerd(m *Machine) (dropIn string) {
	if m.runs("docker") {
		t.warn(m, remedy.Do("check that Docker supports containerd 2, or remove Docker"), "Docker uses the containerd that finalizing the adoption replaces")
	}
	if names := slices.Sorted(maps.Keys(m.registryDirs(containerd.RegistriesDir))); len(names) > 0 {
		t.warn(m, remedy.Do("to give new hosts these settings, add them to spec.registries"), "the registry settings in %s stay on the host, but the spec does not have them: %s", containerd.RegistriesDir, strings.Join(names, ", "))
	}
	t.checkContainerdRead(m)
	carried, settings := map[string]any{}, m.customContainerd()
	if dirs := m.cniDirs(); !slices.Equal(dirs, []string{components.CNIBinDir}) { // Debian's build has its own default.
		if !slices.Contains(dirs, components.CNIBinDir) {
			dirs = append(dirs, components.CNIBinDir)
		}
		setKey(carried, []string{"plugins", runtimePlugin, "cni", "bin_dirs"}, dirs)
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		name, text := key.String(), scalar(settings[key])
		is := func(patterns ...string) bool {
			return slices.ContainsFunc(patterns, func(pattern string) bool {
				matches, _ := path.Match(pattern, strings.NewReplacer(imagesPlugin, "images", runtimePlugin, "runtime", "/", "_").Replace(name))
				return matches
			})
		}
		switch {
		case key.isMirror(), is("*.cni.bin_dir*"), slices.ContainsFunc(harmless(), difference{key: "containerd " + name, from: text}.matches):
		case is("plugins.images.registry.*"): // The value may be a password.
			t.block(m, remedy.Do("move the registry's settings into a hosts.toml below /etc/containerd/certs.d, or its credentials into image pull Secrets"),
				"containerd 2 does not support %s together with clusterctl's registry directory", name)
		case is("root", "state", "grpc.address", "plugins.images.snapshotter"):
			t.block(m, containerdDirectories, "containerd runs with %s = %q, which clusterctl cannot keep", name, text)
		case containerdDefaults()[key] == text, is("*.runtimes.runc.runtime_type"):
		case is("plugins.images.*", "plugins.runtime.*", "metrics.*", "debug.level"):
			setKey(carried, key.parts(), settings[key])
		}
	}
	if len(carried) == 0 {
		return ""
	}
	keepCgroupDriver(m, carried)
	carried["version"] = 3
	var text strings.Builder
	encoder := toml.NewEncoder(&text)
	encoder.Indent = ""
	_ = encoder.Encode(carried) // It was parsed from TOML.
	return text.String()
}

// keepCgroupDriver gives the additional runc-compatible runtimes of a drop-in the node's cgroup driver.
func keepCgroupDriver(m *Machine, carried map[string]any) {
	var runtimes [][]string
	walk(nil, carried, func(at []string, value any) {
		if at[len(at)-1] == "runtime_type" && value == "io.containerd.runc.v2" {
			runtimes = append(runtimes, slices.Concat(at[:len(at)-1], []string{"options", "SystemdCgroup"}))
		}
	})
	for _, at := range runtimes {
		setKey(carried, at, m.cgroupV2())
	}
}

func setKey(table map[string]any, at []string, value any) {
	for _, name := range at[:len(at)-1] {
		inner, _ := table[name].(map[string]any)
		if inner == nil {
			inner = map[string]any{}
		}
		table[name], table = inner, inner
	}
	table[at[len(at)-1]] = value
}
