// Package vip configures the service that assigns the API's virtual IP to one control-plane host.
package vip

import (
	"net/netip"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/balancer"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

const (
	// Name is the name of the binary, the unit, the Lease and the access rules.
	Name = "clusterctl-vip"
	// UnitPath is the unit file, which names the address.
	UnitPath = components.UnitDir + "/" + Name + ".service"

	user           = "clusterctl:vip"
	kubeconfigPath = components.KubernetesDir + "/vip.conf"
	etcdConfigPath = components.KubernetesDir + "/vip-etcd.json"
)

// Component runs on every control-plane host of a cluster with a virtual IP.
type Component struct{}

// Name returns the unit name without suffix.
func (Component) Name() string { return Name }

// Resources returns the binary, its credentials and the unit.
func (Component) Resources(n components.Node) ([]resource.Resource, error) {
	binary, err := n.Program(Name, "vip", Name)
	if err != nil {
		return nil, err
	}
	login, err := n.Login(pki.VirtualIP, components.LocalAPI(), kubeconfigPath)
	if err != nil {
		return nil, err
	}
	members, err := etcdConfig(n)
	if err != nil {
		return nil, err
	}
	reads := append([]resource.Resource{binary}, login...)
	isolation := components.Isolation{Reads: reads, Capabilities: "CAP_NET_ADMIN CAP_NET_RAW"}
	if !balancer.SupportsEtcd(n.Binaries) {
		isolation.Files = []string{etcdConfigPath, components.EtcdCAPath, components.EtcdClientPath}
	}
	unit, err := components.Service{
		Name: Name, Description: "Virtual IP of the Kubernetes API", Type: "notify",
		// At shutdown, systemd reverses this order, so the address moves before the API server stops.
		After: []string{"network-online.target", "kube-apiserver.service"}, Wants: []string{"network-online.target"},
		Args: []string{binary.Path, "--kubeconfig=" + kubeconfigPath, "--lease=" + Name, "--node-name=" + n.Host.Name,
			"--node-ip=" + n.Address(), "--address=" + n.Spec.VirtualIP().String()},
		Limits: n.Facts.SysResource, OOMScore: -900, Networks: true,
	}.On(n).IsolatedResources(n, isolation)
	return append(append(reads, members), unit...), err
}

// etcdConfig lists the members that version 1.0.1 of the service watches. Later bundles have the etcd balancer instead.
func etcdConfig(n components.Node) (resource.File, error) {
	config := struct {
		Members          []netip.AddrPort
		CAFile, CertFile string
	}{CAFile: components.EtcdCAPath, CertFile: components.EtcdClientPath}
	for _, h := range n.Inventory.Members() {
		config.Members = append(config.Members, netip.AddrPortFrom(h.Address, components.EtcdClientPort))
	}
	return components.JSON(n.Host.Name, etcdConfigPath, config)
}

// Absent returns what must be gone from a host after the virtual IP is removed from the spec.
func Absent(host string) []resource.Resource {
	view := components.ViewUnitPaths(Name)
	return []resource.Resource{
		resource.NoUnit{Host: host, Name: Name + ".service"},
		resource.NoFile{Host: host, Path: UnitPath},
		resource.NoFile{Host: host, Path: view[0]},
		resource.NoFile{Host: host, Path: view[1]},
		resource.NoFile{Host: host, Path: kubeconfigPath},
		resource.NoFile{Host: host, Path: etcdConfigPath},
		resource.NoFile{Host: host, Path: components.Certificates[pki.VirtualIP].Path},
	}
}

// Certificate returns the client certificate of a host's service.
func Certificate(h inventory.Host) pki.Request {
	return pki.Request{Host: h.Name, Name: pki.VirtualIP, CA: pki.ClusterCA, Usage: pki.Client, CommonName: user, Readers: []string{Name}}
}

// Objects grants access to the Lease, with the priority of leader election so that an overloaded API keeps its address.
func Objects() ([]resource.Resource, error) {
	meta := metav1.ObjectMeta{Name: Name, Namespace: metav1.NamespaceSystem}
	group, leases := []string{"coordination.k8s.io"}, []string{"leases"}
	return resource.Manifests(
		&rbacv1.Role{
			TypeMeta: metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "Role"}, ObjectMeta: meta,
			Rules: []rbacv1.PolicyRule{
				{APIGroups: group, Resources: leases, Verbs: []string{"create"}},
				{APIGroups: group, Resources: leases, ResourceNames: []string{Name}, Verbs: []string{"get", "update"}},
			},
		},
		&rbacv1.RoleBinding{
			TypeMeta: metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "RoleBinding"}, ObjectMeta: meta,
			RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: Name},
			Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: user}},
		},
		&flowcontrolv1.FlowSchema{
			TypeMeta: metav1.TypeMeta{APIVersion: flowcontrolv1.SchemeGroupVersion.String(), Kind: "FlowSchema"}, ObjectMeta: metav1.ObjectMeta{Name: Name},
			Spec: flowcontrolv1.FlowSchemaSpec{
				PriorityLevelConfiguration: flowcontrolv1.PriorityLevelConfigurationReference{Name: "leader-election"},
				MatchingPrecedence:         110,
				Rules: []flowcontrolv1.PolicyRulesWithSubjects{{
					Subjects:      []flowcontrolv1.Subject{{Kind: flowcontrolv1.SubjectKindUser, User: &flowcontrolv1.UserSubject{Name: user}}},
					ResourceRules: []flowcontrolv1.ResourcePolicyRule{{Verbs: []string{"*"}, APIGroups: group, Resources: leases, Namespaces: []string{meta.Namespace}}},
				}},
			},
		},
	)
}
