// Package hostconfig turns the spec's host settings into resources: files, sysctls, modules, packages, units, static
// pods and containerd drop-ins. It also returns the resources that revert the settings which have left the spec.
package hostconfig

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Paths on hosts.
const (
	// StaticPodDir is not kubeadm's directory, so that the kubelet never starts a manifest that another tool left.
	StaticPodDir = components.KubernetesDir + "/static-pods"
	// ContainerdDir is shared with tools such as the GPU operator, so the names of the drop-ins have a prefix.
	ContainerdDir = "/etc/containerd/conf.d"
	// OrderDropIn names the drop-ins that start the units at boot, before the kubelet.
	OrderDropIn = "zz-clusterctl-host.conf"

	sysctlPath  = "/etc/sysctl.d/zz-clusterctl-host.conf"
	modulesPath = "/etc/modules-load.d/clusterctl-host.conf"
	header      = "# Written by clusterctl.\n"
)

// startTimeout also ends the wait for a oneshot service, which systemd does not limit.
const startTimeout = 10 * time.Minute

// Layers returns the host settings that apply to a host.
func Layers(c *spec.Cluster, h inventory.Host) spec.HostLayers {
	switch h.Role {
	case inventory.Etcd:
		return c.ClusterHostLayers()
	case inventory.ControlPlane:
		return append(c.HostLayers(""), c.NodeLayers(h.Name)...)
	}
	return append(c.HostLayers(h.Pool), c.NodeLayers(h.Name)...)
}

// Config is the host settings of one host.
type Config struct {
	node    components.Node
	layers  spec.HostLayers
	files   []resource.File
	readers map[string][]resource.File // by unit
	reloads map[string][]resource.File // by unit
}

// Of returns the host settings of a node.
func Of(n components.Node) Config {
	c := Config{node: n, layers: Layers(n.Spec, n.Host), readers: map[string][]resource.File{}, reloads: map[string][]resource.File{}}
	for _, s := range c.layers.Files() {
		f := c.file(s.Name, s.Value.FileContent, s.Value.Secret, s.Field)
		f.Mode, f.Owner, f.Setting.Reboot, f.Setting.ModeFromSpec = s.Value.Permissions(), s.Value.Owner, s.Value.Reboot, true
		f.Setting.Validate = s.Value.Validate
		c.add(f, s.Value.Restart...)
		for _, unit := range slices.Compact(slices.Sorted(slices.Values(s.Value.Reload))) {
			c.reloads[unit] = append(c.reloads[unit], f)
		}
	}
	c.addUnitFiles()
	c.addBootFiles()
	if n.Host.Role == inventory.Etcd {
		return c
	}
	for _, s := range c.layers.StaticPods() {
		f := c.file(StaticPodDir+"/"+s.Name+".yaml", s.Value.FileContent, s.Value.Secret, s.Field)
		f.Mode = 0o600
		c.add(f)
	}
	for _, s := range c.layers.ContainerdDropIns() {
		c.add(c.file(ContainerdDir+"/clusterctl-"+s.Name+".toml", s.Value.FileContent, s.Value.Secret, s.Field), "containerd.service")
	}
	return c
}

func (c *Config) file(path string, content spec.FileContent, secret bool, from *field.Path) resource.File {
	text := []byte(content.Content)
	if content.Source != "" {
		text = c.node.Texts.File(content.Source)
	}
	f := components.Public(c.node.Host.Name, path, text)
	if secret {
		f = components.Secret(c.node.Host.Name, path, text)
	}
	f.Setting = &resource.Setting{Field: from.String()}
	return f
}

// add records a file and the units that read it. It skips the cluster's units that the host does not run.
func (c *Config) add(f resource.File, units ...string) {
	for _, unit := range c.running() {
		if slices.Contains(units, unit) {
			f.Setting.Reader = cmp.Or(f.Setting.Reader, unit)
			c.readers[unit] = append(c.readers[unit], f)
		}
	}
	for _, unit := range slices.Compact(slices.Sorted(slices.Values(units))) {
		if !spec.IsClusterUnit(unit) && !spec.IsTemplateUnit(unit) {
			c.readers[unit] = append(c.readers[unit], f)
		}
	}
	c.files = append(c.files, f)
}

