// Package policies has NetworkPolicies block beside a pod network that only connects: a program on every host, which
// writes them into the kernel's rules. They stay while it restarts.
package policies

import (
	"slices"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Component is the program on every host.
type Component struct{}

// Name is the unit's name without suffix.
func (Component) Name() string { return "clusterctl-policies" }

// Table holds its rules, for IPv4 and IPv6.
const Table = "inet clusterctl-policies"

// PeersDir is where the program saves the addresses of the nodes, which it learns for the tunnel filter.
const PeersDir = components.StampDir + "/tunnel"

// ignore has the program take away what it wrote, and write nothing.
const ignore = "--ignore"

const kubeconfigPath = components.KubernetesDir + "/policies.conf"

// Resources gives program, login and unit. Where the spec has policies ignored the program runs nevertheless: it
// takes away what an earlier spec had it write.
func (c Component) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	program, err := n.Program(c.Name(), "policies", c.Name())
	if err != nil {
		return nil, err
	}
	login, err := n.Login(pki.Policies, components.BalancedAPI(), kubeconfigPath)
	if err != nil {
		return nil, err
	}
	args := []string{program.Path, "--kubeconfig=" + kubeconfigPath, "--node-name=" + host,
		"--healthz-address=" + components.HostPort("127.0.0.1", components.PoliciesHealthPort)}
	if !n.Spec.Spec.Network.EnforcesPolicies() {
		args = append(args, ignore)
	}
	if n.Spec.Spec.Provider.GCP != nil {
		args = append(args, guardMetadata)
	}
	reads := append([]resource.Resource{program}, login...)
	unit, err := components.Service{
		Name: c.Name(), Description: "NetworkPolicies of Kubernetes", Type: "notify",
		After: []string{"network-online.target", "clusterctl-balancer.service"}, Wants: []string{"network-online.target"},
		Args: args, StartTimeout: 3 * time.Minute, Limits: n.Facts.SysResource, OOMScore: -900, Networks: true,
		Detached: true, // READY once it has seen all policies
	}.On(n).IsolatedResources(n, components.Isolation{
		Reads: reads, Capabilities: "CAP_NET_ADMIN",
		Shown: []string{"/var/lib/cni/results"}, Stores: []string{PeersDir}, Writable: []string{"/proc/sys/net"},
	})
	return slices.Concat(reads, []resource.Resource{gate(host)}, unit), err
}

// Enforces reports whether the program does so that runs with these arguments; the first is its path, empty where none runs.
func Enforces(args []string) bool { return args[0] != "" && !slices.Contains(args, ignore) }

// Certificate is what the program shows the API server.
func Certificate(h inventory.Host) pki.Request {
	return pki.Request{
		Host: h.Name, Name: pki.Policies, CA: pki.ClusterCA, Usage: pki.Client, CommonName: pki.PoliciesUser,
		Readers: []string{Component{}.Name()},
	}
}

// Objects gives the access that the program needs: to read policies, which pods and namespaces they mean, and the nodes.
func Objects() ([]resource.Resource, error) {
	const version = "rbac.authorization.k8s.io/v1"
	read := []string{"get", "list", "watch"}
	return resource.Manifests(
		&rbacv1.ClusterRole{
			TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "ClusterRole"}, ObjectMeta: metav1.ObjectMeta{Name: pki.PoliciesUser},
			Rules: []rbacv1.PolicyRule{
				{APIGroups: []string{""}, Resources: []string{"pods", "namespaces", "nodes"}, Verbs: read},
				{APIGroups: []string{"networking.k8s.io"}, Resources: []string{"networkpolicies"}, Verbs: read},
			},
		},
		&rbacv1.ClusterRoleBinding{
			TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "ClusterRoleBinding"}, ObjectMeta: metav1.ObjectMeta{Name: pki.PoliciesUser},
			RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: pki.PoliciesUser},
			Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "User", Name: pki.PoliciesUser}},
		},
	)
}
