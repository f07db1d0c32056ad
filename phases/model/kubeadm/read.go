// Package kubeadm reads a running kubeadm cluster and translates it into a spec. It changes nothing.
//
// The translation uses the files that the components run with. kubeadm's own ConfigMaps are often out of date.
package kubeadm

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/observe"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

//go:embed read.sh
var script string

const (
	adminConf  = components.KubernetesDir + "/admin.conf"
	apiTimeout = 30 * time.Second
)

// Cluster is what was read of a kubeadm cluster.
type Cluster struct {
	Machines []*Machine // the host that was named first, then the others by name
	APIError error      // if set, Machines has only the first host and the fields below are empty

	DaemonSets      []appsv1.DaemonSet
	ProxyConfig     string   // kube-proxy's configuration file
	PodIPs          []string // of pods outside the host network; read only if a Node has no pod CIDR
	DNSAddress      string   // the cluster IP of the DNS Service; empty if there is none
	BootstrapTokens int
	Components      []corev1.Pod // the mirror pods of the control plane and etcd
}

// Machine is one node and its host.
type Machine struct {
	Node    corev1.Node
	Address string // for SSH
	Err     error  // why the host could not be read
	// Files has the content of files by path, and the output of read.sh for its other items.
	Files         map[string][]byte
	Facts         components.HostFacts
	EtcdClusterID string
	APIError      error // why the host's API server is not ready
}

// Open returns the host of a node and its SSH address. The caller of Read closes the hosts.
type Open func(node, first corev1.Node) (h host.Host, address string, err error)

// Read reads the cluster of a control-plane host, which has the given SSH address.
func Read(ctx context.Context, first host.Host, address string, open Open, parallel int) (*Cluster, error) {
	m := &Machine{Address: address}
	if err := m.read(ctx, first); err != nil {
		return nil, err
	}
	if err := m.recognize(); err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	m.Node.Name = m.nodeName()
	api, err := m.client(first)
	if err != nil {
		return &Cluster{Machines: []*Machine{m}, APIError: err}, ctx.Err()
	}
	return readOthers(ctx, m, api, open, parallel)
}

// ReadConverted reads a cluster whose adoption is open, starting at any of its hosts.
func ReadConverted(ctx context.Context, first host.Host, api *kube.Client, open Open, parallel int) (*Cluster, error) {
	m, err := ReadHost(ctx, first)
	if err != nil {
		return nil, err
	}
	m.Node.Name = m.nodeName()
	c, err := readOthers(ctx, m, api, open, parallel)
	if err != nil {
		return nil, err
	}
	return c, c.APIError
}

// readOthers reads the API objects, and the hosts of all nodes but m.
func readOthers(ctx context.Context, m *Machine, api *kube.Client, open Open, parallel int) (*Cluster, error) {
	c := &Cluster{Machines: []*Machine{m}}
	nodes, err := c.readObjects(ctx, api)
	own := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Name == m.Node.Name })
	if err == nil && own < 0 {
		err = fmt.Errorf("the cluster has no Node %s", m.Node.Name)
	}
	if err != nil {
		return &Cluster{Machines: c.Machines, APIError: err}, ctx.Err()
	}
	m.Node = nodes[own]
	for _, n := range slices.Delete(nodes, own, own+1) {
		c.Machines = append(c.Machines, &Machine{Node: n})
	}
	m.readConfigz(ctx, api)
	err = fanout.Each(ctx, parallel, c.Machines[1:], func(_ int, other *Machine) error {
		var h host.Host
		if h, other.Address, other.Err = open(other.Node, m.Node); other.Err == nil {
			other.Err = other.read(ctx, h)
		}
		if other.Err == nil {
			other.readConfigz(ctx, api)
		}
		return nil
	})
	return c, cmp.Or(err, ctx.Err())
}

