// Package adoption describes the hosts of a cluster that clusterctl takes over from kubeadm: how their resources differ
// while the adoption is open, what a rollback hands back, and what finalizing removes.
package adoption

import (
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
)

// Paths on hosts.
const (
	// ManifestDir is where kubeadm's kubelet reads static pods.
	ManifestDir = components.KubernetesDir + "/manifests"
	// SavedDir holds the manifests of the static pods that units have replaced.
	SavedDir = components.StampDir + "/kubeadm"
	// DropIn is the name of the kubelet's drop-in in kubeadm's packages.
	DropIn = "10-kubeadm.conf"

	// MarkerPath exists on every adopted host.
	MarkerPath = components.StampDir + "/adopted"
)

// StaticPods returns the components that kubeadm runs as static pods.
func StaticPods() []string {
	return []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
}

// Manifest returns the path of a component's static pod manifest, or "" if it is not a static pod.
func Manifest(component string) string {
	if !slices.Contains(StaticPods(), component) {
		return ""
	}
	return ManifestDir + "/" + component + ".yaml"
}

// Open returns a component's resources on a host whose adoption is open.
func Open(host, component string, rs []resource.Resource) []resource.Resource {
	switch component {
	case "os":
		return append(rs, components.Public(host, MarkerPath, []byte("This host had a container runtime before clusterctl adopted it.\n")))
	case "containerd": // An older containerd may not read the metadata of ours, so the host keeps its own.
		return slices.DeleteFunc(rs, func(r resource.Resource) bool {
			key := r.Key()
			return key.Kind != resource.KindArtifact && !strings.HasPrefix(path.Base(key.Name), "crictl")
		})
	case "kubelet":
		mask := components.Public(host, MaskPath("kubelet.service.d/"+DropIn), []byte("# Written by clusterctl. This file hides the drop-in of kubeadm's package.\n"))
		return append([]resource.Resource{mask}, rs...)
	}
	for i, r := range rs {
		unit, ok := r.(resource.Unit)
		switch {
		case !ok || unit.Name != component+".service":
		case component == "kube-proxy": // The pod and the unit use the same ports.
			return slices.Insert(rs, i, resource.Resource(resource.ProxyPod{Host: host}))
		default:
			unit.Manifest = Manifest(component)
			rs[i] = unit
		}
	}
	return rs
}

// Handback returns the resource that gives a component back to kubeadm. rs are the resources that Open returned for it.
// Certificates are shared between components, and timers are not part of one, so Uninstall removes those.
func Handback(host, component string, rs []resource.Resource) resource.Handback {
	out := resource.Handback{Host: host, Unit: component + ".service", Manifest: Manifest(component)}
	for _, r := range rs {
		f, ok := r.(resource.File)
		otherUnit := strings.HasPrefix(f.Path, components.UnitDir+"/") && !strings.HasPrefix(f.Path, components.UnitDir+"/"+out.Unit)
		if ok && f.Setting == nil && !otherUnit && !resource.Own(f.Path) && !strings.HasPrefix(f.Path, components.PKIDir+"/") {
			out.Paths = append(out.Paths, f.Path)
		}
	}
	return out
}