// running returns the cluster's units on the host that settings can restart, in the order of their rollouts.
func (c Config) running() []string {
	var out []string
	n := c.node
	if n.Inventory.RunsEtcd(n.Host) {
		out = append(out, "etcd.service")
	}
	if n.IsControlPlane() {
		out = append(out, "kube-apiserver.service", "kube-controller-manager.service", "kube-scheduler.service")
	}
	if n.Host.Role == inventory.Etcd {
		return out
	}
	out = append(out, "containerd.service", "kubelet.service")
	if components.ServicesOf(n.Spec.Spec.Network).Proxied {
		out = append(out, "kube-proxy.service")
	}
	return out
}

func (c *Config) addUnitFiles() {
	units := c.layers.Units()
	for _, s := range units {
		if spec.IsClusterUnit(s.Name) && !slices.Contains(c.running(), s.Name) {
			continue
		}
		readers := []string{s.Name}
		for _, other := range units {
			if templateOf(other.Name) == s.Name {
				readers = append(readers, other.Name)
			}
		}
		if s.Value.FileContent != (spec.FileContent{}) {
			c.add(c.file(components.UnitDir+"/"+s.Name, s.Value.FileContent, s.Value.Secret, s.Field), readers...)
		}
		for i, d := range s.Value.DropIns {
			c.add(c.file(components.UnitDir+"/"+s.Name+".d/"+d.Name+".conf", d.FileContent, s.Value.Secret || d.Secret, s.Field.Child("dropIns").Index(i)), readers...)
		}
	}
}

// templateOf returns getty@.service for getty@tty1.service, and "" for a unit that is not an instance.
func templateOf(unit string) string {
	if prefix, _, ok := strings.Cut(unit, "@"); ok {
		return prefix + "@" + path.Ext(unit)
	}
	return ""
}

// addBootFiles adds the files that repeat the settings at boot. The ordering is a drop-in that the kubelet does not
// count as an input, so a new unit does not restart it.
func (c *Config) addBootFiles() {
	write := func(path, list string, lines ...string) {
		if len(lines) > 0 {
			text := header + strings.Join(lines, "\n") + "\n"
			c.add(c.file(path, spec.FileContent{Content: text}, false, c.layers[len(c.layers)-1].Field.Child(list)))
		}
	}
	var modules, sysctls, units []string
	for _, s := range c.layers.Modules() {
		modules = append(modules, s.Name)
	}
	for _, s := range c.layers.Sysctls() {
		sysctls = append(sysctls, fmt.Sprintf("%s = %s", s.Name, s.Value))
	}
	for _, s := range c.layers.Units() {
		if s.Value.IsEnabled() {
			units = append(units, s.Name)
		}
	}
	write(modulesPath, "modules", modules...)
	write(sysctlPath, "sysctls", sysctls...)
	if len(units) == 0 {
		return
	}
	// A unit without an [Install] section cannot be enabled.
	write(components.UnitDir+"/multi-user.target.d/"+OrderDropIn, "units", "[Unit]", "Wants="+strings.Join(units, " "))
	if c.node.Host.Role != inventory.Etcd {
		write(components.UnitDir+"/kubelet.service.d/"+OrderDropIn, "units", "[Unit]", "After="+strings.Join(units, " "))
	}
}

// Files returns all files of the settings.
func (c Config) Files() []resource.File { return c.files }

// Packages returns the packages, after the files that configure the package manager.
func (c Config) Packages() []resource.Resource {
	out := c.filesWhere(c.precedesPackages)
	for _, s := range c.layers.Packages() {
		out = append(out, resource.Package{Host: c.node.Host.Name, Name: s.Name, Setting: &resource.Setting{Field: s.Field.String()}})
	}
	return out
}

