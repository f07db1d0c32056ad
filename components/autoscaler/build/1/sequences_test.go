package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"

	"clusterctl/components/autoscaler/build/1/power"
	"clusterctl/components/autoscaler/build/1/scaling"
)

// site runs the provider and the supervisors against models of Karpenter, the scheduler and three machines. Each host fits one pod.
type site struct {
	memory
	t           *testing.T
	fleet       *fleet
	supervisors []*supervisor
	on, broken  map[string]bool
	excluded    map[string]time.Time // when a node left the load balancers
	inRun       map[string]bool      // the hosts that a run treats as running; nil without a run
	waited      int                  // rounds in which a pod was Pending, and an available host was not started
}

var hostNames = []string{"w1", "w2", "w3"}

func (s *site) CanStart(_ context.Context, m scaling.Machine) error {
	if s.broken[m.Name] {
		return errors.New("no BMC")
	}
	return nil
}

func (s *site) State(_ context.Context, m scaling.Machine) (power.State, error) {
	return map[bool]power.State{true: power.On, false: power.Off}[s.on[m.Name]], nil
}

func (s *site) Start(ctx context.Context, m scaling.Machine) error {
	s.on[m.Name] = !s.broken[m.Name]
	return s.CanStart(ctx, m)
}

func (s *site) Stop(_ context.Context, m scaling.Machine) error {
	n := s.nodes[m.Name]
	switch {
	case s.broken[m.Name]:
		s.t.Fatalf("%s is stopped, but cannot be started", m.Name)
	case s.inRun[m.Name]:
		s.t.Fatalf("%s is stopped during a run", m.Name)
	case len(s.podsOn(m.Name)) > 0 || n != nil && quarantined(n):
		s.t.Fatalf("%s is stopped while it is protected", m.Name)
	case ready(n) && time.Since(s.excluded[m.Name]) < deregisterTime:
		s.t.Fatalf("%s is stopped while it is a load balancer's target", m.Name)
	}
	if s.on[m.Name] = false; n != nil {
		n.Status.Conditions = nil
	}
	return nil
}

func quarantined(n *corev1.Node) bool {
	return n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "suspect" })
}

func untaint(n *corev1.Node, key string) {
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key })
}

func (s *site) host(name string) scaling.Host { return s.fleet.latest.Load().Hosts[name] }

func (s *site) restart() {
	s.fleet, s.supervisors = &fleet{power: s, cached: s, live: s, locked: func() bool { return s.inRun != nil }}, nil
	for _, name := range hostNames {
		m := scaling.Machine{Name: name, StartTimeout: 10 * time.Minute}
		s.fleet.config.Machines, s.supervisors = append(s.fleet.config.Machines, m), append(s.supervisors, &supervisor{fleet: s.fleet, machine: m})
	}
}

func (s *site) round(length time.Duration) {
	for _, name := range hostNames {
		s.kubelet(name)
	}
	o, err := s.fleet.observe(s.t.Context())
	must(s.t, errors.Join(err, s.fleet.syncPools(s.t.Context(), o)))
	for _, one := range s.supervisors {
		if err := one.step(s.t.Context(), o); err != nil && !errors.Is(err, errChanged) && !s.broken[one.machine.Name] {
			s.t.Fatal(err)
		}
		if name := one.machine.Name; s.nodes[name] == nil && len(s.podsOn(name)) > 0 {
			s.t.Fatalf("the Node %s was deleted with its pods", name)
		}
	}
	s.provision()
	for _, name := range slices.Sorted(maps.Keys(s.claims)) {
		s.reconcile(s.claims[name])
	}
	<-time.After(length)
}

