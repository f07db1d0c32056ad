package gate

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/coredns"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// networkTimeout is how long service rules and names may take to follow the last change.
const networkTimeout = time.Minute

// networkConcurrency limits how many hosts are checked at once. Each check makes several TLS handshakes on this machine,
// and thousands of simultaneous handshakes time out on a healthy cluster. Eight rounds of timeouts still fit into one health check.
func networkConcurrency(hosts int) int { return max(64, (hosts+7)/8) }

// pathGate: the network that people's pods use works from every host. Programs that say that they are healthy prove
// nothing about it: rules may have been flushed, and the way between two hosts may be closed.
func pathGate(e *engine.Env) []health.Condition {
	// A retry skips the hosts that passed. In a large cluster, a different host can time out in every attempt.
	passed := map[string]bool{}
	return []health.Condition{{Name: "cluster network healthy", Timeout: networkTimeout, Every: time.Second / 2, Check: func(ctx context.Context) error {
		faults, err := askNetworkExcept(ctx, e, networkConcurrency(len(e.Cluster.Inventory.Hosts)), passed)
		if err != nil {
			return err
		}
		var errs []error
		for _, h := range e.Cluster.Nodes() {
			passed[h.Name] = len(faults[h.Name]) == 0
			if err := errors.Join(faults[h.Name]...); err != nil && !e.SkipHost(h.Name, err) {
				errs = append(errs, host.At(h.Name, err))
			}
		}
		return errors.Join(errs...)
	}}}
}

// AskNetwork asks from every host that is reached, parallel at a time, for what its pods need, and for traefik at the
// host's own ports; and from control planes for the kubelets. It returns by host an error for each thing that does not answer.
func AskNetwork(ctx context.Context, e *engine.Env, parallel int) (map[string][]error, error) {
	return askNetworkExcept(ctx, e, parallel, nil)
}

// askNetworkExcept makes no connections from the hosts that passed. They remain targets of the other hosts.
func askNetworkExcept(ctx context.Context, e *engine.Env, parallel int, passed map[string]bool) (map[string][]error, error) {
	hosts := slices.DeleteFunc(e.Cluster.Nodes(), func(h inventory.Host) bool { return e.Skipped(h.Name) })
	return askNetworkAmong(ctx, e, hosts, parallel, func(from string) bool { return !passed[from] })
}

// askNetworkAmong makes the connections between some hosts that start on the selected ones.
func askNetworkAmong(ctx context.Context, e *engine.Env, hosts []inventory.Host, parallel int, selected func(string) bool) (map[string][]error, error) {
	var asking []int
	var routed []inventory.Host
	for i := range hosts {
		if selected(hosts[i].Name) {
			asking, routed = append(asking, i), append(routed, hosts[(i+1)%len(hosts)])
		}
	}
	target, err := networkTarget(ctx, e, hosts, routed)
	if err != nil {
		return nil, err
	}
	entries, err := entrances(ctx, e)
	if err != nil {
		return nil, err
	}
	faults, ports := make([][]error, len(hosts)), essentialPorts(e.Cluster, hosts)
	err = fanout.Each(ctx, parallel, asking, func(_, i int) error {
		h := hosts[i]
		handle, err := e.Hosts.Get(h.Name)
		if err != nil {
			return err
		}
		own := target
		own.Pods = podsFrom(target, hosts, i)
		own.Ports = ports[h.Name]
		faults[i] = dataplane.Ask(ctx, handle, own)
		for _, port := range entries[h.Name] {
			to := netip.AddrPortFrom(h.Address, port)
			if err := dataplane.Connect(ctx, handle, to); err != nil {
				faults[i] = append(faults[i], remedy.Kubectl(remedy.Do("restart traefik to reopen the port"), e.Cluster.Spec.Path, "rollout", "restart", "-n", "kube-system", "daemonset/traefik").
					For(fmt.Errorf("cannot connect to traefik at %s: %w", to, err)))
			}
		}
		return nil
	})
	out := map[string][]error{}
	for i, h := range hosts {
		out[h.Name] = faults[i]
	}
	if err == nil {
		err = dataplane.Diagnosis{API: e.Kube, Pool: e.Hosts, Hosts: hosts, Parallel: parallel, SpecPath: e.Cluster.Spec.Path}.Explain(ctx, out)
	}
	if err == nil {
		err = agentFaults(ctx, e, out)
	}
	return out, err
}

// podsFrom returns the targets of the host with an index: the DNS pods, and the pod network of the next host in a ring.
func podsFrom(target dataplane.Target, hosts []inventory.Host, i int) (out []dataplane.Pod) {
	for _, p := range target.Pods {
		if p.Name != podNetwork || p.Host == hosts[(i+1)%len(hosts)].Name {
			out = append(out, p)
		}
	}
	return out
}

