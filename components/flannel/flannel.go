// Package flannel is the pod network: flanneld as a unit on every host. As a unit it needs no
// image, no running pod and no service network, so it comes up before the first pod.
package flannel

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Component is flanneld on every host.
type Component struct{}

// Name is the unit's name without suffix.
func (Component) Name() string { return "flanneld" }

const (
	configPath     = components.KubernetesDir + "/flannel/net-conf.json"
	kubeconfigPath = components.KubernetesDir + "/flannel.conf"
)

// ConflistPath is the CNI configuration; the node is Ready once it is there.
const ConflistPath = components.CNIConfDir + "/10-flannel.conflist"

// SetsTunnels reports whether a resource is the file with the port and the MTU of the tunnels.
func SetsTunnels(r resource.Resource) bool { return r.Key().Name == configPath }

// Table and Table6 hold its rules where they are kept with nftables.
const Table, Table6 = "ip flannel-ipv4", "ip6 flannel-ipv6"

// Resources gives program, configuration and unit.
func (c Component) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	program, err := n.Program("flanneld", "flannel", "flanneld")
	if err != nil {
		return nil, err
	}
	login, err := n.Login(pki.Flannel, components.BalancedAPI(), kubeconfigPath)
	if err != nil {
		return nil, err
	}
	config, err := components.JSON(host, configPath, netConf(n))
	if err != nil {
		return nil, err
	}
	// The plugin that gives pods their addresses would make it for everybody to run.
	lock := resource.File{Host: host, Path: "/var/lib/cni/networks/cbr0/lock", Mode: 0o600}
	reads := append([]resource.Resource{program, config}, login...)
	iface, before := tunnelEndpoints(n)
	unit, err := components.Service{
		Name: c.Name(), Description: "flannel pod network", Type: "notify", Tables: n.RuleTables(Table, Table6),
		After: []string{"network-online.target", "clusterctl-balancer.service"}, Wants: []string{"network-online.target"},
		Environment: []string{"NODE_NAME=" + host}, Before: before,
		Args: []string{program.Path, "--kube-subnet-mgr", "--kubeconfig-file=" + kubeconfigPath, "--net-config-path=" + configPath,
			"--iface=" + iface, "--ip-masq", "--healthz-ip=127.0.0.1", "--healthz-port=" + strconv.Itoa(components.FlannelHealthPort)},
		StartTimeout: 3 * time.Minute, Limits: n.Facts.SysResource, OOMScore: -900, Networks: true,
		Detached: true, // READY only with a pod range, which the node gets from the controllers
	}.On(n).Resources(host, reads...)
	return slices.Concat(reads, []resource.Resource{lock, bootCleanup(host)}, unit), err
}

// Overhead is what flannel subtracts from the backend's MTU for VXLAN.
const Overhead = 50

func netConf(n components.Node) map[string]any {
	backend := map[string]any{"Type": "vxlan", "Port": cmp.Or(n.Spec.Spec.Network.VXLANPort, components.VXLANPort)}
	if mtu := podMTU(n); mtu > 0 {
		backend["MTU"] = mtu + Overhead
	}
	conf := map[string]any{
		"EnableNFTables": components.ServicesOf(n.Spec.Spec.Network).NFTables,
		"Backend":        backend,
	}
	for _, pods := range n.Spec.Spec.Network.PodCIDRs() {
		if pods.Addr().Is6() {
			conf["EnableIPv4"], conf["EnableIPv6"], conf["IPv6Network"] = n.Spec.Spec.Network.HasIPv4(), true, pods.String()
		} else {
			conf["Network"] = pods.String()
		}
	}
	return conf
}

// Conflist is the CNI configuration. Version 0.4.0 is the newest that the flannel plugin of
// containernetworking/plugins v0.9.1 knows. The plugins in first run before a pod gets its interface.
func Conflist(first ...string) map[string]any {
	var plugins []map[string]any
	for _, name := range first {
		plugins = append(plugins, map[string]any{"type": name})
	}
	return map[string]any{
		"name": "cbr0", "cniVersion": "0.4.0",
		"plugins": append(plugins, []map[string]any{
			plugin(),
			{"type": "portmap", "capabilities": map[string]any{"portMappings": true}},
		}...),
	}
}

func plugin() map[string]any {
	return map[string]any{"type": "flannel", "delegate": map[string]any{"hairpinMode": true, "isDefaultGateway": true}}
}

// PluginInput returns the configuration with which the flannel plugin alone connects a network namespace like a pod's.
func PluginInput() ([]byte, error) {
	input, list := plugin(), Conflist()
	input["name"], input["cniVersion"] = list["name"], list["cniVersion"]
	return json.Marshal(input)
}

// Certificate is what flanneld shows the API server: it acts as its host's own node, so the API lets it change no other
// ("Using Node Authorization", NodeRestriction).
func Certificate(h inventory.Host) pki.Request {
	return pki.Request{
		Host: h.Name, Name: pki.Flannel, CA: pki.ClusterCA, Usage: pki.Client, CommonName: pki.NodeUserPrefix + h.Name,
		Organization: []string{pki.NodesGroup}, Readers: []string{Component{}.Name()},
	}
}

// Objects gives the access that flanneld needs beside that of its host's node: to read all nodes.
func Objects() ([]resource.Resource, error) {
	return resource.Manifests(
		&rbacv1.ClusterRole{
			TypeMeta: metav1.TypeMeta{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRole"}, ObjectMeta: metav1.ObjectMeta{Name: pki.FlannelReader},
			Rules: []rbacv1.PolicyRule{
				{APIGroups: []string{""}, Resources: []string{"nodes"}, Verbs: []string{"get", "list", "watch"}},
			},
		},
		&rbacv1.ClusterRoleBinding{
			TypeMeta: metav1.TypeMeta{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRoleBinding"}, ObjectMeta: metav1.ObjectMeta{Name: pki.FlannelReader},
			RoleRef: rbacv1.RoleRef{APIGroup: "rbac.authorization.k8s.io", Kind: "ClusterRole", Name: pki.FlannelReader},
			Subjects: []rbacv1.Subject{
				{APIGroup: "rbac.authorization.k8s.io", Kind: "Group", Name: pki.NodesGroup},
				{APIGroup: "rbac.authorization.k8s.io", Kind: "User", Name: pki.FlannelReader},
			},
		},
	)
}