// kubelet registers the Node of a machine that is on, and gives it a Pending pod if it takes one.
func (s *site) kubelet(name string) {
	if !s.on[name] {
		return
	}
	n := cmp.Or(s.nodes[name], &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Taints: []corev1.Taint{karpv1.UnregisteredNoExecuteTaint}}})
	s.nodes[name], n.Status.Conditions = n, []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	if !metav1.HasLabel(n.ObjectMeta, corev1.LabelNodeExcludeBalancers) {
		s.excluded[name] = time.Now()
	}
	for _, p := range s.pods {
		if p.Spec.NodeName == "" && len(n.Spec.Taints)+len(s.podsOn(name)) == 0 && !n.Spec.Unschedulable {
			p.Spec.NodeName = name
		}
	}
}

// provision chooses as Karpenter does: the last name among the offers, without counting a claim that is being deleted.
func (s *site) provision() {
	pending, used := len(s.podsOn("")), map[string]bool{}
	for _, c := range s.claims {
		name := c.Annotations[hostAnnotation]
		if used[name] = used[name] || c.DeletionTimestamp == nil; s.host(name).Phase == scaling.Starting {
			pending--
		}
	}
	if s.waited++; pending <= 0 || !slices.ContainsFunc(hostNames, func(name string) bool { return s.host(name).Available(time.Now()) }) {
		s.waited = 0
		return
	}
	if s.waited > 2*len(hostNames) {
		s.t.Fatal("a pod stays Pending although a host is available")
	}
	for _, pool := range slices.Backward(sorted(s.pools)) {
		types, err := provider{s.fleet}.GetInstanceTypes(s.t.Context(), &pool)
		if must(s.t, err); types[0].Offerings[0].Available && !used[pool.Name] {
			claim := pool.Spec.Template.ToNodeClaim()
			claim.Name = fmt.Sprint(pool.Name, time.Now().Unix())
			s.claims[claim.Name] = claim
			return
		}
	}
}

// reconcile launches, registers, drains and terminates a claim.
func (s *site) reconcile(c *karpv1.NodeClaim) {
	ctx, cloud, name := s.t.Context(), provider{s.fleet}, c.Annotations[hostAnnotation]
	n := s.nodes[name]
	registered := n != nil && len(n.Finalizers) > 0
	switch {
	case c.Status.ProviderID == "":
		if launched, err := cloud.Create(ctx, c); err != nil {
			delete(s.claims, c.Name)
		} else {
			c.Status = launched.Status
		}
	case c.DeletionTimestamp == nil && n != nil && c.Status.NodeName == "":
		c.Status.NodeName, n.Finalizers = name, []string{karpv1.TerminationFinalizer}
		untaint(n, scaling.UnregisteredTaint)
	case c.DeletionTimestamp == nil && n != nil:
		untaint(n, karpv1.DisruptedTaintKey)
	case c.DeletionTimestamp == nil:
	case registered && len(s.podsOn(name)) > 0:
		for _, p := range s.pods {
			if p.Spec.NodeName == name && s.allowed > 0 {
				p.Spec.NodeName = ""
			}
		}
	case cloudprovider.IsNodeClaimNotFoundError(cloud.Delete(ctx, c)):
		if delete(s.claims, c.Name); registered {
			delete(s.nodes, name)
		}
	}
}

// consolidate begins a scale-down if the NodePool and the Node permit it.
func (s *site) consolidate(name string) {
	n, c, pool := s.nodes[name], s.claims[s.host(name).Claim], s.pools[name]
	if n == nil || c == nil || pool == nil || len(n.Finalizers) == 0 || n.DeletionTimestamp != nil ||
		len(pool.Spec.Disruption.Budgets[0].Reasons) == 0 || n.Annotations[karpv1.DoNotDisruptAnnotationKey] == "true" {
		return
	}
	if slices.ContainsFunc(s.podsOn(name), func(p corev1.Pod) bool { return len(p.OwnerReferences) == 0 }) {
		s.t.Fatalf("%s is drained with a pod that has no controller", name)
	}
	n.DeletionTimestamp, c.DeletionTimestamp, n.Spec.Taints = new(metav1.Now()), new(metav1.Now()), append(n.Spec.Taints, karpv1.DisruptedNoScheduleTaint)
}

