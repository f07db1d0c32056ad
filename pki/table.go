package pki

import (
	"slices"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Names of the certificates in the table.
const (
	// On every host that runs etcd.
	EtcdServer = "etcd"
	EtcdPeer   = "etcd-peer"
	// On these, and on every control plane.
	APIServerEtcdClient = "apiserver-etcd-client"
	// On every control plane.
	APIServer                = "apiserver"
	APIServerKubeletClient   = "apiserver-kubelet-client"
	FrontProxyClient         = "front-proxy-client"
	ControllerManager        = "controller-manager"
	ControllerManagerServing = "controller-manager-serving"
	Scheduler                = "scheduler"
	SchedulerServing         = "scheduler-serving"
	CloudController          = "cloud-controller"
	CloudControllerServing   = "cloud-controller-serving"
	VirtualIP                = "vip"
	Autoscaler               = "autoscaler"
	// On every node.
	Kubelet        = "kubelet"
	KubeletServing = "kubelet-serving"
	Flannel        = "flannel"
	KubeProxy      = "kube-proxy"
	Policies       = "policies"
	// On no host.
	Admin = "admin"
	Tool  = "clusterctl"
)

// Users and groups that are the project's own. Kubernetes gives them no rights: bootstrap
// objects bind them.
const (
	// AdminUser and AdminsGroup are people; the group is bound to ClusterRole cluster-admin, so
	// that its rights can be taken away again.
	AdminUser   = "clusterctl:admin"
	AdminsGroup = "clusterctl:admins"
	// KubeletClientGroup is the API server towards kubelets (logs, exec, port-forward); it is
	// bound to ClusterRole system:kubelet-api-admin, which is all it needs: system:masters, as
	// kubeadm once used, would make this file a key to everything.
	KubeletClientGroup = "clusterctl:apiserver-kubelet-client"
	// FlannelReader names what lets each host's flanneld read all nodes. It was a user, too, that all hosts shared
	// and that might change every node: certificates of it may still be in use, and may read nodes only.
	FlannelReader = "clusterctl:flannel"
	// PoliciesUser is what enforces NetworkPolicies on every host: it reads them, pods and namespaces.
	PoliciesUser = "clusterctl:policies"
	// CloudControllerUser is the cloud controller that runs as a unit: it reads and writes nodes, and
	// the status of Services.
	CloudControllerUser = "clusterctl:cloud-controller"
)

// Users and groups that Kubernetes binds itself ("Using RBAC Authorization", default roles;
// "Using Node Authorization" for the node names).
const (
	ControllerManagerUser = "system:kube-controller-manager"
	SchedulerUser         = "system:kube-scheduler"
	KubeProxyUser         = "system:kube-proxy"
	NodeUserPrefix        = "system:node:"
	NodesGroup            = "system:nodes"
	// MastersGroup passes every authorizer, and RBAC cannot take it away. Only BreakGlass has it.
	MastersGroup = "system:masters"
)

// ServerName is a name that every API server's certificate holds: clients that reach any of them
// through the balancer on their own host verify this one.
const ServerName = "kubernetes"

// Table is the certificates that a cluster has, as data: for each host in the inventory's order, then those that no
// single host owns, then more, which are those of what only some clusters run. s has its defaults and is valid.
func Table(s *spec.Cluster, inv inventory.Inventory, more []Request) []Request {
	var out []Request
	for _, h := range inv.Hosts {
		if inv.RunsEtcd(h) {
			out = append(out, etcdTable(h)...)
		}
		if h.Role != inventory.Worker && !inv.ExternalEtcd {
			out = append(out, etcdClient(h))
		}
		if h.Role == inventory.ControlPlane {
			out = append(out, apiServerTable(s, h)...)
			out = append(out, controllerTable(h)...)
		}
		if h.Role != inventory.Etcd {
			out = append(out, kubeletTable(h)...)
		}
	}
	out = append(append(out, sharedTable()...), more...)
	for i := range out {
		out[i].Algorithm = Algorithm(s.Spec.PKI.Algorithm).orDefault()
		out[i].Life, out[i].Successors = s.CertificateValidityPeriod(), s.Spec.PKI.Successors
	}
	return out
}

// loopback is how a process is reached from its own host.
func loopback(n *names) *names {
	return n.add("localhost", "127.0.0.1", "::1")
}

// hostNames are a host's name and its cluster address, which is what URLs are made of: an URL
// with an address needs an IP SAN of it.
func hostNames(h inventory.Host) *names {
	return new(names).add(h.Name).addIP(h.Address).addIP(h.Secondary)
}

// etcdTable: both listeners verify clients with the same CA, and a member is a client of its
// peers (etcd, "Transport security model"), so both certificates serve both sides.
func etcdTable(h inventory.Host) []Request {
	n := loopback(hostNames(h))
	base := Request{
		Host: h.Name, CA: EtcdCA, Usage: Both, CommonName: h.Name,
		DNSNames: n.dns, IPs: n.ips, Readers: []string{"etcd"},
	}
	server, peer := base, base
	server.Name, peer.Name = EtcdServer, EtcdPeer
	return []Request{server, peer}
}

// etcdClient is for the API server, and for who backs a member up on its host.
func etcdClient(h inventory.Host) Request {
	return Request{
		Host: h.Name, Name: APIServerEtcdClient, CA: EtcdCA, Usage: Client,
		CommonName: "kube-apiserver-etcd-client", Readers: []string{"kube-apiserver", "etcdctl"},
	}
}

func apiServerTable(s *spec.Cluster, h inventory.Host) []Request {
	n := apiServerNames(s, h)
	readers := []string{"kube-apiserver"}
	return []Request{{
		Host: h.Name, Name: APIServer, CA: ClusterCA, Usage: Server,
		CommonName: "kube-apiserver", DNSNames: n.dns, IPs: n.ips, Readers: readers,
	}, {
		Host: h.Name, Name: APIServerKubeletClient, CA: ClusterCA, Usage: Client,
		CommonName: "kube-apiserver-kubelet-client", Organization: []string{KubeletClientGroup}, Readers: readers,
	}, {
		Host: h.Name, Name: FrontProxyClient, CA: FrontProxyCA, Usage: Client,
		CommonName: "front-proxy-client", Readers: readers,
	}}
}

// apiServerNames are all names and addresses by which clients may reach this API server.
func apiServerNames(s *spec.Cluster, h inventory.Host) *names {
	n := new(names).add(ServerName, "kubernetes.default", "kubernetes.default.svc")
	if domain := s.Spec.Network.ClusterDomain; domain != "" {
		n.add("kubernetes.default.svc." + domain)
	}
	n.add(h.Name).addIP(h.Address).addIP(h.Secondary).add(h.SSH.Address)
	loopback(n.addIP(s.APIServiceAddress()))
	if host, _, ok := s.ControlPlaneEndpoint(); ok {
		n.add(host)
	}
	if ip := s.VirtualIP(); ip.IsValid() {
		n.addIP(ip)
	}
	return n.add(s.Spec.ControlPlane.CertSANs...)
}

// controllerTable: the serving certificates are for metrics and health, which would otherwise be
// self-signed and refused by everybody who verifies.
func controllerTable(h inventory.Host) []Request {
	return append(controller(h, "kube-controller-manager", ControllerManagerUser, ControllerManager, ControllerManagerServing),
		controller(h, "kube-scheduler", SchedulerUser, Scheduler, SchedulerServing)...)
}

// CloudControllerTable returns the certificates of a cloud controller that runs as the named unit.
func CloudControllerTable(h inventory.Host, unit string) []Request {
	return controller(h, unit, CloudControllerUser, CloudController, CloudControllerServing)
}

// controller returns a controller's client and serving certificates, with the given names.
func controller(h inventory.Host, unit, user, client, serving string) []Request {
	n := loopback(hostNames(h))
	return []Request{
		{Host: h.Name, Name: client, CA: ClusterCA, Usage: Client, CommonName: user, Readers: []string{unit}},
		{Host: h.Name, Name: serving, CA: ClusterCA, Usage: Server, CommonName: unit, DNSNames: n.dns, IPs: n.ips, Readers: []string{unit}},
	}
}

// kubeletTable: the node authorizer knows a kubelet by user and group; its serving certificate
// has the same subject, as one that the kubelet asks for itself would have ("TLS bootstrapping").
func kubeletTable(h inventory.Host) []Request {
	n := hostNames(h)
	base := Request{
		Host: h.Name, CA: ClusterCA, CommonName: NodeUserPrefix + h.Name, Organization: []string{NodesGroup},
		Readers: []string{"kubelet"},
	}
	client, serving := base, base
	client.Name, client.Usage = Kubelet, Client
	serving.Name, serving.Usage = KubeletServing, Server
	serving.DNSNames, serving.IPs = n.dns, n.ips
	return []Request{client, serving}
}

// ProxyClient is the certificate of a host's kube-proxy.
func ProxyClient(h inventory.Host) Request {
	return Request{Host: h.Name, Name: KubeProxy, CA: ClusterCA, Usage: Client, CommonName: KubeProxyUser, Readers: []string{"kube-proxy"}}
}

// sharedTable: those of people and of this program.
func sharedTable() []Request {
	var out []Request
	client := func(name, user string, groups []string, readers ...string) {
		out = append(out, Request{
			Name: name, CA: ClusterCA, Usage: Client, CommonName: user,
			Organization: slices.Clone(groups), Readers: readers,
		})
	}
	client(Admin, AdminUser, []string{AdminsGroup}, "people, with kubectl")
	client(Tool, "clusterctl:tool", []string{AdminsGroup}, "clusterctl")
	return out
}

// BreakGlass asks for a certificate that needs no RBAC object: with it those are made that everybody else needs ("PKI
// certificates and requirements", user accounts). It is signed when it is needed, and kept nowhere.
func BreakGlass() Request {
	return Request{Name: "break-glass", CA: ClusterCA, Usage: Client, CommonName: "clusterctl:break-glass", Organization: []string{MastersGroup}}
}
