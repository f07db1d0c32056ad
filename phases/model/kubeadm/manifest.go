package kubeadm

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	apiServer         = spec.APIServer
	controllerManager = spec.ControllerManager
	scheduler         = spec.Scheduler
	etcd              = spec.EtcdMember
)

// pod is the static pod of a control-plane component.
type pod struct {
	name     string
	machine  *Machine
	err      error // why the manifest cannot be parsed
	manifest corev1.Pod
	flags    flags
	mounts   map[string]string // host paths by mount path
	used     map[string]bool   // the mounts through which the component reads or writes a known file

	// Messages quote the flags and mounts as the manifest has them, before links are resolved.
	writtenFlags, writtenMounts map[string]string
}

func (m *Machine) pod(name string) *pod {
	p := &pod{name: name, machine: m, flags: flags{}, mounts: map[string]string{}, used: map[string]bool{}}
	if p.err = yaml.Unmarshal(m.Files[adoption.Manifest(name)], &p.manifest); p.err != nil || len(p.manifest.Spec.Containers) == 0 {
		return p
	}
	c := p.manifest.Spec.Containers[0]
	p.flags = parseFlags(slices.Concat(c.Command, c.Args))
	p.writtenFlags, p.writtenMounts = maps.Clone(p.flags), map[string]string{}
	for _, mount := range c.VolumeMounts {
		at := path.Clean(mount.MountPath)
		p.mounts[at] = ""
		for _, v := range p.manifest.Spec.Volumes {
			if v.Name == mount.Name && v.HostPath != nil {
				p.writtenMounts[at] = path.Join(v.HostPath.Path, mount.SubPath)
				p.mounts[at] = m.canonical(p.writtenMounts[at])
			}
		}
	}
	p.resolveLinks()
	return p
}

// version is the tag of the component's image, without a suffix such as etcd's "-0".
func (p *pod) version() string {
	if len(p.manifest.Spec.Containers) == 0 {
		return ""
	}
	image, _, _ := strings.Cut(p.manifest.Spec.Containers[0].Image, "@")
	return coreVersion(image[strings.LastIndex(image, ":")+1:])
}

func coreVersion(text string) string {
	if i := strings.IndexAny(text, "-+_"); i >= 0 {
		text = text[:i]
	}
	return "v" + strings.TrimPrefix(text, "v")
}

// onHost translates a path in the container, and marks its mount as used. It returns "" for a path that is not on the host.
func (p *pod) onHost(inside string) string {
	for dir := path.Clean(inside); strings.HasPrefix(dir, "/") && dir != "/"; dir = path.Dir(dir) {
		if outside := p.mounts[dir]; outside != "" {
			p.used[dir] = true
			return p.machine.canonical(outside + strings.TrimPrefix(path.Clean(inside), dir))
		}
	}
	return ""
}

// file returns the content of a file in the container.
func (p *pod) file(inside string) []byte { return p.machine.Files[p.onHost(inside)] }

// referenced returns the host paths of the configuration files that the translation reads.
func (m *Machine) referenced() []string {
	api := m.pod(apiServer)
	paths := append(m.linkCandidates(), m.kubeletFlags()["config"], components.EtcdDataDir, m.pod(etcd).dataDir())
	paths = append(paths, m.environmentFiles()...)
	if dir := m.kubeletFlags()["config-dir"]; dir != "" {
		paths = append(paths, path.Clean(dir)+"/")
	}
	for _, name := range adoption.StaticPods() {
		p := m.pod(name)
		paths = append(paths, p.inputs()...)
		for flag, value := range p.flags {
			if strings.HasSuffix(flag, "file") && !strings.Contains(flag, "log-") || strings.HasSuffix(flag, "config") { // The path may have any character.
				paths = append(paths, p.onHost(value))
			}
		}
	}
	admission := api.flags["admission-control-config-file"]
	config, _ := admissionConfig(api.file(admission)) // The translation reports the error.
	for _, plugin := range config.Plugins {
		paths = append(paths, api.onHost(beside(admission, plugin.Path)))
	}
	for _, name := range []string{"audit-webhook-config-file", "authentication-token-webhook-config-file"} {
		cluster, user := kubeconfig(api.file(api.flags[name]))
		for _, file := range []string{cluster.CertificateAuthority, user.ClientCertificate, user.ClientKey} {
			paths = append(paths, api.onHost(beside(api.flags[name], file)))
		}
	}
	return slices.DeleteFunc(paths, func(p string) bool { return !strings.HasPrefix(p, "/") })
}

// beside resolves a path that a configuration file contains. An empty path stays empty.
func beside(config, name string) string {
	if name == "" || path.IsAbs(name) {
		return name
	}
	return path.Join(path.Dir(config), name)
}

// stockMounts are the mounts that kubeadm creates, or that make no difference to a process on the host.
func stockMounts() []string {
	return []string{
		components.PKIDir, components.PKIDir + "/etcd",
		components.KubernetesDir + "/controller-manager.conf", components.KubernetesDir + "/scheduler.conf",
		"/etc/ssl/certs", "/etc/ca-certificates", "/etc/pki", "/etc/pki/ca-trust", "/etc/pki/tls", "/etc/pki/tls/certs", "/etc/ssl", "/usr/share/ca-certificates",
		"/usr/local/share/ca-certificates", "/usr/libexec/kubernetes/kubelet-plugins/volume/exec", "/etc/localtime",
	}
}

// carry returns the flags that the translation has not taken, and refuses what a systemd unit cannot have.
func (t *translation) carry(p *pod) map[string]string {
	manifest := adoption.Manifest(p.name)
	for _, name := range slices.Sorted(maps.Keys(p.flags)) {
		value := p.flags[name]
		if spec.OwnsArg(p.name, name) {
			t.block(p.machine, relocation(p.name, name).Or(remedy.Do("restore kubeadm's default for the flag in %s on every control-plane host", manifest)),
				"%s runs with --%s=%s, which the spec cannot express", p.name, name, cmp.Or(p.writtenFlags[name], p.flags.take(name)))
		} else {
			p.flags[name] = t.toHost(p, value)
		}
	}
	for _, at := range slices.Sorted(maps.Keys(p.mounts)) {
		if stock := slices.Contains(stockMounts(), p.machine.canonical(at)); stock && p.mounts[at] != p.machine.canonical(at) || !stock && !p.used[at] {
			t.block(p.machine, remedy.Do("remove the volume from %s, because the component will run on the host", manifest),
				"%s mounts %s at %s, and clusterctl cannot tell what depends on it", p.name, cmp.Or(p.writtenMounts[at], "a volume"), at)
		}
	}
	return p.flags
}
