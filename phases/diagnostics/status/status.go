// Package status is what a cluster is right now, as its hosts and its API say it.
package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/balancer"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Status is what was seen.
type Status struct {
	At            time.Time
	Cluster       string
	Kubernetes    string          // version in the spec
	Former        string          // version that the control plane emulates, and that the cluster may go back to; empty: none
	UnfinishedRun finding.Finding // the last run, unless it has succeeded
	LastRun       state.Run       // zero if the history is empty
	Running       bool            // UnfinishedRun still holds the lock
	Rollout       *Rollout        // nil unless one is paused or stopped
	Unfinished    []pending.Operation
	Adoption      *Adoption // nil unless one is open
	Verified      time.Time // when the last run ended, an up that saw everything answer; zero: it was another one
	Unattended    time.Time // until then hosts renew their certificates with nobody there
	Rotations     []string  // of keys, that were begun and not ended
	Leaked        []string  // see state.Identity
	Proven        Proof     // the last backup of etcd that a host has restored and read; zero: none
	Hosts         []Host
	Standby       []StandbyHost
	Etcd          []Member
	API           []Server
	VirtualIP     *VirtualIP // nil: the spec has none
	Problems      []finding.Finding
	Warnings      []finding.Finding // do not affect the verdict
	Untested      []Untested
	OffSite       time.Time // when the newest backup in the bucket was taken; zero: none
	Backup        Backup

	unreachable error
}

// Backup is the newest backup that survives a loss of the etcd hosts.
type Backup struct {
	Taken    time.Time // zero if there is none
	Location string    // the bucket or the local directory
	Missing  bool      // clusterctl manages etcd, the spec has no bucket, and this machine has no backup
}

// Proof is the last successful restore test of a host.
type Proof struct {
	Host string
	observe.RestoreTest
}

// faultf returns a problem. Its message names the host, if there is one.
func faultf(host, format string, args ...any) finding.Finding {
	return finding.Finding{Host: host, Message: fmt.Sprintf(format, args...)}
}

// onHost returns a finding whose subject is its host.
func onHost(f finding.Finding) finding.Finding {
	f.Subject = f.Host
	return f
}

// symptomf returns a problem that says what does not work, but not why.
func symptomf(layer finding.Layer, host, format string, args ...any) finding.Finding {
	f := faultf(host, format, args...)
	f.Scope = finding.SymptomOf(layer)
	return f
}

// LayerOf returns the layer of a unit.
func LayerOf(unit string) finding.Layer {
	switch unit {
	case "etcd.service":
		return finding.Etcd
	case balancer.EtcdUnit, "kube-apiserver.service", "kube-controller-manager.service", "kube-scheduler.service":
		return finding.API
	}
	return finding.Node
}

// Member is one etcd member.
type Member struct {
	Name      string   `json:"name"`
	Leader    bool     `json:"leader"`
	RaftIndex uint64   `json:"raftIndex"`
	DBSize    int64    `json:"dbSize"` // bytes
	Quota     int64    `json:"quota"`  // bytes; 0 for an external etcd
	Healthy   bool     `json:"healthy"`
	Version   string   `json:"version"`
	Alarms    []string `json:"alarms"`
	Health    Health   `json:"health"`

	knowsLeader, leaderless, stopped bool
}

// Server is one API server.
type Server struct {
	Host   string `json:"host"`
	Readyz string `json:"readyz"` // ok, or why not
	Health Health `json:"health"`
}

// Problem says that a status shows something that is not as it should be.
type Problem struct{ Count int }

func (p *Problem) Error() string { return fmt.Sprintf("problems found: %d", p.Count) }

// Verdict is nil when all is well, the transport's error when a host could not be reached, and a
// *Problem otherwise.
func (s Status) Verdict() error {
	if s.unreachable != nil {
		return s.unreachable
	}
	if len(s.Problems) > 0 {
		return &Problem{len(s.Problems)}
	}
	return nil
}

// nearEnd is when a certificate becomes a problem.
const nearEnd = 21 * 24 * time.Hour

// longProven is when the last proof of a backup is too old: each host of etcd has its night once a week at least.
const longProven = 8 * 24 * time.Hour

// timeout is how long a part of the cluster may take to answer.
const timeout = 5 * time.Second

