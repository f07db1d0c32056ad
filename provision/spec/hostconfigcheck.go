package spec

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	strictjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"clusterctl/provision/remedy"
)

var (
	unitSuffix   = regexp.MustCompile(`\.(service|socket|timer|path|mount|automount|target|slice|swap|device|scope)$`)
	unitName     = regexp.MustCompile(`^\w([-\w.:]|\\x[0-9a-f]{2}){0,199}(@([-\w.:]|\\x[0-9a-f]{2}){0,40})?\.(service|socket|timer|path|mount|automount|slice|target)$`)
	fragmentName = regexp.MustCompile(`^[a-zA-Z0-9][-\w.]{0,127}$`)
	fileMode     = regexp.MustCompile(`^0?[0-7]{3}$`)
	fileOwner    = regexp.MustCompile(`^\w[-\w.]*:\w[-\w.]*$`)
	moduleName   = regexp.MustCompile(`^\w[-\w]*$`)
	// As in sysctl.d, a slash stands for a dot in the name of an interface.
	sysctlName = regexp.MustCompile(`^[a-z][a-z0-9_]*(\.[-\w]+(/[-\w]+)*)+$`)
	// apt-get removes a package whose name is followed by a hyphen.
	packageName = regexp.MustCompile(`^[a-zA-Z0-9][-+.\w]*[a-zA-Z0-9+]$`)
)

// longestFileName leaves room in NAME_MAX for the temporary names of an upload.
const longestFileName = 200

// longestUnitName is systemd's limit.
const longestUnitName = 255

// reservedPath is a pattern of paths that host files may not use. It covers everything below a match.
type reservedPath struct {
	pattern string
	instead remedy.Steps
}

func reservedPaths() []reservedPath {
	return []reservedPath{
		{"/etc/systemd/system", remedy.Do("use the units field")},
		{"/etc/containerd/certs.d", remedy.Do("configure registries in spec.registries")},
		{"/etc/containerd", remedy.Do("use the containerdDropIns field")},
		{"/etc/kubernetes/manifests", remedy.Do("use the staticPods field")},
		{"/etc/kubernetes/static-pods", remedy.Do("use the staticPods field")},
		{"/etc/sysctl.d/*clusterctl*", remedy.Do("use the sysctls field")},
		{"/etc/modules-load.d/clusterctl*", remedy.Do("use the modules field")},
		{"/etc/kubernetes/pki", nil}, {"/etc/kubernetes/kubelet-config.yaml", nil}, {"/etc/kubernetes/kubelet.conf", nil},
		{"/etc/crictl.yaml", nil}, {"/etc/*/*clusterctl*.conf", nil}, {"/etc/*/*/*clusterctl*.conf", nil}, {"/etc/firewalld/*/*clusterctl*", nil},
		{"/etc/ufw/clusterctl.rules", nil}, {"/etc/ufw/applications.d/clusterctl", nil}, {"/etc/selinux/clusterctl.cil", nil},
		{"/opt/clusterctl", nil}, {"/var/lib/clusterctl", nil}, {"/var/lib/etcd", nil}, {"/var/lib/containerd", nil},
		{"/var/lib/kubelet/pods", nil}, {"/var/log/kubernetes", nil},
	}
}

// within reports whether a path or one of its parents matches a pattern.
func within(file, pattern string) bool {
	for ; file != "/"; file = path.Dir(file) {
		if matches, _ := path.Match(pattern, file); matches { // The patterns are constants.
			return true
		}
	}
	return false
}

// sysctlOwner returns the component that sets a sysctl, or "".
func sysctlOwner(name string) string {
	switch name {
	case "net.ipv4.ip_forward", "net.ipv4.conf.all.forwarding", "net.ipv6.conf.all.forwarding",
		"net.bridge.bridge-nf-call-iptables", "net.bridge.bridge-nf-call-ip6tables":
		return "clusterctl"
	case "kernel.panic", "kernel.panic_on_oops", "kernel.keys.root_maxkeys", "kernel.keys.root_maxbytes", "vm.overcommit_memory", "vm.panic_on_oom":
		return "the kubelet"
	}
	return ""
}

