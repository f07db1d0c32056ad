package adoption

import (
	"clusterctl/components"
	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
)

// LeftoverFiles returns the absence of kubeadm's files on a node. The administrators' kubeconfigs stay, because scripts
// and static pods use them.
func LeftoverFiles(n components.Node) []resource.Resource {
	paths := []string{"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml", "/var/lib/kubelet/kubeadm-flags.env"}
	for _, pod := range hostconfig.Layers(n.Spec, n.Host).StaticPods() {
		paths = append(paths, ManifestDir+"/"+pod.Name+".yaml", ManifestDir+"/"+pod.Name+".yml", ManifestDir+"/"+pod.Name+".json")
	}
	var pairs, keys []string
	if n.IsControlPlane() {
		pairs, keys = []string{"apiserver", "apiserver-kubelet-client", "front-proxy-client"}, []string{"front-proxy-ca"}
	}
	if n.Inventory.RunsEtcd(n.Host) {
		pairs, keys = append(pairs, "apiserver-etcd-client", "etcd/healthcheck-client", "etcd/peer", "etcd/server"), append(keys, "etcd/ca")
	}
	for _, name := range pairs {
		paths = append(paths, components.PKIDir+"/"+name+".crt", components.PKIDir+"/"+name+".key")
	}
	for _, name := range keys {
		paths = append(paths, components.PKIDir+"/"+name+".key")
	}
	var out []resource.Resource
	for _, path := range paths {
		out = append(out, resource.NoFile{Host: n.Host.Name, Path: path})
	}
	// Without the copies, removing the host later does not bring kubeadm's keys back.
	for _, dir := range []string{"/var/lib/kubelet/pki", components.KubernetesDir + "/tmp", resource.ForeignDir + components.KubernetesDir, SavedDir} {
		out = append(out, resource.NoTree{Host: n.Host.Name, Path: dir})
	}
	return out
}

// LeftoverObjects returns the absence of the API objects that only kubeadm and its nodes use. The binding
// kubeadm:cluster-admins stays for existing kubeconfigs, and the ConfigMap cluster-info for CNIs that read it.
func LeftoverObjects(proxied bool) []resource.Resource {
	const system, rbac = "kube-system", "rbac.authorization.k8s.io/v1"
	var out []resource.Resource
	add := func(apiVersion, kind, namespace string, names ...string) {
		for _, name := range names {
			out = append(out, resource.Leftover{APIVersion: apiVersion, Kind: kind, Namespace: namespace, Name: name})
		}
	}
	roles := []string{"kubeadm:kubelet-config", "kubeadm:nodes-kubeadm-config"}
	if proxied {
		add("apps/v1", "DaemonSet", system, "kube-proxy")
		add("v1", "ConfigMap", system, "kube-proxy")
		add("v1", "ServiceAccount", system, "kube-proxy")
		add(rbac, "ClusterRoleBinding", "", "kubeadm:node-proxier")
		roles = append(roles, "kube-proxy")
	}
	add("v1", "ConfigMap", system, "kubeadm-config", "kubelet-config")
	add(rbac, "RoleBinding", system, roles...)
	add(rbac, "Role", system, roles...)
	add(rbac, "ClusterRoleBinding", "", "kubeadm:apiserver-kubelet-client", "kubeadm:get-nodes", "kubeadm:kubelet-bootstrap",
		"kubeadm:node-autoapprove-bootstrap", "kubeadm:node-autoapprove-certificate-rotation")
	add(rbac, "ClusterRole", "", "kubeadm:get-nodes")
	return out
}