// Read judges the vitals of a survey, and probes etcd, the API and the pod network. stored has the keys as the hosts have
// them, without the certificates that e has renewed in memory.
func Read(ctx context.Context, e *engine.Env, seen cluster.Snapshot, stored *pki.Secrets, parallel int) (Status, error) {
	c := e.Cluster
	s := Status{At: time.Now(), Cluster: c.Spec.Metadata.Name, Kubernetes: c.Spec.Spec.Kubernetes.Version, Unattended: stored.Unattended()}
	for _, m := range stored.Unfinished() {
		s.Rotations = append(s.Rotations, string(m))
	}
	s.Adoption, s.Leaked = adoptionOf(c), c.Leaked
	awake := c.Awake(c.Inventory.Hosts)
	s.Hosts = make([]Host, len(awake))
	s.Standby, s.Warnings = Standby(c, s.At)
	if len(c.Inventory.Members()) == 2 {
		s.Warnings = append(s.Warnings, c.TwoMembers())
	}
	s.Problems = append(s.Problems, stuckScaleDowns(c)...)
	planes, members := c.Inventory.ControlPlanes(), memberNames(e)
	s.Etcd, s.API = make([]Member, len(members)), make([]Server, len(planes))
	var mu sync.Mutex
	note := func(f finding.Finding) {
		mu.Lock()
		defer mu.Unlock()
		f.Check, f.Severity = finding.Status, finding.SeverityError
		s.Problems = append(s.Problems, s.Adoption.advise(f))
	}
	err := fanout.Each(ctx, parallel, awake, func(i int, h inventory.Host) error {
		s.Hosts[i] = describeHost(c, seen, stored, h)
		err := s.Hosts[i].vitals.Err
		for _, f := range hostProblems(ctx, e, h, s.Hosts[i].vitals) {
			note(f)
		}
		plane := slices.IndexFunc(planes, func(p inventory.Host) bool { return p.Name == h.Name })
		if member := slices.Index(members, h.Name); member >= 0 {
			s.Etcd[member] = readMember(ctx, e, h.Name, err, note).withUnit(s.Hosts[i].vitals)
		}
		if plane >= 0 {
			s.API[plane] = readServer(ctx, e, h.Name, err, note)
		}
		return nil
	})
	if err != nil {
		return s, err
	}
	if c.Inventory.ExternalEtcd {
		for i, name := range members {
			s.Etcd[i] = readMember(ctx, e, name, nil, note)
		}
	}
	for _, h := range s.Hosts {
		s.unreachable = cmp.Or(s.unreachable, h.vitals.Err)
		if !h.CertEnd.IsZero() && h.CertEnd.Before(s.Unattended) {
			s.Unattended = h.CertEnd
		}
	}
	for _, revocation := range pending.List(pending.Records{Spec: c.Spec.Path, Leaked: c.Leaked}) {
		note(revocation.Finding())
	}
	s.readProofs(c.Spec.Path, note)
	s.warnOutdatedState(c)
	s.readComponents(c, note)
	s.compareMTUs(c, note)
	s.compareFirewalls(c, note)
	e.Use(c.Excluding(s.away()...))
	s.readVirtualIP(ctx, e, note)
	s.readNodes(ctx, e, note)
	s.readLeaseConflicts(ctx, e, parallel, note)
	s.judge(c.Spec.Path, !c.Inventory.ExternalEtcd, note)
	awaitPodTests := s.startPodTests(ctx, e, parallel)
	if slices.ContainsFunc(s.Hosts, func(h Host) bool { return h.Node == NodeUnknown }) {
		s.Untested = append(s.Untested, Untested{NetworkTest, "the API does not respond"})
	} else {
		s.readNetwork(ctx, e, parallel, note)
		s.readStrangers(ctx, e, note)
		s.readLeaseWebhooks(ctx, e)
		s.readDetachedPods(ctx, e, note)
	}
	for _, h := range s.Hosts {
		s.Warnings = append(s.Warnings, uncheckedRestarts(h)...)
	}
	awaitPodTests(note)
	s.blameOldCAs(c.Spec.Path, stored.Trusted(pki.ClusterCA), note)
	s.blameFaulty(c.Spec.Path)
	slices.SortFunc(s.Problems, byCause)
	return s, nil
}

