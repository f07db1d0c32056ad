package kubeadm

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"clusterctl/components"
	"clusterctl/components/containerd"
	"clusterctl/provision/spec"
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

// containerd returns the host's settings that differ from the defaults of its own containerd: a drop-in, and the mirrors.
func (t *translation) containerd(m *Machine) (dropIn string, mirrors []spec.Registry) {
	if m.runs("docker") {
		t.warn(m, "check that Docker supports containerd 2, or remove Docker", "Docker uses the containerd that finalizing the adoption replaces")
	}
	settings, defaults := tomlSettings(m.Files["containerd"]), tomlSettings(m.Files["containerd-defaults"])
	if len(settings) == 0 && strings.HasPrefix(m.Node.Status.NodeInfo.ContainerRuntimeVersion, "containerd") {
		t.block(m, "run containerd as the systemd unit containerd.service", "cannot read containerd's configuration")
	}
	carried := map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		at, value, text := key.parts(), settings[key], scalar(settings[key])
		name := strings.Join(at, ".")
		if key == keyOf("plugins", runtimePlugin, "cni", "bin_dir") { // Debian's build has its own default.
			if text != "" && text != components.CNIBinDir {
				setKey(carried, append(at[:len(at)-1], "bin_dirs"), []string{text, components.CNIBinDir})
			}
			continue
		}
		if standard, known := defaults[key]; text == scalar(standard) || text == "" || !known && (text == "0" || text == "false") {
			continue
		}
		is := func(patterns ...string) bool {
			return slices.ContainsFunc(patterns, func(pattern string) bool {
				matches, _ := path.Match(pattern, strings.NewReplacer(imagesPlugin, "images", runtimePlugin, "runtime", "/", "_").Replace(name))
				return matches
			})
		}
		switch {
		case is("version", "imports", "*.SystemdCgroup", "*.restrict_oom_score_adj", "*.sandbox_image", "*.pinned_images.sandbox", "*.runtimes.runc.runtime_type"):
			// clusterctl derives these from the host and the bundle.
		case is("plugins.images.registry.config_path") && slices.Contains(strings.Split(text, ":"), containerd.RegistriesDir):
		case is("plugins.images.registry.mirrors.*.endpoint"):
			mirror := spec.Registry{Name: at[4]}
			for url := range strings.SplitSeq(text, ",") {
				mirror.Servers = append(mirror.Servers, spec.RegistryServer{URL: url})
			}
			mirrors = append(mirrors, mirror)
		case is("plugins.images.registry.*"): // The value may be a password.
			t.block(m, "move the registry's settings into a hosts.toml below /etc/containerd/certs.d, or its credentials into image pull Secrets",
				"containerd 2 does not support %s together with clusterctl's registry directory", name)
		case is("root", "state", "grpc.address", "plugins.images.snapshotter"):
			t.block(m, "drain the node, stop containerd, and restore its default; to keep the images or use another disk, mount that directory at /var/lib/containerd", "containerd runs with %s = %q, which clusterctl cannot keep", name, text)
		case is("plugins.runtime.enable_unprivileged_*") && text == "true": // The default of containerd 2.
		case is("*.runtimes.runc.options.BinaryName", "*.runtimes.runc.runtime_path") && strings.Contains(path.Base(text), "runc"):
		case is("plugins.images.*", "plugins.runtime.*", "metrics.*", "debug.level"):
			setKey(carried, at, value)
		default:
			t.warn(nil, "to keep it, add it to spec.host.containerdDropIns", "the containerd setting %s is not carried over", name)
		}
	}
	if len(carried) == 0 {
		return "", mirrors
	}
	keepCgroupDriver(m, carried)
	carried["version"] = 3
	var text strings.Builder
	encoder := toml.NewEncoder(&text)
	encoder.Indent = ""
	_ = encoder.Encode(carried) // It was parsed from TOML.
	return text.String(), mirrors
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
