// Package dataplane asks, from a host, for what its pods need of the cluster's network. The connections begin on the
// host itself and take its own rules and routes, so nothing has to be installed there.
package dataplane

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// patience is how long one question may take.
const patience = 3 * time.Second

// Target is what must answer on every host.
type Target struct {
	CA      []byte     // PEM of the authority that signs the API servers' certificates
	Service netip.Addr // service address of the API; invalid: services are somebody else's business
	DNS     netip.Addr // service address of the cluster's DNS; invalid: likewise
	Domain  string     // the cluster's, such as cluster.local
	Pods    []Pod
	// Ports are components at their hosts' own addresses.
	Ports     []Pod
	VXLANPort int // 0 for the default
	// Advice is the remedy for a pod that cannot be reached. It may be empty.
	Advice remedy.Steps
}

// Pod is something in the pod network that accepts connections, and the host where it runs.
type Pod struct {
	Name, Host string
	Address    netip.AddrPort
	TLS        bool // it speaks that, and is sent full packets
}

// dnsPort is where the cluster's DNS listens.
const dnsPort = 53

// Ask asks everything at the same time and returns an error for each thing that does not answer.
func Ask(ctx context.Context, h host.Host, t Target) []error {
	questions := []func(context.Context) error{func(ctx context.Context) error {
		return about(ctx, "cannot reach the API server through the host's local load balancer", kube.ReadyAt(ctx, h.Dial, t.CA, components.BalancerPort, "/readyz"))
	}}
	if t.Service.IsValid() {
		questions = append(questions, func(ctx context.Context) error { return askService(ctx, h, t) })
	}
	if t.DNS.IsValid() {
		questions = append(questions, scoped(dnsScope, func(ctx context.Context) error { return askDNS(ctx, h, t) }))
	}
	for _, p := range t.Pods {
		if p.Host != h.Name() {
			questions = append(questions, scoped(finding.Scope{Layer: finding.Addons, Peer: p.Host}, func(ctx context.Context) error { return askPod(ctx, h, p, t) }))
		}
	}
	for _, k := range t.Ports {
		if k.Host != h.Name() {
			questions = append(questions, scoped(finding.Scope{Layer: finding.Network, Peer: k.Host}, func(ctx context.Context) error { return askPort(ctx, h, k) }))
		}
	}
	errs := make([]error, len(questions))
	over := fanout.Each(ctx, len(questions), questions, func(i int, ask func(context.Context) error) error {
		ctx, cancel := timescale.WithTimeout(ctx, patience)
		defer cancel()
		errs[i] = ask(ctx)
		return nil
	})
	return slices.DeleteFunc(append(errs, over), func(err error) bool { return err == nil })
}

func about(ctx context.Context, what string, err error) error {
	if err = silence(ctx, err); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// silence says what it means that the time for a question is over.
func silence(ctx context.Context, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no response within %s", timescale.Of(ctx, patience))
	}
	return err
}

func askService(ctx context.Context, h host.Host, t Target) error {
	addr := netip.AddrPortFrom(t.Service, 443).String()
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) { return h.Dial(ctx, network, addr) }
	return about(ctx, "service address "+addr, kube.ReadyAt(ctx, dial, t.CA, 443, "/readyz"))
}

// lookUp asks a name server that a host reaches.
func lookUp(ctx context.Context, h host.Host, server netip.Addr, name string) ([]netip.Addr, error) {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return h.Dial(ctx, "tcp", netip.AddrPortFrom(server, dnsPort).String())
	}}
	addrs, err := resolver.LookupNetIP(ctx, "ip", name+".")
	if failed, ok := errors.AsType[*net.DNSError](err); ok { // it names a server of this machine's resolv.conf, which Dial ignores
		failed.Server = netip.AddrPortFrom(server, dnsPort).String()
	}
	return addrs, err
}

// AskOutside returns why the cluster's DNS at an address cannot tell within a time whether a name outside of the cluster
// exists. The name is one that never does, and every name server knows that (RFC 6761, section 6.4).
func AskOutside(ctx context.Context, h host.Host, dns netip.Addr, within time.Duration) error {
	ctx, cancel := timescale.WithTimeout(ctx, within)
	defer cancel()
	_, err := lookUp(ctx, h, dns, "clusterctl.invalid")
	answer, ok := errors.AsType[*net.DNSError](err)
	switch {
	case ok && answer.IsNotFound:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("no response within %s", timescale.Of(ctx, within))
	}
	return err
}

