package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/flannel"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

const (
	questionLimit = 4 * time.Second
	// mostPeers is how many other hosts or pods a test tries. One response is enough, because a peer may be updating too.
	mostPeers = 2
)

type question func(context.Context) error

// The tests that others depend on.
const (
	podStarts     = "a new pod does not start"
	podAdmitted   = "the kubelet rejects a new pod"
	networkTested = "the pod network cannot be tested"
)

// hostNamespace is the network namespace of a host.
const hostNamespace = "/proc/1/ns/net"

// ask runs all tests at the same time. A test passes if one of its questions does, and does not apply without any.
func ask(ctx context.Context, excused []string, tests map[string][]question) results {
	maps.DeleteFunc(tests, func(name string, questions []question) bool {
		return len(questions) == 0 || slices.Contains(excused, name)
	})
	names := slices.Sorted(maps.Keys(tests))
	errs := slices.Repeat([]error{inconclusiveError{context.Canceled}}, len(names))
	_ = fanout.Each(ctx, len(names), names, func(i int, name string) error { // A test that is not started keeps its error.
		for _, q := range tests[name] {
			ctx, cancel := timescale.WithTimeout(ctx, questionLimit)
			errs[i] = q(ctx)
			cancel()
			if errs[i] == nil {
				break
			}
		}
		return nil
	})
	out := results{}
	for i, name := range names {
		if out[name] = errs[i]; errors.Is(errs[i], dataplane.ErrRelay) {
			out[name] = inconclusiveError{errs[i]}
		}
	}
	return out
}

// apiError is the result of a test that needs the API. It is excused only if the survey could not reach the API either.
func apiError(e *engine.Env, err error) error {
	if err != nil && e.Cluster.APIResponded() {
		return inconclusiveError{err}
	}
	return err
}

// standIn is the entry of a baseline that had no pod of the API. The test then uses none either, because a NetworkPolicy
// would apply only to the test.
const standIn = "no API pod"

// pods starts a pod unless an earlier attempt has, and uses the network from it.
func (t *hostTest) pods(ctx context.Context, excused []string) results {
	if slices.Contains(excused, podStarts) {
		return nil
	}
	h, err := t.Hosts.Get(t.Host.Name)
	if err != nil {
		return results{podStarts: inconclusiveError{err}}
	}
	if t.pod == nil {
		err = t.startPod(ctx, h)
	}
	out := results{podStarts: err, podAdmitted: t.rejected}
	if err == nil && !slices.Contains(excused, networkTested) {
		maps.Copy(out, t.podNetwork(ctx, h, *t.pod, excused))
	}
	if err != nil || t.rejected != nil || errors.Is(errors.Join(slices.Collect(maps.Values(out))...), dataplane.ErrRelay) {
		t.dropPod()
	}
	return out
}

// startPod prefers a pod of the API, which also tests the kubelet and works with every CNI.
func (t *hostTest) startPod(ctx context.Context, h host.Host) error {
	pod, err := testPod{}, errNotAdmitted
	if t.rejected = nil; t.before == nil || !slices.Contains(t.before.Seen, standIn) {
		pod, err = t.startAPIPod(ctx, h)
	}
	if errors.Is(err, errRejected) {
		t.rejected = err
	}
	if t.rejected != nil || errors.Is(err, errNotAdmitted) {
		t.dropPod()
		t.see(standIn)
		pod, err = t.startStandIn(ctx, h)
	}
	t.pod = &pod
	return err
}

func (t *hostTest) dropPod() {
	if t.removePod != nil {
		t.removePod()
	}
	t.pod, t.removePod = nil, nil
}

func (t *hostTest) podNetwork(ctx context.Context, h host.Host, pod testPod, excused []string) results {
	const service = "a new pod cannot reach a Service"
	e, hosts := t.Env, t.nodes()
	others := slices.DeleteFunc(slices.Clone(hosts[:min(len(hosts), mostPeers+1)]), func(other inventory.Host) bool { return other.Name == h.Name() })
	others = others[:min(len(others), mostPeers)]
	target, err := networkTarget(ctx, e, hosts, others)
	if err != nil {
		return results{networkTested: apiError(e, err)}
	}
	c, from := e.Cluster.Spec, dataplane.InNamespace(h, pod.namespace)
	target.Service = c.APIServiceAddress()
	if len(pod.nameServers) == 0 {
		pod.nameServers = []string{c.DNSAddress().String()}
	}
	var peers, fullSize []question
	for _, p := range target.Pods {
		reach := func(ctx context.Context) error { return dataplane.AskPod(ctx, from, p, target) }
		switch {
		case p.Host == h.Name():
		case !p.TLS && len(peers) < mostPeers:
			peers = append(peers, reach)
		case p.TLS:
			fullSize = append(fullSize, reach)
		}
	}
	tests := map[string][]question{service: {func(ctx context.Context) error { return dataplane.AskService(ctx, from, target) }}}
	if slices.ContainsFunc(t.Resources, flannel.SetsTunnels) { // The tunnels work again only when all nodes have the change.
		return ask(ctx, excused, tests)
	}
	tests["a new pod cannot use cluster DNS"] = lookups(from, pod.nameServers, "kubernetes.default.svc."+target.Domain, target.Service)
	tests["a new pod cannot reach a pod on another node"] = peers
	tests["a new pod cannot reach other nodes"] = fullSize
	if pod.address.IsValid() {
		tests["a new pod cannot reach an address outside the cluster"] = t.egress(from)
		tests["other nodes cannot reach a new pod"] = fromHosts(e, others, func(ctx context.Context, other host.Host) error {
			return dataplane.AskClosedPort(ctx, other, pod.address)
		})
		tests["full-size packets do not reach a new pod"] = fromHosts(e, others, func(ctx context.Context, other host.Host) error {
			return dataplane.AskFullPackets(ctx, other, pod.address)
		})
	}
	return ask(ctx, excused, tests)
}