func (v *validator) checkHostConfigs() {
	for _, layer := range v.c.AllHostLayers() {
		v.checkHostFiles(layer)
		v.checkHostUnits(layer)
		v.checkHostSysctls(layer)
		v.checkNameList(layer.Field.Child("modules"), layer.Modules, moduleName, "module")
		v.checkNameList(layer.Field.Child("packages"), layer.Packages, packageName, "package")
		v.checkFragmentNames(layer.Field.Child("staticPods"), layer.StaticPods)
		v.checkFragmentNames(layer.Field.Child("containerdDropIns"), layer.ContainerdDropIns)
		for _, content := range layer.contents() {
			v.checkHostContent(content)
		}
	}
	v.checkNodeSettings()
	v.checkNestedFiles(v.c.HostLayers(""))
	for _, pool := range v.c.Spec.Workers {
		v.checkNestedFiles(v.c.HostLayers(pool.Name))
	}
}

func (v *validator) checkHostContent(c hostContent) {
	inline := v.isSet(c.field.Child("content"))
	switch {
	case inline && c.Source != "":
		v.add(c.field, "has both content and source", remedy.Do("remove one of them"))
	case !inline && c.Source == "" && !c.optional:
		v.add(c.field, "requires content or source", nil)
	case inline && c.check != nil:
		if err := c.check([]byte(c.Content)); err != nil {
			v.add(c.field.Child("content"), err.Error(), nil)
		}
	}
}

func (v *validator) checkHostFiles(layer HostLayer) {
	paths := v.distinct()
	for i, f := range layer.Files {
		entry := layer.Field.Child("files").Index(i)
		v.checkHostPath(entry.Child("path"), f.Path)
		paths.add(f.Path, entry.Child("path"), "the path %s")
		if f.Mode != "" && !fileMode.MatchString(f.Mode) {
			v.add(entry.Child("mode"), fmt.Sprintf("must be three octal digits, such as 0644, got %q", f.Mode), nil)
		}
		if f.Owner != "" && !fileOwner.MatchString(f.Owner) {
			v.add(entry.Child("owner"), fmt.Sprintf("must be user:group, such as root:adm, got %q", f.Owner), nil)
		}
		for n, unit := range f.Restart {
			p := entry.Child("restart").Index(n)
			v.checkUnitName(p, unit)
			if IsTemplateUnit(unit) {
				v.add(p, "is a template, and only its instances can restart", nil)
			}
			if IsClusterUnit(unit) != IsClusterUnit(f.Restart[0]) {
				v.add(p, "cannot be combined with "+f.Restart[0]+", because cluster components and other units restart in different phases", nil)
			}
		}
		if f.Validate != "" && !strings.Contains(f.Validate, "%s") {
			v.add(entry.Child("validate"), "must contain %s, which stands for the file to check", nil)
		}
		v.checkReloads(entry.Child("reload"), f)
	}
}

func (v *validator) checkReloads(list *field.Path, f HostFile) {
	for i, unit := range f.Reload {
		p := list.Index(i)
		v.checkUnitName(p, unit)
		switch {
		case IsTemplateUnit(unit):
			v.add(p, "is a template, and only its instances can reload", nil)
		case IsClusterUnit(unit):
			v.add(p, unit+" cannot reload its configuration", remedy.Do("use the restart field"))
		case slices.Contains(f.Restart, unit):
			v.add(p, unit+" is also listed in restart", remedy.Do("remove one of them"))
		case slices.ContainsFunc(f.Restart, IsClusterUnit):
			v.add(p, "cannot be combined with the restart of a cluster component, which happens in a different phase", nil)
		}
	}
}