// askDNS looks up the API's name, whose address is known.
func askDNS(ctx context.Context, h host.Host, t Target) error {
	addr := netip.AddrPortFrom(t.DNS, dnsPort).String()
	name := "kubernetes.default.svc." + t.Domain
	got, err := lookUp(ctx, h, t.DNS, name)
	if err == nil && !slices.ContainsFunc(got, func(a netip.Addr) bool { return a.Unmap() == t.Service }) {
		return fmt.Errorf("cluster DNS returns the wrong address for %s: %v instead of %s", name, got, t.Service)
	}
	return about(ctx, "lookup of "+name+" through cluster DNS at "+addr, err)
}

func askPod(ctx context.Context, h host.Host, p Pod, t Target) error {
	if p.TLS {
		return fill(ctx, h, p, cmp.Or(t.VXLANPort, components.VXLANPort))
	}
	err := about(ctx, fmt.Sprintf("cannot reach %s on %s (%s)", p.Name, p.Host, p.Address), connect(ctx, h, p.Address))
	if err != nil && len(t.Advice) > 0 {
		return &remedy.Error{Err: err, Remedy: t.Advice}
	}
	return err
}

// askPort connects. Where one is just being restarted its host refuses: the way there is open. A firewall is silent, or has
// the host look unreachable.
func askPort(ctx context.Context, h host.Host, k Pod) error {
	err := connect(ctx, h, k.Address)
	if err == nil || !errors.Is(err, context.DeadlineExceeded) && !strings.Contains(strings.ToLower(err.Error()), "no route to host") {
		return nil
	}
	return about(ctx, fmt.Sprintf("cannot reach %s on %s (%s)", k.Name, k.Host, k.Address),
		remedy.With(silence(ctx, err), remedy.Do("check that TCP port %d on %s is reachable from %s", k.Address.Port(), k.Host, h.Name())))
}

// fill connects, and sends a greeting that takes several packets of full size: small ones pass where the way carries less
// than the hosts' devices say. Who answers does not matter.
func fill(ctx context.Context, h host.Host, p Pod, vxlanPort int) error {
	unreachable := fmt.Sprintf("cannot reach %s (%s) over the pod network", p.Host, p.Address)
	conn, err := h.Dial(ctx, "tcp", p.Address.String())
	if errors.Is(err, context.DeadlineExceeded) { // a refusal has come from there
		return remedy.With(tunnelTimeout{about(ctx, unreachable, err), p.Address.Addr()}, remedy.Do("check that UDP port %d (VXLAN) is open between the hosts", vxlanPort).Then("on VMware with NSX, change spec.network.vxlanPort"))
	}
	if err != nil {
		return about(ctx, unreachable, err)
	}
	defer conn.Close()
	protocols := []string{"http/1.1"} // the other side chooses one that it knows
	for range 16 {
		protocols = append(protocols, strings.Repeat("-", 255))
	}
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: protocols}).HandshakeContext(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return remedy.With(fmt.Errorf("full-size packets to %s (%s) are lost on the pod network, but small ones arrive; the path MTU may be lower than the hosts' interface MTU", p.Host, p.Address),
			remedy.Do("lower spec.network.mtu or the MTU of all hosts, then reboot the hosts"))
	}
	return about(ctx, unreachable, err)
}

func connect(ctx context.Context, h host.Host, to netip.AddrPort) error {
	conn, err := h.Dial(ctx, "tcp", to.String())
	if err != nil {
		return err
	}
	return conn.Close()
}

// Connect returns why an address accepts no connection from a host.
func Connect(ctx context.Context, h host.Host, to netip.AddrPort) error {
	ctx, cancel := timescale.WithTimeout(ctx, patience)
	defer cancel()
	return silence(ctx, connect(ctx, h, to))
}

// LookUp returns the addresses of a name, as the cluster's DNS at an address says them to a host.
func LookUp(ctx context.Context, h host.Host, dns netip.Addr, name string) ([]netip.Addr, error) {
	ctx, cancel := timescale.WithTimeout(ctx, patience)
	defer cancel()
	addrs, err := lookUp(ctx, h, dns, name)
	return addrs, about(ctx, "lookup of "+name+" through cluster DNS at "+dns.String(), err)
}
