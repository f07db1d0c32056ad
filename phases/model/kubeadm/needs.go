package kubeadm

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	certutil "k8s.io/client-go/util/cert"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/phases/model/fileuse"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// inputs returns the host paths of the files that a pod's flags name, and of those that these files name.
func (p *pod) inputs() (out []string) {
	var inside []string
	for name, value := range p.flags {
		if !strings.Contains(name, "log-") {
			inside = append(inside, fileuse.Paths(value)...)
		}
	}
	for _, file := range p.follow(inside) {
		out = append(out, p.onHost(file))
	}
	return out
}

// follow returns the mounted ones of some paths in a container, and the mounted paths that their files name.
func (p *pod) follow(inside []string) (out []string) {
	for ; len(inside) > 0; inside = inside[1:] {
		if file := inside[0]; p.onHost(file) != "" && !slices.Contains(out, file) {
			out, inside = append(out, file), append(inside, p.namedBy(file)...)
		}
	}
	return out
}

var commentLine = regexp.MustCompile(`(?m)^\s*#.*`)

func (p *pod) namedBy(file string) []string {
	return fileuse.PathsInFile(file, commentLine.ReplaceAllString(string(p.file(file)), ""))
}

// toHost translates each path in a setting that the spec carries. The files at these paths stay as they are, so the
// paths in them must be valid on the host.
func (t *translation) toHost(p *pod, setting string) string {
	for _, file := range p.follow(fileuse.Paths(setting)) {
		onHost := fileuse.PathsInFile(p.onHost(file), string(p.file(file)))
		for _, named := range p.namedBy(file) {
			want := p.onHost(named)
			if want != "" && !slices.ContainsFunc(onHost, func(got string) bool { return p.machine.canonical(got) == want }) {
				t.block(p.machine, remedy.Do("mount the volume at its path on the host, and use that path in the file"),
					"%s refers to %s, but %s will run on the host, where that is %s", p.onHost(file), named, p.name, want)
			}
		}
	}
	return fileuse.ReplacePaths(setting, p.onHost)
}

// neededFiles returns the existing files that kubeadm's components read when they start.
func (m *Machine) neededFiles() []string {
	files := []string{m.kubeletFlags()["config"], components.ClusterCAPath, "/var/lib/kubelet/kubeadm-flags.env"}
	for file := range strings.FieldsSeq(m.text("kubelet-unit")) {
		if m.replacesUnit("kubelet", file) {
			files = append(files, file)
		}
	}
	for _, name := range adoption.StaticPods() {
		files = append(files, m.pod(name).inputs()...)
	}
	files = slices.DeleteFunc(files, func(file string) bool { return len(m.Files[file]) == 0 })
	return slices.Compact(slices.Sorted(slices.Values(files)))
}

// Images returns the images of a pod.
func Images(pod corev1.PodSpec) (out []string) {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		out = append(out, strings.Fields(c.Image)...)
	}
	return out
}

// recordNeeds adds what a rollback needs to the record of a host.
func (c *Cluster) recordNeeds(m *Machine, record *state.AdoptedHost) {
	record.Files, record.Masks = m.neededFiles(), m.masks()
	if command := m.commandLine("kubelet"); len(command) > 0 && path.IsAbs(command[0]) {
		record.Kubelet = command[0]
	}
	for _, name := range adoption.StaticPods() {
		record.Images = append(record.Images, Images(m.pod(name).manifest.Spec)...)
	}
	if d := c.proxyDaemonSet(); d != nil {
		record.Images = append(record.Images, Images(d.Spec.Template.Spec)...)
	}
	config := tomlSettings(m.Files["containerd"])
	record.SandboxImage = cmp.Or(scalar(config[keyOf("plugins", imagesPlugin, "pinned_images", "sandbox")]), scalar(config[keyOf("plugins", imagesPlugin, "sandbox_image")]))
}

// Expiration returns when the first certificate in a PEM file or the client certificate in a kubeconfig expires. It is
// zero if there is none.
func Expiration(content []byte) time.Time {
	_, user := kubeconfig(content)
	if certs, _ := certutil.ParseCertsPEM(slices.Concat(user.ClientCertificateData, content)); len(certs) > 0 {
		return certs[0].NotAfter.UTC()
	}
	return time.Time{}
}