func (v *validator) checkHostPath(p *field.Path, file string) {
	switch {
	case !path.IsAbs(file):
		v.add(p, fmt.Sprintf("must be an absolute path, got %q", file), nil)
		return
	case path.Clean(file) != file || file == "/":
		v.add(p, fmt.Sprintf(`must name a file without ".", "..", repeated slashes or a trailing slash, got %q`, file), nil)
		return
	case strings.Contains(file, `\`) || strings.TrimSpace(file) != file:
		v.add(p, "must not contain a backslash or end with a space", nil)
	case slices.ContainsFunc(strings.Split(file, "/"), func(name string) bool { return len(name) > longestFileName }):
		v.add(p, fmt.Sprintf("must not contain a name that is longer than %d bytes", longestFileName), nil)
	}
	for _, dir := range []string{"/proc", "/sys", "/dev", "/run", "/var/run"} {
		if within(file, dir) {
			v.add(p, "must not be in "+dir+", which does not survive a reboot", nil)
		}
	}
	for _, r := range reservedPaths() {
		if within(file, r.pattern) {
			v.add(p, "clusterctl manages "+file, r.instead)
			return
		}
		if strings.HasPrefix(r.pattern, file+"/") {
			v.add(p, file+" is a directory", nil)
			return
		}
	}
}

// checkNestedFiles rejects a file whose path leads through another file of the same host.
func (v *validator) checkNestedFiles(layers HostLayers) {
	files := layers.Files()
	for i, parent := range files {
		for _, f := range files[i+1:] {
			if strings.HasPrefix(f.Name, parent.Name+"/") {
				v.add(f.Field.Child("path"), "is inside the file of "+v.where(parent.Field.Child("path")), nil)
			}
		}
	}
}

func (v *validator) checkUnitName(p *field.Path, name string) {
	switch {
	case !unitName.MatchString(name) || len(name) > longestUnitName:
		v.add(p, fmt.Sprintf("must be the name of a service, socket, timer, path, mount, automount, slice or target unit, got %q", name), nil)
	case isInternalUnit(name):
		v.add(p, "clusterctl manages "+name, nil)
	}
}

// isInternalUnit reports whether a name is reserved for a unit of clusterctl that host settings cannot extend.
func isInternalUnit(name string) bool {
	return strings.HasPrefix(name, "clusterctl-") || strings.HasSuffix(name, "cloud-controller-manager.service") || name == "flanneld.service"
}

func (v *validator) checkHostUnits(layer HostLayer) {
	names := v.distinct()
	for i, u := range layer.Units {
		entry := layer.Field.Child("units").Index(i)
		v.checkUnitName(entry.Child("name"), u.Name)
		names.add(u.Name, entry.Child("name"), "the unit %s")
		v.checkFragmentNames(entry.Child("dropIns"), u.DropIns)
		switch {
		case IsClusterUnit(u.Name) && (u.FileContent != FileContent{} || u.Enabled != nil || len(u.DropIns) == 0):
			v.add(entry, "clusterctl manages "+u.Name+", so the entry may have only dropIns", nil)
		case !u.IsEnabled() && u.FileContent == FileContent{} && len(u.DropIns) == 0:
			v.add(entry, "has no effect: a unit that clusterctl does not start needs content, source or dropIns", nil)
		}
		for n, d := range u.DropIns {
			if strings.HasPrefix(d.Name, "zz-clusterctl") {
				v.add(entry.Child("dropIns").Index(n).Child("name"), "clusterctl manages the drop-ins with this name", nil)
			}
		}
	}
}

func (v *validator) checkHostSysctls(layer HostLayer) {
	for _, name := range slices.Sorted(maps.Keys(layer.Sysctls)) {
		p := layer.Field.Child("sysctls").Key(name)
		switch owner := sysctlOwner(name); {
		case !sysctlName.MatchString(name):
			v.add(p, "must be a sysctl name with dots, such as vm.max_map_count", nil)
		case owner != "":
			v.add(p, owner+" manages this sysctl", nil)
		case strings.TrimSpace(layer.Sysctls[name]) == "":
			v.add(p, "must not be empty", nil)
		}
	}
}

func (v *validator) checkNameList(list *field.Path, names []string, valid *regexp.Regexp, what string) {
	seen := v.distinct()
	for i, name := range names {
		if !valid.MatchString(name) {
			v.add(list.Index(i), fmt.Sprintf("%q is not a valid %s name", name, what), nil)
		}
		seen.add(name, list.Index(i), "the "+what+" %s")
	}
}

func (v *validator) checkFragmentNames(list *field.Path, fragments []Fragment) {
	seen := v.distinct()
	for i, f := range fragments {
		p := list.Index(i).Child("name")
		if !fragmentName.MatchString(f.Name) {
			v.add(p, fmt.Sprintf("must be a file name of at most 128 letters, digits, dots, hyphens and underscores, got %q", f.Name), nil)
		}
		seen.add(f.Name, p, "the name %s")
	}
}

// checkText rejects the settings of a unit file or drop-in that conflict with the cluster. systemd checks the rest on the host.
func (u HostUnit) checkText(text []byte) error {
	if strings.TrimSpace(string(text)) == "" {
		return errors.New("must not be empty")
	}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		if IsClusterUnit(u.Name) && slices.Contains([]string{"ExecStart", "Type", "User", "Group", "DynamicUser", "RootDirectory", "RootImage"}, name) {
			return fmt.Errorf("clusterctl manages the setting %s of %s", name, u.Name)
		}
		for other := range strings.FieldsSeq(value) {
			if name == "After" && u.IsEnabled() && (other == "kubelet.service" || other == "multi-user.target") {
				return fmt.Errorf("the setting After=%s would create an ordering cycle, because the unit starts before the kubelet", other)
			}
		}
	}
	return nil
}

func checkStaticPod(text []byte) error {
	document, err := yaml.YAMLToJSONStrict(text)
	if err != nil {
		return fmt.Errorf("invalid YAML: %w", err)
	}
	if utilyaml.IsJSONBuffer(text) && !json.Valid(text) {
		return errors.New(`must be JSON or block-style YAML, because the kubelet reads a manifest that starts with "{" as JSON`)
	}
	if err := CheckSingleDocument(text); err != nil {
		return err
	}
	var pod corev1.Pod
	unknown, err := strictjson.UnmarshalStrict(document, &pod)
	switch {
	case err == nil && (pod.APIVersion != "v1" || pod.Kind != "Pod"):
		return errors.New("must be a manifest with apiVersion: v1 and kind: Pod")
	case err != nil:
		return fmt.Errorf("invalid Pod: %w", err)
	case len(unknown) > 0:
		return fmt.Errorf("invalid Pod: %w", unknown[0])
	case len(validation.IsDNS1123Subdomain(pod.Name)) > 0:
		return fmt.Errorf("invalid Pod: metadata.name must be a DNS subdomain, got %q", pod.Name)
	case len(pod.Spec.Containers) == 0 || slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == "" || c.Image == "" }):
		return errors.New("invalid Pod: it needs a container, and each container needs a name and an image")
	}
	return checkStaticPodSpec(pod)
}

// checkContainerdDropIn checks the syntax and the top level. containerd checks the plugins' settings on the host.
func checkContainerdDropIn(text []byte) error {
	var config struct {
		Version int `toml:"version"`
	}
	keys, err := toml.Decode(string(text), &config)
	if err != nil {
		return fmt.Errorf("invalid TOML: %s", strings.TrimPrefix(err.Error(), "toml: "))
	}
	if config.Version != 2 && config.Version != 3 {
		return errors.New("must start with version = 3 or version = 2")
	}
	for _, key := range [][]string{{"root"}, {"state"}, {"imports"}, {"grpc", "address"}} {
		if keys.IsDefined(key...) {
			return fmt.Errorf("clusterctl manages containerd's setting %s", strings.Join(key, "."))
		}
	}
	return nil
}