func (c Config) precedesPackages(file string, s resource.Setting) bool {
	dirs := []string{"/etc/apt/", "/usr/share/keyrings/", "/etc/yum.repos.d/", "/etc/dnf/", "/etc/pki/rpm-gpg/"}
	return s.Reader == "" && slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file, dir) })
}

// System returns everything that follows the packages and precedes the cluster's components. A unit that leaves the
// spec stops before its files go, and restarts after its original files are back.
func (c Config) System() []resource.Resource {
	host, units := c.node.Host.Name, c.Units()
	var stop, kernel, last []resource.Resource
	sysctls := c.layers.Sysctls()
	for _, o := range c.node.Facts.Originals {
		switch o.Of {
		case resource.KindSysctl:
			if !slices.ContainsFunc(sysctls, func(s spec.Setting[string]) bool { return s.Name == o.Name }) {
				kernel = append(kernel, o)
			}
		case resource.KindUnit:
			i := slices.IndexFunc(units, func(u resource.Unit) bool { return u.Name == o.Name })
			if !o.Passive && (i < 0 || units[i].Setting.Passive) && (!o.Existed || !o.Enabled) {
				stop = append(stop, resource.NoUnit{Host: host, Name: o.Name, Running: !o.Existed, Setting: &resource.Setting{}})
			}
			if i < 0 {
				last = append(last, o)
			}
		}
	}
	for _, s := range c.layers.Modules() {
		kernel = append(kernel, resource.Module{Host: host, Name: s.Name, Setting: &resource.Setting{Field: s.Field.String()}})
	}
	for _, s := range sysctls {
		kernel = append(kernel, resource.Sysctl{Host: host, Name: s.Name, Value: s.Value, Setting: &resource.Setting{Field: s.Field.String()}})
	}
	for _, u := range units {
		last = append(last, u)
	}
	files := c.filesWhere(func(file string, s resource.Setting) bool {
		return !slices.Contains(c.running(), s.Reader) && !c.precedesPackages(file, s) && !c.isFirstStaticPod(file)
	})
	if len(stop) > 0 {
		stop = append(c.removedDropIns(), stop...)
	}
	return slices.Concat(stop, files, kernel, last)
}

// removedDropIns returns the drop-ins of the cluster's units that have left the spec. They go before other units stop,
// because systemd would stop a unit together with one that its drop-in requires.
func (c Config) removedDropIns() []resource.Resource {
	var out []resource.Resource
	for _, o := range c.removedFiles() {
		if slices.Contains(c.running(), o.Reader) && strings.HasPrefix(o.Name, components.UnitDir+"/") {
			out = append(out, o)
		}
	}
	return out
}

// Units returns the units that the settings start or restart, without those of the cluster.
func (c Config) Units() []resource.Unit {
	hidden := slices.ContainsFunc(c.files, func(f resource.File) bool { return f.Secret })
	settings := map[string]*resource.Setting{}
	for _, readers := range []map[string][]resource.File{c.reloads, c.readers} {
		for name, files := range readers {
			if !spec.IsClusterUnit(name) {
				settings[name] = &resource.Setting{Field: files[0].Setting.Field, Passive: true, HideLog: hidden}
			}
		}
	}
	for _, s := range c.layers.Units() {
		if s.Value.IsEnabled() {
			settings[s.Name] = &resource.Setting{Field: s.Field.String(), HideLog: hidden}
		}
	}
	var out []resource.Unit
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		out = append(out, c.withInputs(resource.Unit{Host: c.node.Host.Name, Name: name, Wait: c.node.Spec.Spec.Host.Scaled(startTimeout), Setting: settings[name]}))
	}
	return out
}