// away are the hosts that did not answer.
func (s Status) away() []string {
	var out []string
	for _, h := range s.Hosts {
		if !h.Reachable {
			out = append(out, h.Name)
		}
	}
	return out
}

// readProofs finds the last backup of etcd that was proven, and hosts where none was for long; spec is the path
// of the spec.
func (s *Status) readProofs(spec string, note func(finding.Finding)) {
	for _, h := range s.Hosts {
		p := Proof{h.Name, h.vitals.RestoreTest}
		if p.At.After(s.Proven.At) {
			s.Proven = p
		}
		if !p.At.IsZero() && s.At.Sub(p.At) > longProven {
			note(finding.Finding{Host: p.Host, Subject: p.Host, Message: fmt.Sprintf("no etcd restore test has succeeded since %s", p.At.UTC().Format(time.DateOnly)),
				Remedy: remedy.Do("run a restore test").Run("clusterctl", "etcd", "restore", spec, "--from", p.Host+":latest", "--verify-only")})
		}
	}
}

func list(versions []string) string {
	slices.Sort(versions)
	if versions = slices.Compact(versions); len(versions) == 0 {
		return "-"
	}
	return strings.Join(versions, ", ")
}

var errNoResponse = errors.New("the request timed out")

func readMember(ctx context.Context, e *engine.Env, name string, unreachable error, note func(finding.Finding)) Member {
	out := Member{Name: name, Quota: e.Cluster.Spec.EtcdQuota(), Version: "-", Health: Unknown}
	if e.Cluster.Inventory.ExternalEtcd {
		out.Quota = 0
	}
	if unreachable != nil {
		return out
	}
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	st, err := e.EtcdMember(ctx, name)
	if err == nil && !e.Cluster.Inventory.ExternalEtcd && e.EtcdStalls(ctx, name) {
		st, err = etcdapi.Status{}, errors.New("it has a leader, but does not answer reads in time")
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errNoResponse
	}
	if err != nil {
		if out.leaderless = st.MemberID != 0; out.leaderless { // The member responded.
			out.Health = Unhealthy
		}
		note(symptomf(finding.Etcd, name, "etcd member %s: %v", name, err))
		return out
	}
	out = fill(out, st)
	for _, f := range etcdapi.JudgeSpace(e.Cluster.Spec.Path, name, out.Alarms, out.DBSize, out.Quota) {
		if f.Message = "etcd member " + name + ": " + f.Message; e.Cluster.Inventory.ExternalEtcd {
			f = f.With(nil)
		}
		note(f)
	}
	return out
}

func fill(m Member, st etcdapi.Status) Member {
	m.Leader, m.RaftIndex, m.DBSize, m.Version, m.Alarms = st.Leader, st.RaftIndex, st.DBSize, st.Version, st.Errors
	m.Healthy, m.Health, m.knowsLeader = true, Healthy, true
	if len(st.Errors) > 0 {
		m.Healthy, m.Health = false, Unhealthy
	}
	return m
}

func readServer(ctx context.Context, e *engine.Env, name string, unreachable error, note func(finding.Finding)) Server {
	if unreachable != nil {
		return Server{Host: name, Readyz: "host cannot be reached", Health: Unknown}
	}
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	handle, err := e.Hosts.Get(name)
	if err == nil {
		err = kube.ReadyAt(ctx, handle.Dial, e.Cluster.Secrets.Trusted(pki.ClusterCA), components.APIServerPort, "/readyz")
	}
	switch {
	case err == nil:
		return Server{Host: name, Readyz: "ok", Health: Healthy}
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("no response within %s", timescale.Of(ctx, timeout))
		fallthrough
	case host.IsTransport(err):
		note(symptomf(finding.API, name, "cannot check the API server on %s: %v", name, err))
		return Server{Host: name, Readyz: err.Error(), Health: Unknown}
	}
	note(symptomf(finding.API, name, "API server on %s is not ready: %v", name, err))
	return Server{Host: name, Readyz: err.Error(), Health: Unhealthy}
}

// unknown is the state of a node while the API does not answer.
const unknown = "unknown"

