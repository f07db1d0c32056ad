package adoption

import (
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
)

// KubeletCertificate is the client certificate that kubeadm's kubelet rotates.
const KubeletCertificate = "/var/lib/kubelet/pki/kubelet-client-current.pem"

// Credentials returns the certificates and kubeconfigs that kubeadm issues for the components of a node.
func Credentials(controlPlane, etcd bool) []string {
	names := []string{"kubelet.conf"}
	if controlPlane {
		names = append(names, "controller-manager.conf", "scheduler.conf", "pki/apiserver.crt", "pki/apiserver-kubelet-client.crt", "pki/front-proxy-client.crt")
	}
	if etcd {
		names = append(names, "pki/apiserver-etcd-client.crt", "pki/etcd/peer.crt", "pki/etcd/server.crt")
	}
	for i, name := range names {
		names[i] = components.KubernetesDir + "/" + name
	}
	return names
}

// IsSharedKey reports whether kubeadm and clusterctl keep the same CA or key at a path.
func IsSharedKey(file string) bool {
	return slices.Contains([]string{"ca.crt", "ca.key", "etcd/ca.crt", "front-proxy-ca.crt", "sa.key", "sa.pub"}, strings.TrimPrefix(file, components.PKIDir+"/"))
}

// IsStandard reports whether a path belongs to every kubeadm installation that has it.
func IsStandard(file string) bool {
	units := []string{"kubelet.service", "kubelet.service.d/" + DropIn, "containerd.service"}
	return IsSharedKey(file) || slices.Contains(Credentials(true, true), file) || slices.Contains(units, strings.TrimPrefix(file, components.UnitDir+"/"))
}

// Successor returns the file of clusterctl that replaces a certificate or key of kubeadm, or "".
func Successor(file string) string {
	base := strings.Replace(strings.TrimSuffix(file, path.Ext(file)), "etcd/healthcheck-client", "apiserver-etcd-client", 1)
	if path.Ext(file) == ".pem" || !slices.Contains(Credentials(true, true), base+".crt") {
		return ""
	}
	return base + ".pem"
}

// Retired returns the leftover files that a component could read when it starts. It omits the static pods, which
// must run until the kubelet reads another directory.
func Retired(n components.Node, state resource.RetiredState) resource.Retired {
	out := resource.Retired{Host: n.Host.Name, State: state}
	for _, r := range LeftoverFiles(n) {
		switch key := r.Key(); {
		case resource.Own(key.Name), path.Dir(key.Name) == ManifestDir:
		case key.Kind == resource.KindNoTree:
			out.Paths = append(out.Paths, key.Name+"/")
		default:
			out.Paths = append(out.Paths, key.Name)
		}
	}
	for _, name := range append(StaticPods(), "containerd", "kubelet", "kube-proxy") {
		out.Units = append(out.Units, name+".service")
	}
	return out
}
