// Package gate defines the health conditions that must hold between the waves and phases of a runbook.
package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/optional"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

const (
	nodeTimeout  = 3 * time.Minute
	addonTimeout = 3 * time.Minute
	alarmTimeout = 3 * time.Second // until a member knows that an alarm is over
)

// EtcdMember: the member answers, knows a leader, and belongs to the cluster that was decided.
func EtcdMember(e *engine.Env, h inventory.Host) []health.Condition {
	return []health.Condition{{Name: "etcd member healthy", Host: h.Name, Timeout: engine.UnitTimeout, Busy: e.Busy(h.Name, "etcd"), Explain: e.LastLines(h.Name, "etcd"), Check: func(ctx context.Context) error {
		st, err := e.EtcdMember(ctx, h.Name)
		if err != nil {
			return err
		}
		if id := fmt.Sprintf("%x", st.ClusterID); id != e.Cluster.Identity.EtcdClusterID {
			return fmt.Errorf("the member belongs to etcd cluster %s, expected %s", id, e.Cluster.Identity.EtcdClusterID)
		}
		return nil
	}}}
}

func Quorum(e *engine.Env) []health.Condition {
	var out []health.Condition
	for _, h := range e.Cluster.EtcdHosts() {
		out = append(out, EtcdMember(e, h)...)
	}
	return out
}

// writeGates: etcd takes writes. One that is full answers all other questions, and each member knows the alarms of all. A
// member that does not answer has a gate of its own.
func writeGates(e *engine.Env) []health.Condition {
	members := e.Cluster.EtcdHosts()
	if len(members) == 0 {
		return nil
	}
	return []health.Condition{{Name: "etcd accepts writes", Timeout: alarmTimeout, Check: func(ctx context.Context) error {
		st, err := e.EtcdMember(ctx, members[0].Name)
		if err == nil && slices.ContainsFunc(st.Errors, etcdapi.LacksSpace) {
			return remedy.With(errors.New("etcd has no space left (alarm NOSPACE)"), remedy.Do("reclaim space").Run("clusterctl", "etcd", "defrag", e.Cluster.Spec.Path))
		}
		return nil
	}}}
}

// AlarmsCleared disarms all alarms through a restored member. etcd raises an alarm again if its cause remains.
func AlarmsCleared(e *engine.Env, h inventory.Host) health.Condition {
	started := EtcdMember(e, h)[0]
	check := started.Check
	started.Check = func(ctx context.Context) error {
		if st, err := e.EtcdMember(ctx, h.Name); err != nil || len(st.Errors) == 0 {
			return cmp.Or(check(ctx), err)
		}
		dial, cred, err := e.EtcdOn(h.Name)
		if err != nil {
			return err
		}
		return etcdapi.PrepareCopy(ctx, dial, cred, nil)
	}
	return started
}

func APIServer(e *engine.Env, h inventory.Host) []health.Condition {
	return []health.Condition{e.APIServerReady(h.Name)}
}

// ControlPlane: every API server serves and every controller works.
func ControlPlane(e *engine.Env) []health.Condition {
	return append(EachControlPlane(e, APIServer), EachControlPlane(e, Controllers)...)
}

// Controllers: a scheduler is ready when it has seen all that it schedules by, also while another one leads; its
// /healthz knows nothing of that.
func Controllers(e *engine.Env, h inventory.Host) []health.Condition {
	out := []health.Condition{
		e.HTTPS(h.Name, "kube-controller-manager", "healthy", components.ControllerManagerPort, "/healthz"),
		e.HTTPS(h.Name, "kube-scheduler", "ready", components.SchedulerPort, "/readyz"),
	}
	for _, o := range optional.Enabled(e.Cluster.Spec) {
		if o.Stage == optional.WithControllers {
			out = append(out, Optional(o)(e, h)...)
		}
	}
	return out
}