func (s *Status) readNodes(ctx context.Context, e *engine.Env, note func(finding.Finding)) {
	ctx, cancel := timescale.WithTimeout(ctx, 2*timeout)
	defer cancel()
	nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if errors.Is(err, context.DeadlineExceeded) {
		err = errNoResponse
	}
	if err != nil {
		f := symptomf(finding.API, "", "cannot list nodes: %v", err)
		if apierrors.IsForbidden(err) {
			f.Symptom = false
			f = f.With(remedy.Up(remedy.Do("restore the admin role binding"), e.Cluster.Spec.Path))
		}
		note(f)
		for i := range s.Hosts {
			s.Hosts[i].Node = NodeUnknown
		}
		return
	}
	nodes.Items = slices.DeleteFunc(nodes.Items, func(n corev1.Node) bool { return e.Cluster.OnStandby(n.Name) })
	for _, n := range nodes.Items {
		i := slices.IndexFunc(s.Hosts, func(h Host) bool { return h.Name == n.Name })
		if i < 0 {
			if _, leaves := e.Cluster.Before.Get(n.Name); !leaves { // The plan has the removal of a host that the state lists.
				note(check.UnlistedNode(e.Cluster, n.Name))
			}
			continue
		}
		s.Hosts[i].Node, s.Hosts[i].since = readiness(n)
		s.Hosts[i].Cordoned, s.Hosts[i].rewritten = n.Spec.Unschedulable, rewritten(s.Hosts[i], n)
		for _, f := range append(shortages(e.Cluster.Spec.Path, n), otherMachine(s.Hosts[i], n)...) {
			note(f)
		}
	}
	for _, f := range check.JudgeCordons(nodes.Items, e.Cluster.Spec.Path) {
		f.Severity = finding.SeverityWarning // Scripts run status during planned maintenance.
		s.Warnings = append(s.Warnings, f)
	}
	leases, err := e.Kube.CoordinationV1().Leases(corev1.NamespaceNodeLease).List(ctx, metav1.ListOptions{})
	if err != nil {
		note(symptomf(finding.API, "", "cannot list node leases: %v", err))
		return
	}
	s.readLeases(leases.Items)
	dead, err := e.DeadWebhooks(ctx)
	if err != nil {
		note(symptomf(finding.API, "", "cannot list webhooks: %v", err))
	}
	for _, w := range dead {
		note(finding.Finding{Code: "webhooks", Message: engine.Refuses(w), Scope: finding.Scope{Namespace: w.Namespace()}}.With(engine.Revive(e.Cluster, w)))
	}
}

// silent is how long a kubelet may say nothing: it renews its lease every 10 s. The API calls its node Ready for longer,
// and for ever where the controllers cannot write that it is not.
const silent = 40 * time.Second

// readLeases finds nodes whose kubelets are silent, each by the clock of its own host, which writes the lease. Of a host that
// does not answer nobody knows the clock, and ours has to do.
func (s *Status) readLeases(leases []coordinationv1.Lease) {
	for _, l := range leases {
		i := slices.IndexFunc(s.Hosts, func(h Host) bool { return h.Name == l.Name })
		if i < 0 || l.Spec.RenewTime == nil || s.Hosts[i].Node != NodeReady {
			continue
		}
		if cmp.Or(s.Hosts[i].vitals.Clock, s.At).Sub(l.Spec.RenewTime.Time) > silent {
			s.Hosts[i].Node, s.Hosts[i].since = NodeSilent, "; its kubelet has not renewed the node lease since "+l.Spec.RenewTime.UTC().Format("2006-01-02 15:04:05 UTC")+", although the node is still marked Ready"
		}
	}
}

// readNetwork asks from every host for what its pods need; what does not answer there is a problem each.
func (s *Status) readNetwork(ctx context.Context, e *engine.Env, parallel int, note func(finding.Finding)) {
	var mtus sync.WaitGroup
	mtus.Go(func() { s.probePathMTUs(ctx, e, parallel, note) })
	faults, err := gate.AskNetwork(ctx, e, parallel)
	mtus.Wait()
	passed, checked := "not checked", false
	if err == nil {
		checked, err = gate.ChecksPodTraffic(ctx, e)
	}
	if checked {
		passed = "ok"
	} else if err == nil {
		s.Untested = append(s.Untested, Untested{NetworkTest, "the spec names no CNI, or policies keep the hosts away from its pods"})
	}
	if err != nil {
		note(symptomf(finding.API, "", "cannot check the cluster network: %v", err))
		return
	}
	for i, h := range s.Hosts {
		found, asked := faults[h.Name]
		if lost := slices.IndexFunc(found, host.IsTransport); lost >= 0 {
			note(onHost(symptomf(finding.Addons, h.Name, "cannot check the cluster network: ")).WithError(found[lost]))
			continue
		}
		for _, err := range found {
			f := onHost(symptomf(finding.Addons, h.Name, "")).WithError(err)
			if fault, ok := errors.AsType[*dataplane.Fault](err); ok {
				f.Scope = fault.Scope
			} else if f.Repair != nil {
				f.Scope = finding.Scope{Layer: finding.Node}
			}
			note(f)
		}
		if asked {
			s.Hosts[i].Network = passed
		}
		if len(found) > 0 {
			s.Hosts[i].Network = fmt.Sprintf("%d faults", len(found))
		}
	}
}

