package gate

import (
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
	"clusterctl/components/kubernetes"
	"clusterctl/phases/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/observe"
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

// testPods starts a pod, and uses the network from it. It prefers a pod of the API, which also tests the kubelet and works
// with every CNI.
func testPods(ctx context.Context, e *engine.Env, c engine.Change, excused []string) results {
	if slices.Contains(excused, podStarts) {
		return nil
	}
	h, err := e.Hosts.Get(c.Host.Name)
	if err != nil {
		return results{podStarts: inconclusiveError{err}}
	}
	out := results{}
	use := func(pod testPod) {
		if !slices.Contains(excused, networkTested) {
			maps.Copy(out, testPodNetwork(ctx, e, h, pod, c, excused))
		}
	}
	err = withAPIPod(ctx, e, h, use)
	if errors.Is(err, errRejected) {
		out[podAdmitted] = err
	}
	if errors.Is(err, errRejected) || errors.Is(err, errNotAdmitted) {
		err = withoutAPIPod(ctx, e, h, use)
	}
	out[podStarts] = err
	return out
}

func testPodNetwork(ctx context.Context, e *engine.Env, h host.Host, pod testPod, change engine.Change, excused []string) results {
	const service = "a new pod cannot reach a Service"
	hosts := slices.DeleteFunc(e.Cluster.Nodes(), func(other inventory.Host) bool {
		return other.Name != h.Name() && (e.Skipped(other.Name) || !e.Cluster.IsNode(other.Name))
	})
	target, err := networkTarget(ctx, e, hosts)
	if err != nil {
		return results{networkTested: apiError(e, err)}
	}
	c, from := e.Cluster.Spec, dataplane.InNamespace(h, pod.namespace)
	target.Service = c.APIServiceAddress()
	if len(pod.nameServers) == 0 {
		pod.nameServers = []string{c.DNSAddress().String()}
	}
	others := slices.DeleteFunc(hosts, func(other inventory.Host) bool { return other.Name == h.Name() })
	others = others[:min(len(others), mostPeers)]
	var peers, fullSize, inbound []question
	for _, p := range target.Pods {
		reach := func(ctx context.Context) error { return dataplane.AskPod(ctx, from, p, target) }
		switch {
		case p.Host == h.Name() && p.TLS:
			inbound = fromHosts(e, others, func(ctx context.Context, other host.Host) error { return dataplane.AskPod(ctx, other, p, target) })
		case p.Host == h.Name():
		case !p.TLS && len(peers) < mostPeers:
			peers = append(peers, reach)
		case p.TLS && slices.ContainsFunc(others, func(other inventory.Host) bool { return other.Name == p.Host }):
			fullSize = append(fullSize, reach)
		}
	}
	tests := map[string][]question{service: {func(ctx context.Context) error { return dataplane.AskService(ctx, from, target) }}}
	if slices.ContainsFunc(change.Resources, flannel.SetsTunnels) { // The tunnels work again only when all nodes have the change.
		return ask(ctx, excused, tests)
	}
	tests["a new pod cannot use cluster DNS"] = lookups(from, pod.nameServers, "kubernetes.default.svc."+target.Domain, target.Service)
	tests["a new pod cannot reach a pod on another node"] = peers
	tests["a new pod cannot reach other nodes"] = fullSize
	tests["other nodes cannot reach this node"] = inbound
	if pod.address.IsValid() {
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

// testResolver tests the name servers through which a host finds its registries.
func testResolver(ctx context.Context, e *engine.Env, h inventory.Host, excused []string) results {
	const name = "the host's name servers do not respond"
	handle, err := e.Hosts.Get(h.Name)
	if err != nil {
		return results{name: err}
	}
	conf, err := handle.Run(ctx, host.Cmd{Args: []string{"cat", "/etc/resolv.conf"}, Root: true})
	servers := observe.Servers(strings.Split(string(conf.Stdout), "\n"))
	if err == nil && len(servers) == 0 {
		err = errors.New("/etc/resolv.conf lists none")
	}
	if err != nil {
		return results{name: err}
	}
	return ask(ctx, excused, map[string][]question{name: lookups(dataplane.InNamespace(handle, hostNamespace), servers, "clusterctl.invalid", netip.Addr{})})
}

// testRules finds flushed rules that the pod's tests do not use, such as those that masquerade traffic to other networks.
func testRules(ctx context.Context, e *engine.Env, h inventory.Host, excused []string) results {
	node := e.Cluster.Node(h)
	var tables []string
	if components.ServicesOf(e.Cluster.Spec.Spec.Network).Proxied {
		tables = node.RuleTables(kubernetes.ProxyTable, kubernetes.ProxyTable6)
	}
	if e.Cluster.Network().Brought() {
		tables = append(tables, node.RuleTables(flannel.Table, flannel.Table6)...)
	}
	if len(tables) == 0 {
		return nil
	}
	const script = `PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin nft list tables`
	return ask(ctx, excused, map[string][]question{
		"the packet filter rules of the cluster were flushed": fromHosts(e, []inventory.Host{h}, func(ctx context.Context, handle host.Host) error {
			listed, err := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script}, Root: true})
			if _, failed := errors.AsType[*host.ExitError](err); err != nil && !failed {
				return inconclusiveError{err}
			}
			for _, table := range tables {
				if err == nil && !strings.Contains(string(listed.Stdout), "table "+table+"\n") {
					err = fmt.Errorf("the nftables table %q is missing", table)
				}
			}
			return err
		}),
	})
}

// openDataScript fails unless etcd has the database and a WAL file open that are now in its data directory.
const openDataScript = `pid=$(systemctl show --property=MainPID --value etcd.service)
is_open() { for file; do for fd in /proc/"$pid"/fd/*; do [ "$fd" -ef "$file" ] && return; done; done; false; }
is_open "$1/snap/db" && is_open "$1"/wal/*.wal`

func testMember(ctx context.Context, e *engine.Env, h inventory.Host, excused []string) results {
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