// Kubelet: the kubelet answers, has registered its node at the host's address, and the
// controllers gave the node its part of the pod range. The address is waited for because kube-proxy
// ends itself, to start again, when its node's changes: what is judged later is judged after that.
func Kubelet(e *engine.Env, h inventory.Host) []health.Condition {
	registered := health.Condition{Name: "node has its IP address and pod CIDR", Host: h.Name, Timeout: nodeTimeout, Check: func(ctx context.Context) error {
		n, err := e.Node(ctx, h.Name)
		switch {
		case err != nil:
			return err
		case !isAt(n, corev1.NodeInternalIP, h.Address) && e.Cluster.Spec.Spec.Provider.CloudControllerAddon() == "":
			return fmt.Errorf("the node is registered, but its InternalIP is not the host's address %s", h.Address)
		case n.Spec.PodCIDR == "" && !e.Cluster.Reversible(): // Without a podSubnet, kubeadm's controller manager assigns none.
			return errors.New("kube-controller-manager has not assigned a pod CIDR to the node yet")
		}
		return nil
	}}
	registered.Busy = e.Busy(h.Name, kubelet, "kube-controller-manager")
	registered.Explain = e.ExplainRegistration(h.Name)
	return []health.Condition{e.HTTP(h.Name, "kubelet", "healthy", components.KubeletHealthPort, "/healthz"), registered}
}

func isAt(n *corev1.Node, kind corev1.NodeAddressType, address netip.Addr) bool {
	return slices.ContainsFunc(n.Status.Addresses, func(a corev1.NodeAddress) bool {
		got, err := netip.ParseAddr(a.Address)
		return a.Type == kind && err == nil && got == address
	})
}

// PodNetwork: the pod network is set up on every host.
func PodNetwork(e *engine.Env) []health.Condition {
	var out []health.Condition
	for _, h := range e.Cluster.Nodes() {
		out = append(out, podNetworkGates(e, h)...)
	}
	return out
}

func podNetworkGates(e *engine.Env, h inventory.Host) (out []health.Condition) {
	for _, p := range e.Cluster.Network().Programs {
		out = append(out, e.HTTP(h.Name, p.Name(), "ready", p.HealthPort, "/readyz"))
	}
	return out
}

// Nodes holds when every node and its components are healthy.
func Nodes(e *engine.Env) []health.Condition { return nodesWith(e, proxyGates) }

// NodesWithoutProxy is Nodes for a phase after which kube-proxy may still have to be started.
func NodesWithoutProxy(e *engine.Env) []health.Condition {
	return nodesWith(e, func(*engine.Env, inventory.Host) []health.Condition { return nil })
}

func nodesWith(e *engine.Env, proxy func(*engine.Env, inventory.Host) []health.Condition) []health.Condition {
	out := PodNetwork(e)
	for _, h := range e.Cluster.Nodes() {
		out = slices.Concat(out, proxy(e, h), nodeReadyGates(e, h), InitialisedGates(e, h))
	}
	return out
}

// proxyGates: the host's service proxy works, where services are proxied.
func proxyGates(e *engine.Env, h inventory.Host) []health.Condition {
	if !components.ServicesOf(e.Cluster.Spec.Spec.Network).Proxied {
		return nil
	}
	return []health.Condition{e.HTTP(h.Name, "kube-proxy", "healthy", components.KubeProxyHealthPort, "/livez")}
}

// nodeReadyGates holds when the node is Ready. A CNI other than flannel is installed or repaired in a later phase.
func nodeReadyGates(e *engine.Env, h inventory.Host) []health.Condition {
	if !e.Cluster.Network().Brought() {
		return nil
	}
	return []health.Condition{nodeReadyGate(e, h)}
}

func nodeReadyGate(e *engine.Env, h inventory.Host) health.Condition {
	return health.Condition{
		Name: "node Ready", Host: h.Name, Timeout: nodeTimeout, GiveUp: e.Crashing(h.Name, e.Units(e.Cluster, h)),
		Busy: e.Busy(h.Name, kubelet), Explain: e.LastLines(h.Name, "kubelet"),
		Check: func(ctx context.Context) error {
			_, err := askNode(ctx, e, h, kubelet)
			return err
		},
	}
}

// steadyGates: the node is Ready, and no unit of ours on the host is in a crash loop. Such a unit answers between two
// crashes, so its own health endpoint proves nothing. One question to the host tells both.
func steadyGates(e *engine.Env, h inventory.Host, units []string) []health.Condition {
	return []health.Condition{{
		Name: "node Ready and systemd services stable", Host: h.Name, Timeout: nodeTimeout, GiveUp: e.Crashing(h.Name, units),
		Check: func(ctx context.Context) error {
			ask := askNode
			if !e.Cluster.Network().Brought() { // The add-ons' gates wait for the node, if the spec names the CNI.
				ask = askUnits
			}
			starts, err := ask(ctx, e, h, units...)
			return errors.Join(err, engine.Restless(starts))
		},
	}}
}