func fromHosts(e *engine.Env, hosts []inventory.Host, q func(context.Context, host.Host) error) (out []question) {
	for _, h := range hosts {
		out = append(out, func(ctx context.Context) error {
			handle, err := e.Hosts.Get(h.Name)
			if err != nil {
				return err
			}
			return q(ctx, handle)
		})
	}
	return out
}

func lookups(from host.Host, servers []string, name string, want netip.Addr) (out []question) {
	const mostServers = 3 // resolv.conf(5)
	for _, server := range servers[:min(len(servers), mostServers)] {
		out = append(out, func(ctx context.Context) error {
			address, err := netip.ParseAddr(server)
			if err != nil {
				return err
			}
			return dataplane.AskName(ctx, from, address, name, want)
		})
	}
	return out
}

// egress tests the pod's masquerading with the host's gateway, or else with the name servers that cluster DNS uses.
// Other nodes prove nothing, because most CNIs route to them without masquerading.
func (t *hostTest) egress(from host.Host) []question {
	return []question{func(ctx context.Context) error {
		route, err := t.run(ctx, `PATH=$PATH:/usr/sbin:/sbin; ip route show default | sed -n '1s/.* via \([^ ]*\).*/\1/p'`, "gateway")
		gateway, invalid := netip.ParseAddr(strings.TrimSpace(route))
		if err != nil || invalid != nil {
			return cmp.Or(err, invalid)
		}
		ctx, cancel := timescale.WithTimeout(ctx, time.Second) // Many gateways do not reply.
		defer cancel()
		return dataplane.AskClosedPort(ctx, from, gateway)
	}, func(ctx context.Context) error {
		_, upstream, err := t.nameServers(ctx)
		for _, server := range append(slices.Clone(t.Cluster.Spec.Spec.Network.UpstreamDNS), upstream...) {
			if address, invalid := netip.ParseAddr(server); invalid == nil && !address.IsLoopback() {
				return dataplane.AskName(ctx, from, address, invalidName, netip.Addr{})
			}
		}
		return cmp.Or(err, errors.New("the host's gateway does not respond"))
	}}
}

// invalidName never exists (RFC 6761, section 6.4).
const invalidName = "clusterctl.invalid"

// nameServers returns the servers that the host's programs query, and those behind them. They differ with the stub of
// systemd-resolved, which responds for an invalid name by itself.
func (t *hostTest) nameServers(ctx context.Context) (direct, upstream []string, err error) {
	read := func(file string) ([]string, error) {
		text, err := t.run(ctx, `[ ! -e "$1" ] || cat "$1"`, "name-servers", file)
		return observe.Servers(strings.Split(text, "\n")), err
	}
	if direct, err = read("/etc/resolv.conf"); !slices.Contains(direct, "127.0.0.53") {
		return direct, direct, err
	}
	upstream, err = read("/run/systemd/resolve/resolv.conf")
	return direct, upstream, err
}

// resolver tests the name servers through which a host finds its registries.
func (t *hostTest) resolver(ctx context.Context, excused []string) results {
	const name = "the host's name servers do not respond"
	h, err := t.Hosts.Get(t.Host.Name)
	if err != nil {
		return results{name: err}
	}
	direct, upstream, err := t.nameServers(ctx)
	if err != nil || len(upstream) == 0 {
		return results{name: cmp.Or(err, errors.New("none is configured"))}
	}
	query := func(servers []string) results {
		return ask(ctx, excused, map[string][]question{name: lookups(dataplane.InNamespace(h, hostNamespace), servers, invalidName, netip.Addr{})})
	}
	if out := query(direct); out[name] != nil || slices.Equal(direct, upstream) {
		return out
	}
	return query(upstream)
}

// openDataScript fails unless etcd has the database and a WAL file open that are now in its data directory.
const openDataScript = `pid=$(systemctl show --property=MainPID --value etcd.service)
is_open() { for file; do for fd in /proc/"$pid"/fd/*; do [ "$fd" -ef "$file" ] && return; done; done; false; }
is_open "$1/snap/db" && is_open "$1"/wal/*.wal`

func (t *hostTest) member(ctx context.Context, excused []string) results {
	e, h := t.Env, t.Host
	return ask(ctx, excused, map[string][]question{
		"etcd does not commit a write": {func(ctx context.Context) error { return e.CommitOn(ctx, h.Name) }},
		"etcd's data directory is hidden or replaced": fromHosts(e, []inventory.Host{h}, func(ctx context.Context, handle host.Host) error {
			_, err := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", openDataScript, "etcd-data", components.EtcdMemberDir}, Root: true})
			if _, failed := errors.AsType[*host.ExitError](err); failed {
				return fmt.Errorf("the member does not write to the files in %s", components.EtcdMemberDir)
			}
			return err
		}),
	})
}