func (c Config) withInputs(u resource.Unit) resource.Unit {
	u.Inputs, u.Reads = slices.Clone(u.Inputs), slices.Clone(u.Reads)
	for _, f := range c.readers[u.Name] {
		u.Inputs = append(u.Inputs, f.Path, f.Digest())
		u.Reads = append(u.Reads, resource.Read{Path: f.Path, SHA256: resource.Sum(f.Content)})
	}
	for _, f := range c.reloads[u.Name] {
		u.Setting.Reloads = resource.SumStrings(u.Setting.Reloads, f.Path, f.Digest())
		u.Reads = append(u.Reads, resource.Read{Path: f.Path, SHA256: resource.Sum(f.Content)})
	}
	return u
}

// Attach adds the files that the cluster's units read to the resources of a component. The files are then written,
// removed and rolled back with the unit.
func (c Config) Attach(component []resource.Resource) []resource.Resource {
	if len(c.files)+len(c.node.Facts.Originals) == 0 {
		return component
	}
	var out []resource.Resource
	for _, r := range component {
		if u, ok := r.(resource.Unit); ok && spec.IsClusterUnit(u.Name) {
			out = append(out, c.filesWhere(func(file string, s resource.Setting) bool {
				return s.Reader == u.Name || u.Name == "kubelet.service" && c.isFirstStaticPod(file)
			})...)
			r = c.withInputs(u)
		}
		out = append(out, r)
	}
	return out
}

// isFirstStaticPod reports whether a file is a manifest that the kubelet reads only after its next restart. It is then
// written and rolled back with the kubelet.
func (c Config) isFirstStaticPod(file string) bool {
	return path.Dir(file) == StaticPodDir && !c.node.Reversible &&
		!slices.ContainsFunc(c.node.Facts.Originals, func(o resource.Original) bool { return path.Dir(o.Name) == StaticPodDir })
}

// filesWhere returns the selected files that have left the spec, followed by those that it has.
func (c Config) filesWhere(selected func(path string, s resource.Setting) bool) []resource.Resource {
	var out []resource.Resource
	for _, o := range c.removedFiles() {
		if selected(o.Name, o.Setting) {
			out = append(out, o)
		}
	}
	for _, f := range c.files {
		if selected(f.Path, *f.Setting) {
			out = append(out, f)
		}
	}
	return out
}

func (c Config) removedFiles() []resource.Original {
	return slices.DeleteFunc(slices.Clone(c.node.Facts.Originals), func(o resource.Original) bool {
		return o.Of != resource.KindFile || slices.ContainsFunc(c.files, func(f resource.File) bool { return f.Path == o.Name })
	})
}

// NeedsReboot reports whether the host must reboot after a run that starts from these facts.
func (c Config) NeedsReboot(facts resource.Facts) bool {
	return c.node.Facts.RebootPending ||
		slices.ContainsFunc(c.removedFiles(), func(o resource.Original) bool { return o.Reboot }) ||
		slices.ContainsFunc(c.files, func(f resource.File) bool { return f.Setting.Reboot && differs(f, facts) })
}

func differs(f resource.File, facts resource.Facts) bool {
	sum, _, _, _ := resource.SplitDigest(facts[f.Key()].Digest)
	return sum != resource.Sum(f.Content)
}

// ReadAtBoot returns the changed and removed files that need a reboot, and that no unit of the run has to read earlier.
func (c Config) ReadAtBoot(facts resource.Facts) []resource.Resource {
	read := map[string]bool{}
	for _, f := range c.layers.Files() {
		read[f.Name] = len(f.Value.Restart)+len(f.Value.Reload) > 0
	}
	unitsRead := slices.ContainsFunc(c.node.Facts.Originals, func(o resource.Original) bool { return o.Reads || o.Reloaded })
	files := c.filesWhere(func(file string, s resource.Setting) bool {
		return s.Reboot && s.Reader == "" && !read[file] && !c.precedesPackages(file, s)
	})
	return slices.DeleteFunc(files, func(r resource.Resource) bool {
		if f, stays := r.(resource.File); stays {
			return !differs(f, facts)
		}
		return unitsRead // The entry of a removed file does not say which units read it.
	})
}