// recognize refuses a host from which no cluster can be imported.
func (m *Machine) recognize() error {
	switch {
	case m.has(components.StampDir):
		return remedy.With(errors.New("clusterctl already manages this host"), remedy.Do("use the cluster's existing spec and state"))
	case m.has(components.KubernetesDir+"/ssl/ca.crt") && (m.has(components.KubernetesDir+"/kubelet.env") || m.has("/etc/etcd.env")):
		return remedy.With(errors.New("the cluster was installed by Kubespray, whose layout cannot be adopted"), remedy.Do("create a new cluster and migrate the workloads to it"))
	case !m.isControlPlane():
		return remedy.With(fmt.Errorf("not a kubeadm control-plane host: %s does not exist", adoption.Manifest(apiServer)), remedy.Do("name a control-plane host of the kubeadm cluster"))
	}
	return nil
}

// ReadHost reads the files and processes of one host, without the API.
func ReadHost(ctx context.Context, h host.Host) (*Machine, error) {
	m := &Machine{}
	return m, m.readAllFiles(ctx, h)
}

// readConfigz reads the kubelet's live configuration. The translation reports if that fails.
func (m *Machine) readConfigz(ctx context.Context, api *kube.Client) {
	ctx, cancel := timescale.WithIdleTimeout(ctx, apiTimeout)
	defer cancel()
	if text, err := api.CoreV1().RESTClient().Get().AbsPath("/api/v1/nodes", m.Node.Name, "proxy/configz").DoRaw(ctx); err == nil {
		m.Files["configz"] = text
	}
}

func (m *Machine) readAllFiles(ctx context.Context, h host.Host) error {
	m.Files = map[string][]byte{}
	if err := m.readFiles(ctx, h); err != nil {
		return err
	}
	asked := map[string]bool{}
	for { // A file that a flag names can name further files.
		paths := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(m.referenced()))), func(path string) bool { return asked[path] })
		if len(paths) == 0 {
			return nil
		}
		for _, path := range paths {
			asked[path] = true
		}
		if err := m.readFiles(ctx, h, paths...); err != nil {
			return err
		}
	}
}

func (m *Machine) read(ctx context.Context, h host.Host) error {
	if err := m.readAllFiles(ctx, h); err != nil {
		return err
	}
	_, report, err := observe.Host(ctx, h, nil, true)
	m.Facts, m.EtcdClusterID = report.Facts(), report.EtcdClusterID
	if err != nil || m.Files[adoption.Manifest(apiServer)] == nil {
		return err
	}
	brief, cancel := timescale.WithIdleTimeout(ctx, apiTimeout)
	defer cancel()
	api, err := m.client(h)
	if err == nil {
		err = api.Discovery().RESTClient().Get().AbsPath("/readyz").Do(brief).Error()
	}
	m.APIError = err
	return nil
}

func (m *Machine) readFiles(ctx context.Context, h host.Host, paths ...string) error {
	var out bytes.Buffer // It holds keys, so it must not become part of an error.
	if _, err := h.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", script, "read"}, paths...), Stdout: &out, Root: true}); err != nil {
		if exit, ok := errors.AsType[*host.ExitError](err); ok {
			exit.Stdout = ""
		}
		return err
	}
	for line := range strings.Lines(out.String()) {
		name, text, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if content, err := base64.StdEncoding.DecodeString(text); ok && err == nil {
			m.Files[name] = content
		}
	}
	return nil
}

// client logs in to the host's own API server with kubeadm's admin.conf.
func (m *Machine) client(h host.Host) (*kube.Client, error) {
	_, user := kubeconfig(m.Files[adminConf])
	if len(user.ClientCertificateData) == 0 {
		return nil, fmt.Errorf("%s is missing or has no client certificate", adminConf)
	}
	flags := m.pod(apiServer).flags
	flags.omit(map[string][]string{"bind-address": {"0.0.0.0", "::"}})
	address := net.JoinHostPort(cmp.Or(flags["bind-address"], "127.0.0.1"), cmp.Or(flags["secure-port"], "6443"))
	return kube.New(func(ctx context.Context, _, _ string) (net.Conn, error) { return h.Dial(ctx, "tcp", address) },
		kube.Credentials{CA: m.Files[components.ClusterCAPath], Cert: user.ClientCertificateData, Key: user.ClientKeyData, ServerName: pki.ServerName})
}