const kubelet = "kubelet.service"

// askUnits returns when a host's units started.
func askUnits(ctx context.Context, e *engine.Env, h inventory.Host, units ...string) (map[string]observe.Start, error) {
	handle, err := e.Hosts.Get(h.Name)
	if err != nil {
		return nil, err
	}
	return observe.Starts(ctx, handle, units...)
}

// askNode asks a host how units run, the kubelet among them. Its error says why the node is not Ready.
func askNode(ctx context.Context, e *engine.Env, h inventory.Host, units ...string) (map[string]observe.Start, error) {
	handle, err := e.Hosts.Get(h.Name)
	if err != nil {
		return nil, err
	}
	n, err := e.Node(ctx, h.Name)
	if err == nil {
		err = kube.NodeReady(n)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("the API server did not respond: %w", err)
	}
	if err != nil {
		return nil, err
	}
	starts, err := observe.Starts(ctx, handle, units...)
	if err == nil {
		err = readySince(n, starts[kubelet], e.Cluster.Running[h.Name]["kubelet"])
	}
	if err != nil && starts[kubelet].Active && renewsLease(ctx, e, h.Name, starts[kubelet]) {
		return starts, nil
	}
	return starts, err
}

// renewsLease reports whether the running kubelet has renewed its Lease after it became stable. Such a kubelet corrects a
// wrong node status within seconds, but repeats an unchanged one only every five minutes (kubernetes, pkg/kubelet,
// tryUpdateNodeStatus). After an etcd restore, the Ready heartbeat can therefore be older than a healthy kubelet.
func renewsLease(ctx context.Context, e *engine.Env, node string, kubelet observe.Start) bool {
	if kubelet.For <= stable {
		return false
	}
	lease, err := e.Kube.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	return err == nil && lease.Spec.RenewTime != nil && lease.Spec.RenewTime.After(kubelet.At.Add(stable))
}

// stable is how long a kubelet runs that will stay: one that cannot start its managers ends within a moment.
const stable = 5 * time.Second

// readySince: the kubelet that runs now has said that the node is Ready. What the one before it said stays in the
// API when the next one crashes. Kubelets write the time by their host's clock, in whole seconds
// (kubernetes, pkg/kubelet/nodestatus, ReadyCondition).
// Within the second of the start, an upgraded kubelet is identified by its version, which differs from the previous one.
func readySince(n *corev1.Node, kubelet observe.Start, previous string) error {
	if !kubelet.Active {
		return errors.New("the kubelet is not running")
	}
	if kubelet.Restarts > 0 && kubelet.For <= stable { // A crashing kubelet can report Ready just before it exits.
		return fmt.Errorf("systemd restarted the kubelet less than %s ago", stable)
	}
	i := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady })
	began, said := kubelet.At.Truncate(time.Second), n.Status.Conditions[i].LastHeartbeatTime.Time
	reported := n.Status.NodeInfo.KubeletVersion
	upgraded := previous != "" && reported != previous && reported == path.Base(path.Dir(kubelet.Binary))
	if said.After(began) || said.Equal(began) && (kubelet.For > stable || upgraded) {
		return nil
	}
	return fmt.Errorf("the kubelet started at %s UTC and has not yet reported the node as Ready", began.UTC().Format(time.TimeOnly))
}

// NodeRestarted: a node on which something was restarted is Ready again, and its service proxy works. Where a run was
// cut off before the pod network had its configuration the node never was Ready, and what makes it so comes later.
func NodeRestarted(e *engine.Env, h inventory.Host) []health.Condition {
	out, status := proxyGates(e, h), e.Cluster.Hosts[h.Name]
	if !status.NetworkPending {
		out = append(out, nodeReadyGate(e, h))
	}
	if status.RunsAgent {
		out = append(out, agentGate(e, h))
	}
	return out
}

func EachControlPlane(e *engine.Env, gates func(*engine.Env, inventory.Host) []health.Condition) []health.Condition {
	var out []health.Condition
	for _, h := range e.Cluster.Planes() {
		out = append(out, gates(e, h)...)
	}
	return out
}

// steady is how long an API server that was restarted must stay ready before the next goes: longer
// than the balancers of hosts take to see it. That of a cloud sees it while the next one, which stops, serves still.
const steady = 2 * time.Second

