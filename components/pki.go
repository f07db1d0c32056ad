package components

import (
	"fmt"
	"time"

	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Paths of keys and certificates on hosts. A leaf and its key are one file, so that a renewal
// replaces both by one rename.
const (
	ClusterCAPath    = PKIDir + "/ca.crt"
	ClusterCAKeyPath = PKIDir + "/ca.key"
	FrontProxyCAPath = PKIDir + "/front-proxy-ca.crt"
	EtcdCAPath       = PKIDir + "/etcd/ca.crt"
	EtcdClientPath   = PKIDir + "/apiserver-etcd-client.pem"
	ServiceKeyPath   = PKIDir + "/sa.key"
	ServicePubPath   = PKIDir + "/sa.pub"
)

// Etcdctl begins a command to etcd on a control plane, where root may give it.
const Etcdctl = "etcdctl --endpoints=https://127.0.0.1:2379 --cacert=" + EtcdCAPath + " --cert=" + EtcdClientPath + " --key=" + EtcdClientPath

// Certificate is where a host has a certificate of the table with its key, and where its program shows it.
type Certificate struct {
	Path   string
	Port   int    // zero: it is shown to nobody who connects
	Public bool   // the program listens on the host's address in the cluster alone
	Login  string // name of the certificate that it asks for
	Late   bool   // its program takes minutes to notice a new one
}

// Certificates are those that hosts have, by name.
var Certificates = map[string]Certificate{
	pki.EtcdServer:               {Path: PKIDir + "/etcd/server.pem", Port: EtcdClientPort, Login: pki.APIServerEtcdClient},
	pki.EtcdPeer:                 {Path: PKIDir + "/etcd/peer.pem", Port: EtcdPeerPort, Login: pki.EtcdPeer, Public: true},
	pki.APIServer:                {Path: PKIDir + "/apiserver.pem", Port: APIServerPort},
	pki.APIServerEtcdClient:      {Path: EtcdClientPath},
	pki.APIServerKubeletClient:   {Path: PKIDir + "/apiserver-kubelet-client.pem"},
	pki.FrontProxyClient:         {Path: PKIDir + "/front-proxy-client.pem"},
	pki.ControllerManager:        {Path: PKIDir + "/controller-manager-client.pem"},
	pki.ControllerManagerServing: {Path: PKIDir + "/controller-manager.pem", Port: ControllerManagerPort},
	pki.Scheduler:                {Path: PKIDir + "/scheduler-client.pem"},
	pki.SchedulerServing:         {Path: PKIDir + "/scheduler.pem", Port: SchedulerPort},
	pki.CloudController:          {Path: PKIDir + "/cloud-controller-client.pem", Late: true},
	pki.CloudControllerServing:   {Path: PKIDir + "/cloud-controller.pem", Port: CloudControllerPort},
	pki.Kubelet:                  {Path: PKIDir + "/kubelet-client.pem"},
	pki.KubeletServing:           {Path: PKIDir + "/kubelet-serving.pem", Port: KubeletPort},
	pki.KubeProxy:                {Path: PKIDir + "/kube-proxy-client.pem"},
	pki.Flannel:                  {Path: PKIDir + "/flannel-client.pem"},
	pki.Policies:                 {Path: PKIDir + "/policies-client.pem"},
	pki.Autoscaler:               {Path: PKIDir + "/autoscaler-client.pem", Late: true},
	pki.VirtualIP:                {Path: PKIDir + "/vip-client.pem"},
}

// Address is where the program on a host shows the certificate; empty: nowhere.
func (c Certificate) Address(h inventory.Host) string {
	switch {
	case c.Port == 0:
		return ""
	case c.Public:
		return HostPort(h.Address.String(), c.Port)
	}
	return HostPort("127.0.0.1", c.Port)
}

// ClientsLook is how long client programs may take to use a new certificate: they look every 10 seconds
// (components/kubernetes/build).
const ClientsLook = 12 * time.Second

// LeafFile is the file of a certificate with its key. Every program reads it again when it changes, whoever signed it: etcd
// with each connection (client/pkg/transport), Kubernetes' listeners and its aggregator at once (apiserver,
// dynamiccertificates; kubelet, ReloadKubeletServerCertificateFile), clients within ClientsLook, the cloud controller
// within 5 minutes. One that another authority signed must be in use before that of the former one ends, so there it
// brings a restart.
func (n Node) LeafFile(name string) (resource.File, error) {
	leaf, ok := n.Secrets.Leaf(n.Host.Name, name)
	if !ok {
		return resource.File{}, remedy.With(fmt.Errorf("the %s certificate of %s is missing from the cluster state", name, n.Host.Name),
			remedy.Do("to issue missing certificates").Run("clusterctl", "up", n.Spec.Path))
	}
	f := Secret(n.Host.Name, Certificates[name].Path, leaf.Bundle().Reveal())
	f.Needs = "any issuer"
	if Certificates[name].Late {
		f.Needs = "issuer " + leaf.Issuer()
	}
	return f, nil
}

// FrontProxyCA is the file of the authority that signs for API servers which pass requests on. Kubernetes' programs read it
// again when it changes (apiserver, dynamiccertificates).
func (n Node) FrontProxyCA() resource.File {
	f := Public(n.Host.Name, FrontProxyCAPath, n.Secrets.Trusted(pki.FrontProxyCA))
	f.Needs = "any authority"
	return f
}

// Login is the kubeconfig at path of a program that calls the API at server as the certificate name says, and the
// file of that certificate.
func (n Node) Login(name, server, path string) ([]resource.Resource, error) {
	cert, err := n.LeafFile(name)
	if err != nil {
		return nil, err
	}
	endpoint := pki.APIEndpoint{URL: server}
	if n.Reversible { // kubeadm's API servers have no certificate for the loopback address.
		endpoint.ServerName = pki.ServerName
	}
	cluster, ca := n.Spec.Metadata.Name, n.Secrets.Trusted(pki.ClusterCA)
	text, err := renderOnce(fmt.Appendf(nil, "kubeconfig %q %q %q %#v %s", name, cert.Path, cluster, endpoint, ca), func() ([]byte, error) {
		return pki.KubeconfigOf(name, cert.Path, cluster, endpoint, ca), nil
	})
	return []resource.Resource{Secret(n.Host.Name, path, text), cert}, err
}

// LocalAPI is the API server on the node itself, for controllers (Kubernetes version skew policy:
// no controller may be newer than an API server it can reach).
func LocalAPI() string { return URL("https", "127.0.0.1", APIServerPort) }

// BalancedAPI is the node's balancer over all API servers, for kubelet, proxy and network.
func BalancedAPI() string { return URL("https", "127.0.0.1", BalancerPort) }