// kubeconfig returns the cluster and the user of a kubeconfig's current context. They are empty if it has none.
func kubeconfig(text []byte) (cluster clientcmdapi.Cluster, user clientcmdapi.AuthInfo) {
	config, err := clientcmd.Load(text)
	if err != nil || config.Contexts[config.CurrentContext] == nil {
		return cluster, user
	}
	current := config.Contexts[config.CurrentContext]
	return *cmp.Or(config.Clusters[current.Cluster], &cluster), *cmp.Or(config.AuthInfos[current.AuthInfo], &user)
}

func (c *Cluster) readObjects(ctx context.Context, api *kube.Client) ([]corev1.Node, error) {
	ctx, cancel := timescale.WithIdleTimeout(ctx, apiTimeout)
	defer cancel()
	nodes, err := api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	sets, err := api.AppsV1().DaemonSets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	tokens, err := api.CoreV1().Secrets(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{FieldSelector: "type=" + string(corev1.SecretTypeBootstrapToken)})
	if err != nil {
		return nil, err
	}
	proxy, err := api.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, "kube-proxy", metav1.GetOptions{})
	if err := kube.Deleted(err); err != nil {
		return nil, err
	}
	mirrors, err := api.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "tier=control-plane"})
	if err != nil {
		return nil, err
	}
	services, err := api.CoreV1().Services(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	c.DNSAddress = dnsAddress(services.Items)
	c.DaemonSets, c.BootstrapTokens, c.ProxyConfig, c.Components = sets.Items, len(tokens.Items), proxy.Data["config.conf"], mirrors.Items
	if !slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return n.Spec.PodCIDR == "" }) {
		return nodes.Items, nil
	}
	pods, err := api.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.hostNetwork=false,status.phase=Running"})
	if err != nil {
		return nil, err
	}
	for _, p := range pods.Items {
		for _, ip := range p.Status.PodIPs {
			c.PodIPs = append(c.PodIPs, ip.IP)
		}
	}
	return nodes.Items, nil
}

func (m *Machine) has(path string) bool {
	return slices.Contains(strings.Fields(string(m.Files["present"])), path)
}

func (m *Machine) runs(unit string) bool {
	return slices.Contains(strings.Fields(string(m.Files["active"])), unit)
}

func (m *Machine) isControlPlane() bool {
	_, labeled := m.Node.Labels[controlPlaneRole]
	return m.Files[adoption.Manifest(apiServer)] != nil || m.Files[apiServer+"-command"] != nil || m.Err != nil && labeled
}

// nodeName is the name under which the host's kubelet registers.
func (m *Machine) nodeName() string {
	return strings.ToLower(cmp.Or(m.kubeletFlags()["hostname-override"], strings.TrimSpace(string(m.Files["hostname"]))))
}

// kubeletFlags are those of the running kubelet, or else those that kubeadm wrote for it.
func (m *Machine) kubeletFlags() flags {
	if running := m.commandLine("kubelet"); len(running) > 0 {
		return parseFlags(running)
	}
	_, text, _ := strings.Cut(string(m.Files["/var/lib/kubelet/kubeadm-flags.env"]), "=")
	return parseFlags(strings.Fields(strings.Trim(text, "\"\n")))
}

// NodeAddress returns a Node's first address of a type, or "".
func NodeAddress(n corev1.Node, kind corev1.NodeAddressType) string {
	for _, a := range n.Status.Addresses {
		if a.Type == kind {
			return a.Address
		}
	}
	return ""
}

// SSHAddress returns the address of a node that is of the same kind as the one through which the first node was reached.
func SSHAddress(node, first corev1.Node, firstAddress string) string {
	for _, a := range first.Status.Addresses {
		if own := NodeAddress(node, a.Type); strings.EqualFold(a.Address, firstAddress) && own != "" {
			return own
		}
	}
	return cmp.Or(NodeAddress(node, corev1.NodeInternalIP), node.Name)
}