// entrances returns by host the ports at which it passes requests on to a traefik pod that is ready. Rules for host ports are
// written once, when a pod is made: nobody brings them back that were flushed.
func entrances(ctx context.Context, e *engine.Env) (map[string][]uint16, error) {
	if e.Cluster.Spec.Spec.Addons.Ingress != "traefik" || !e.Cluster.Network().Brought() {
		return nil, nil
	}
	pods, err := e.Kube.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "app=traefik"})
	if err != nil {
		return nil, err
	}
	out := map[string][]uint16{}
	for _, p := range pods.Items {
		for _, port := range p.Spec.Containers[0].Ports {
			if port.HostPort > 0 && serves(p) {
				out[p.Spec.NodeName] = append(out[p.Spec.NodeName], uint16(port.HostPort))
			}
		}
	}
	return out, nil
}

// serves reports whether a pod is ready, and is to stay.
func serves(p corev1.Pod) bool {
	return podTrouble(p) == "" && p.DeletionTimestamp == nil && p.Status.Phase == corev1.PodRunning
}

// podNetwork is a host's own address in the pod network, where its kubelet listens like everywhere.
const podNetwork = "the pod network"

// ChecksNetwork reports whether pods and Services must work: with flannel and kube-proxy, or with a CNI that the spec names.
func ChecksNetwork(e *engine.Env) bool {
	n := e.Cluster.Spec.Spec.Network
	return n.Agent() != "" || e.Cluster.Network().Brought() && components.ServicesOf(n).Proxied
}

// DNSGuarded reports whether NetworkPolicies may keep hosts away from cluster DNS, and let pods in.
func DNSGuarded(ctx context.Context, e *engine.Env) (bool, error) {
	pods := e.Cluster.Network()
	if pods.Brought() && !pods.Enforces {
		return false, nil
	}
	policies, err := e.Kube.NetworkingV1().NetworkPolicies(coredns.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil || len(policies.Items) > 0 || pods.Brought() {
		return err == nil && len(policies.Items) > 0, err
	}
	return hasCNIPolicies(ctx, e)
}

// networkTarget returns what each host must reach.
// It has the pod network addresses only of the routed hosts.
func networkTarget(ctx context.Context, e *engine.Env, hosts, routed []inventory.Host) (dataplane.Target, error) {
	c := e.Cluster.Spec
	t := dataplane.Target{CA: e.Cluster.Secrets.Trusted(pki.ClusterCA), Domain: c.Spec.Network.ClusterDomain, VXLANPort: c.Spec.Network.VXLANPort}
	if !ChecksNetwork(e) {
		return t, nil
	}
	t.Service, t.DNS = c.APIServiceAddress(), c.DNSAddress()
	var (
		nodes   *corev1.NodeList
		pods    *corev1.PodList
		guarded bool
		queries errgroup.Group
	)
	queries.Go(func() (err error) {
		nodes, err = kube.NodesNamed(ctx, e.Kube, inventory.Inventory{Hosts: routed}.Names())
		return err
	})
	queries.Go(func() (err error) {
		pods, err = e.Kube.CoreV1().Pods(coredns.Namespace).List(ctx, metav1.ListOptions{LabelSelector: coredns.Selector})
		return err
	})
	queries.Go(func() (err error) {
		guarded, err = DNSGuarded(ctx, e)
		return err
	})
	if err := queries.Wait(); err != nil {
		return t, err
	}
	if !e.Cluster.Network().Brought() { // Only flannel gives each host a predictable address in the pod network.
		nodes.Items, t.Advice = nil, remedy.Do("check that the CNI's pods are ready, and that its ports are open between the hosts").Then("see docs/guides/cni.md")
	}
	if guarded {
		t.DNS, pods.Items = netip.Addr{}, nil
	}
	asked := func(name string) bool {
		return slices.ContainsFunc(hosts, func(h inventory.Host) bool { return h.Name == name })
	}
	for _, n := range nodes.Items {
		for _, text := range slices.Compact(append([]string{n.Spec.PodCIDR}, n.Spec.PodCIDRs...)) { // one for each IP family
			if r, err := netip.ParsePrefix(text); err == nil {
				t.Pods = append(t.Pods, dataplane.Pod{Name: podNetwork, Host: n.Name, Address: netip.AddrPortFrom(r.Addr(), components.KubeletPort), TLS: true})
			}
		}
	}
	for _, p := range pods.Items {
		addr, err := netip.ParseAddr(p.Status.PodIP)
		if err == nil && serves(p) && asked(p.Spec.NodeName) {
			t.Pods = append(t.Pods, dataplane.Pod{Name: "pod " + p.Name, Host: p.Spec.NodeName, Address: netip.AddrPortFrom(addr, 53)})
		}
	}
	return t, nil
}

//go:embed listen.sh
var ListenScript string

// peersTimeout is for hosts to find a way to each other.
const peersTimeout = 20 * time.Second

// PeersReachable: the host that joins reaches the peer port of every member, and every member reaches
// the host. Nothing listens on its peer port yet, and what a firewall rejects looks just like that;
// so it listens for as long as the others ask.
func PeersReachable(e *engine.Env, h inventory.Host) []health.Condition {
	members := slices.DeleteFunc(e.Cluster.Standing(), func(m inventory.Host) bool { return m.Name == h.Name })
	own := peerAddress(h)
	return []health.Condition{{Name: "etcd peer connectivity", Host: h.Name, Timeout: peersTimeout, Check: func(ctx context.Context) error {
		return listening(ctx, e, h.Name, own, func(ctx context.Context) error {
			return fanout.Each(ctx, len(members), members, func(_ int, m inventory.Host) error {
				return errors.Join(Reach(ctx, e, h.Name, peerAddress(m)), Reach(ctx, e, m.Name, own))
			})
		})
	}}}
}

func peerAddress(h inventory.Host) string {
	return components.HostPort(h.Address.String(), components.EtcdPeerPort)
}

// listening does what do does while a host accepts connections at an address. The session's input ends
// the listener, also when this process or the connection dies.
func listening(ctx context.Context, e *engine.Env, name, addr string, do func(context.Context) error) error {
	h, err := e.Hosts.Get(name)
	if err != nil {
		return err
	}
	in, end := io.Pipe()
	out, said := io.Pipe()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", ListenScript, "listen", addr}, Stdin: in, Stdout: said, Root: true})
		_ = in.Close()   // the other side stops
		_ = said.Close() // the same
		return err
	})
	g.Go(func() error {
		defer end.Close()
		lines := bufio.NewReader(out)
		line, _ := lines.ReadString('\n') // an end without a word says as much
		if strings.Contains(line, "Address already in use") {
			return fmt.Errorf("another process already listens on %s", addr)
		}
		if strings.Contains(line, "Cannot assign requested address") {
			ip, _, _ := net.SplitHostPort(addr)
			return fmt.Errorf("no network interface on %s has the address %s, so etcd cannot listen on it", name, ip)
		}
		if !strings.HasPrefix(line, "Listening on ") {
			return fmt.Errorf("cannot start a test listener at %s on %s with systemd-socket-activate: %s", addr, name, strings.TrimSpace(line))
		}
		g.Go(func() error {
			_, _ = io.Copy(io.Discard, lines) // who connected
			return nil
		})
		return do(ctx)
	})
	return g.Wait()
}