func (s *site) events(name string) map[string]func() {
	demand := func() {
		s.pods = append(s.pods, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: new(true)}}}})
	}
	n := s.nodes[name]
	if n == nil || n.DeletionTimestamp != nil || s.host(name).Phase == scaling.Stopping { // A scale-down cannot be called off.
		n = &corev1.Node{}
	}
	return map[string]func(){
		"demand":                  demand,
		"burst":                   func() { demand(); demand() },
		"bare pod":                func() { s.pods = append(s.pods, &corev1.Pod{}) },
		"demand ends":             func() { s.pods = s.pods[:len(s.pods)/2] },
		"scale-down":              func() { s.consolidate(name) },
		"scale-down and demand":   func() { s.consolidate("w3"); demand() },
		"budget changes":          func() { s.allowed = 1 - s.allowed },
		"BMC changes":             func() { s.broken[name] = !s.broken[name] },
		"boot":                    func() { s.on[name] = true },
		"cordon":                  func() { n.Spec.Unschedulable = true },
		"taint":                   func() { n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: "suspect"}) },
		"restart":                 s.restart,
		"run begins or is killed": func() { s.toggleRun(name) },
		"minutes pass":            func() { s.round(4 * time.Minute) },
	}
}

func (s *site) toggleRun(taken string) {
	if s.inRun != nil {
		s.inRun = nil
		return
	}
	must(s.t, s.fleet.edit(s.t.Context(), taken, func(h *scaling.Host) error {
		h.Phase, s.on[taken] = scaling.Maintenance, true
		return nil
	}))
	s.inRun = map[string]bool{}
	for _, name := range hostNames {
		s.inRun[name] = s.host(name).Awake()
	}
}

// converges requires that all hosts reach a phase, while Karpenter scales the empty ones down.
func (s *site) converges(phase scaling.Phase) {
	for range 100 {
		s.round(time.Minute)
		done := len(s.podsOn("")) == 0
		for _, name := range hostNames {
			if len(s.pods) == 0 {
				s.consolidate(name)
			}
			done = done && s.host(name).Phase == phase && s.host(name).Failure == "" && s.on[name] == (phase == scaling.Running)
		}
		if done {
			return
		}
	}
	s.t.Fatalf("the hosts do not reach %s: %s", phase, strings.Fields(fmt.Sprint(s.record)))
}

func playSequence(t *testing.T, random *rand.Rand) {
	s := &site{t: t, on: map[string]bool{}, broken: map[string]bool{}, excluded: map[string]time.Time{}}
	record := scaling.Record{Hosts: map[string]scaling.Host{}}
	for _, name := range hostNames {
		h := upToDate(scaling.Standby)
		h.Installed.Expires, h.Node.ProviderID = time.Now().AddDate(1, 0, 0), ownProviderID+name
		record.Hosts[name] = h
	}
	data, err := record.Encode()
	must(t, err)
	s.memory = memory{record: data, nodes: map[string]*corev1.Node{}, claims: map[string]*karpv1.NodeClaim{}, pools: map[string]*karpv1.NodePool{}}
	s.restart()
	for range 20 {
		for range 1 + random.IntN(5) {
			s.round(8 * time.Second)
		}
		name := hostNames[random.IntN(len(hostNames))]
		events := s.events(name)
		event := slices.Sorted(maps.Keys(events))[random.IntN(len(events))]
		t.Log(event, name, s.host(name).Phase)
		events[event]()
	}
	s.inRun, s.broken, s.allowed, s.pods = nil, nil, 1, []*corev1.Pod{{}, {}, {}}
	for _, n := range s.nodes {
		n.Spec.Unschedulable = false
		untaint(n, "suspect")
	}
	s.converges(scaling.Running)
	s.pods = nil
	s.converges(scaling.Standby)
}

func TestScalingSequences(t *testing.T) {
	klog.SetSlogLogger(slog.New(slog.DiscardHandler))
	for seed := uint64(0); seed < 1000 && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playSequence(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}