// readStrangers finds API servers on hosts that have left.
func (s *Status) readStrangers(ctx context.Context, e *engine.Env, note func(finding.Finding)) {
	ctx, cancel := timescale.WithTimeout(ctx, 2*timeout)
	defer cancel()
	found, err := check.Strangers(ctx, e)
	if err != nil {
		s.Warnings = append(s.Warnings, warning("", "cannot check for API servers outside the spec: "+err.Error()))
	}
	for _, err := range found {
		note(finding.Finding{}.WithError(err))
	}
}

// readiness is a node's state, and since when it is not Ready: the API keeps the time of the last change.
func readiness(n corev1.Node) (state NodeState, since string) {
	state = NodeNotReady
	for _, c := range n.Status.Conditions {
		switch {
		case c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue:
			state = NodeReady
		case c.Type == corev1.NodeReady && !c.LastTransitionTime.IsZero():
			since = " since " + c.LastTransitionTime.UTC().Format("2006-01-02 15:04:05 UTC")
		}
	}
	return state, since
}

// consumers are commands that show who uses up what a node runs out of. It is Ready all the same (Kubernetes, "Node-pressure
// Eviction").
var consumers = map[corev1.NodeConditionType]string{
	corev1.NodeDiskPressure:   "df -h; df -i",
	corev1.NodeMemoryPressure: "ps -eo rss,args --sort=-rss | head",
	corev1.NodePIDPressure:    "ps -eo nlwp,args --sort=-nlwp | head",
}

// shortages returns what a node runs out of; spec is the path of the spec.
func shortages(spec string, n corev1.Node) []finding.Finding {
	var out []finding.Finding
	for _, c := range n.Status.Conditions {
		if command := consumers[c.Type]; command != "" && c.Status == corev1.ConditionTrue {
			out = append(out, finding.Finding{Host: n.Name, Subject: n.Name, Message: fmt.Sprintf("the node has %s and might reject or evict pods", c.Type),
				Remedy: remedy.Do("find and reduce the resource usage").Run("clusterctl", "ssh", spec, n.Name, "--", command), Scope: finding.Scope{Layer: finding.Node}})
		}
	}
	return out
}

// judge names what is not as the spec says. Of an external etcd the leader may be none of the endpoints.
func (s *Status) judge(spec string, ownEtcd bool, note func(finding.Finding)) {
	if ownEtcd {
		judgeLeader(spec, s.Etcd, note)
	}
	for _, h := range s.Hosts {
		switch {
		case !h.Reachable || h.Role == string(inventory.Etcd):
		case h.Node == NoNode:
			note(symptomf(finding.Node, h.Name, "node %s is not registered", h.Name))
		case h.Node == NodeNotReady || h.Node == NodeSilent:
			note(symptomf(finding.Node, h.Name, "node %s is %s%s", h.Name, h.NodeText(), h.since))
		}
		for _, c := range h.Components {
			if c.Running != c.Wanted {
				note(symptomf(finding.Config, h.Name, "%s runs %s %s, but the spec requires %s", h.Name, c.Name, c.Running, c.Wanted))
			}
		}
		if !h.CertEnd.IsZero() && h.CertEnd.Sub(s.At) < nearEnd {
			verb, layer := "expires", finding.NoLayer
			if h.CertEnd.Before(s.At) {
				verb, layer = "expired", finding.Host
			}
			f := onHost(faultf(h.Name, "certificate %s %s on %s", h.CertName, verb, h.CertEnd.Format(time.DateOnly)))
			f.Layer = layer
			note(f)
		}
	}
}
