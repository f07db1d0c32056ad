package kubeadm

import (
	"fmt"
	"path"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/phases/model/fileuse"
)

// standardDirs are the directories that a cluster may also reach through a link or a bind mount.
func standardDirs() []string {
	return []string{components.PKIDir + "/etcd", components.PKIDir, adoption.ManifestDir, components.KubernetesDir}
}

// canonical returns the usual spelling of a path that leads into one of the standardDirs. It keeps any other text.
func (m *Machine) canonical(file string) string {
	for dir := path.Clean(file); path.IsAbs(dir) && dir != "/"; dir = path.Dir(dir) {
		for _, standard := range standardDirs() {
			if m.sameDir(dir, standard) {
				return standard + strings.TrimPrefix(path.Clean(file), dir)
			}
		}
	}
	return file
}

// linkCandidates returns the directories whose inodes canonical needs.
func (m *Machine) linkCandidates() []string {
	out, text := standardDirs(), fmt.Sprint(m.kubeletFlags(), m.kubeletConfig())
	for _, name := range adoption.StaticPods() {
		text += " " + m.text(adoption.Manifest(name))
	}
	for _, file := range fileuse.Paths(text) {
		if dir := path.Dir(file); dir != "/" {
			out = append(out, dir)
		}
	}
	return append(out, strings.TrimRight(m.staticPodPath(), "/"))
}

// resolveLinks gives the flags of a pod the usual spelling of their paths.
func (p *pod) resolveLinks() {
	for name, value := range p.flags {
		p.flags[name] = fileuse.ReplacePaths(value, func(inside string) string {
			usual := p.machine.canonical(inside)
			if usual == inside || p.onHost(inside) != usual {
				return ""
			}
			p.mounts[usual], p.used[usual] = usual, true
			return usual
		})
	}
}

// resolveKubeletLinks does the same for the paths that clusterctl sets in a flattened KubeletConfiguration.
func (m *Machine) resolveKubeletLinks(fields map[string]string) map[string]string {
	for _, name := range []string{"authentication.x509.clientCAFile", "staticPodPath"} {
		if value, set := fields[name]; set {
			fields[name] = m.canonical(value)
		}
	}
	return fields
}