// Reach connects from a host to an address of another.
func Reach(ctx context.Context, e *engine.Env, from, addr string) error {
	h, err := e.Hosts.Get(from)
	if err != nil {
		return err
	}
	conn, err := within(ctx, func(ctx context.Context) (net.Conn, error) { return h.Dial(ctx, "tcp", addr) })
	if err == nil {
		return conn.Close()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		// Our own link to the host may be what is silent.
		if _, err := within(ctx, func(ctx context.Context) (host.Result, error) { return h.Run(ctx, host.Cmd{Args: []string{"true"}}) }); err != nil {
			return fmt.Errorf("cannot test the connection from %s to %s, because clusterctl cannot reach %s: %w", from, peerName(e, addr), from, err)
		}
		err = fmt.Errorf("no response within %s: a firewall may be dropping packets", timescale.Of(ctx, reachPatience))
	}
	if advised, ok := errors.AsType[*remedy.Error](err); ok && errors.Is(err, host.ErrForwarding) {
		// sshd did not try to connect, so nothing is known about the port.
		return &remedy.Error{Err: fmt.Errorf("%w on %s", host.ErrForwarding, from), Remedy: advised.Remedy}
	}
	return remedy.With(fmt.Errorf("%s is unreachable from %s: %w", addr, from, err), remedy.Do("open TCP port %s between the two hosts", addr[strings.LastIndex(addr, ":")+1:]))
}

// peerName returns the host with this etcd peer address, or else the address.
func peerName(e *engine.Env, addr string) string {
	for _, h := range e.Cluster.Inventory.Hosts {
		if peerAddress(h) == addr {
			return h.Name
		}
	}
	return addr
}

// reachPatience is more than a connection between two control planes takes.
const reachPatience = 5 * time.Second

func within[T any](ctx context.Context, do func(context.Context) (T, error)) (T, error) {
	ctx, cancel := timescale.WithTimeout(ctx, reachPatience)
	defer cancel()
	return do(ctx)
}