// balancerRise replaces steady if a third API server serves and no external load balancer has to notice. It covers the two
// checks of the hosts' balancers.
const balancerRise = 600 * time.Millisecond

// EtcdCanSpare: the other members answer, know a leader and hold the right data, and one of them leads. Only a member
// that does not answer itself, or has no leader, is restarted without asking for the others: nothing is lost by it.
//
// Every member reports every alarm, so none says that this one is unhealthy. NOSPACE stops writes and no restart
// makes it worse: a larger quota even needs one. While the data of another member is corrupt, the good copies stay up.
func EtcdCanSpare(e *engine.Env, h inventory.Host) []health.Condition {
	return []health.Condition{{Name: "safety check before stopping etcd", Host: h.Name, Timeout: engine.UnitTimeout, Check: func(ctx context.Context) error {
		own, err := e.EtcdMember(ctx, h.Name)
		if err != nil {
			if ctx.Err() != nil {
				return fmt.Errorf("etcd on %s did not respond: %w", h.Name, ctx.Err())
			}
			return nil
		}
		corrupt, err := e.Etcd().Corrupt(ctx)
		if err != nil {
			return err
		}
		next, nextName := uint64(0), ""
		for _, o := range e.Cluster.Standing() {
			other := o.Name
			if other == h.Name {
				continue
			}
			st, err := e.EtcdMember(ctx, other)
			switch {
			case err != nil:
				return fmt.Errorf("member %s: %w", other, err)
			case slices.Contains(corrupt, st.MemberID):
				return remedy.With(fmt.Errorf("member %s has corrupt data (alarm CORRUPT)", other),
					remedy.Do("replace the corrupt member first").Run("clusterctl", "replace", e.Cluster.Spec.Path, other, "--force"))
			}
			next, nextName = st.MemberID, other
		}
		if !own.Leader || next == 0 {
			return nil
		}
		if err := e.Etcd().Lead(ctx, next); err != nil {
			return fmt.Errorf("cannot transfer leadership to %s: %w", nextName, err)
		}
		return nil
	}}}
}

// KMSPlugins: an API server does not serve without the key services that have written Secrets, or will.
func KMSPlugins(e *engine.Env) []health.Condition {
	var out []health.Condition
	for _, k := range e.Cluster.Secrets.Encryption() {
		if k.Socket == "" {
			continue
		}
		for _, h := range e.Cluster.Planes() {
			out = append(out, health.Condition{Name: "KMS plugin " + k.Name + " listens", Host: h.Name, Timeout: socketTimeout, Check: func(ctx context.Context) error {
				handle, err := e.Hosts.Get(h.Name)
				if err == nil {
					_, err = handle.Run(ctx, host.Cmd{Args: []string{"test", "-S", k.Socket}, Root: true})
				}
				if _, absent := errors.AsType[*host.ExitError](err); absent {
					return remedy.With(fmt.Errorf("socket %s does not exist", k.Socket), remedy.Do("start the KMS plugin on the host, or correct spec.kubernetes.kms"))
				}
				return err
			}})
		}
	}
	return out
}

// socketTimeout is for a plugin that is just being started.
const socketTimeout = 15 * time.Second

// OtherAPIServers: the API servers of the other control planes serve, unless this one does not
// either.
func OtherAPIServers(e *engine.Env, h inventory.Host) []health.Condition {
	return []health.Condition{{Name: "other API servers ready", Host: h.Name, Timeout: engine.UnitTimeout, Check: func(ctx context.Context) error {
		if e.Serving(ctx, h.Name) != nil {
			return ctx.Err()
		}
		for _, other := range e.Others(h.Name) {
			if err := e.Serving(ctx, other); err != nil && !e.Cluster.Hosts[other].OtherEtcd { // A replacement stops that one.
				return fmt.Errorf("%s: %w", other, err)
			}
		}
		return nil
	}}}
}

// SteadyAPIServer is apiServerGates for one that was restarted.
func SteadyAPIServer(e *engine.Env, h inventory.Host) []health.Condition {
	out := APIServer(e, h)
	for i := range out {
		out[i].Steady = steady
		if len(e.Cluster.Planes()) > 2 && e.Cluster.Spec.Spec.ControlPlane.Endpoint == "" {
			out[i].Steady = balancerRise
		}
	}
	return out
}
