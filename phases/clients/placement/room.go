package placement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	resourcehelper "k8s.io/component-helpers/resource"

	"clusterctl/phases/clients/kube"
)

// Nodes are the nodes of a cluster, as a run sees them.
type Nodes struct {
	Before []*corev1.Node
	After  []*corev1.Node // as the run leaves them, including the standby hosts
	Open   []*corev1.Node // those of After that accept pods; one without allocatable resources has yet to start, and takes any request
}

// Room is the nodes with their running pods.
type Room struct {
	nodes   Nodes
	volumes Volumes
	quotas  quotas
	pods    map[string][]*tenant // by node
	used    map[string]amounts   // by node
}

// amounts has resources in thousandths of their units.
type amounts map[corev1.ResourceName]int64

const onePod = 1000

// thousandths limits a quantity, so that a huge one does not overflow.
func thousandths(q resource.Quantity) int64 {
	const limit = 1 << 60
	return int64(min(max(math.Round(q.AsApproximateFloat64()*1000), -limit), limit))
}

func (a amounts) add(b amounts) {
	for name, n := range b {
		a[name] += n
	}
}

// tenant is a running pod, reduced to the fields that the forecast needs.
type tenant struct {
	*corev1.Pod
	requests amounts
	charge   amounts // against the quotas
}

// Read lists the running pods, and passes each to visit, which may be nil.
func Read(ctx context.Context, api kubernetes.Interface, nodes Nodes, visit func(*corev1.Pod)) (*Room, error) {
	limits, err := readQuotas(ctx, api)
	if err != nil {
		return nil, err
	}
	nodes.After = Lasting(nodes.After...)
	r := &Room{nodes: nodes, quotas: limits, pods: map[string][]*tenant{}, used: map[string]amounts{}}
	const running = "status.phase!=Succeeded,status.phase!=Failed,spec.nodeName!="
	hasClaims := false
	err = kube.EachPod(ctx, api, metav1.NamespaceAll, metav1.ListOptions{FieldSelector: running}, func(p *corev1.Pod) {
		if p.DeletionTimestamp != nil {
			return
		}
		if visit != nil {
			visit(p)
		}
		t, node := r.newTenant(p), p.Spec.NodeName
		if r.used[node] == nil {
			r.used[node] = amounts{}
		}
		r.used[node].add(t.requests)
		r.pods[node], hasClaims = append(r.pods[node], t), hasClaims || len(t.Spec.Volumes) > 0
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list pods: %w", err)
	}
	if hasClaims {
		r.volumes, err = ReadVolumes(ctx, api)
	}
	return r, err
}

func (r *Room) newTenant(p *corev1.Pod) *tenant {
	t := &tenant{requests: amounts{corev1.ResourcePods: onePod}, charge: r.quotas.charge(p), Pod: &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, UID: p.UID, Labels: p.Labels, OwnerReferences: p.OwnerReferences},
		Spec: corev1.PodSpec{NodeName: p.Spec.NodeName, NodeSelector: p.Spec.NodeSelector, Affinity: p.Spec.Affinity, Tolerations: p.Spec.Tolerations,
			RestartPolicy: p.Spec.RestartPolicy},
	}}
	for name, quantity := range resourcehelper.PodRequests(p, resourcehelper.PodResourcesOptions{}) {
		t.requests[name] = thousandths(quantity)
	}
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			t.Spec.Volumes = append(t.Spec.Volumes, v)
		}
	}
	return t
}

// Place moves the selected pods of nodes that are drained at the same time, largest first. It calls short for each pod that
// fits nowhere. The room itself does not change, because the nodes return.
func (r *Room) Place(drained []string, moves func(*corev1.Pod) bool, short func(*corev1.Pod, Shortage)) {
	p := r.without(drained...)
	var leaving []*tenant
	for _, node := range drained {
		leaving = append(leaving, slices.DeleteFunc(slices.Clone(r.pods[node]), func(t *tenant) bool { return !moves(t.Pod) })...)
	}
	slices.SortStableFunc(leaving, func(a, b *tenant) int {
		return cmp.Or(cmp.Compare(b.requests[corev1.ResourceMemory], a.requests[corev1.ResourceMemory]), cmp.Compare(b.requests[corev1.ResourceCPU], a.requests[corev1.ResourceCPU]))
	})
	for _, t := range leaving {
		if why := p.place(t); why != Placed {
			short(t.Pod, why)
		}
	}
}

// Beside judges whether a replacement can start on another node while a pod still runs.
func (r *Room) Beside(pod *corev1.Pod) Shortage {
	t, p := r.tenantOf(pod), r.without(pod.Spec.NodeName)
	if !r.quotas.admit(t, 1) {
		return OverQuota
	}
	p.occupied = r.nodes.Before
	return p.place(t)
}

// StartsAgain judges whether any node can run the successor of a pod after the run. It ignores what may pass without a
// change of the workload or the spec: the capacity, cordons, and nodes that are down.
func (r *Room) StartsAgain(pod *corev1.Pod) Shortage {
	t := r.tenantOf(pod)
	if !r.quotas.admit(t, 0) {
		return OverQuota
	}
	p := &trial{Room: r, occupied: r.nodes.After, replaced: t}
	near := p.affinities(t)
	return best(r.nodes.After, func(n *corev1.Node) Shortage { return p.matches(n, t, near) })
}

// tenantOf finds a running pod by its name and its node, so that a caller need not keep its other fields.
func (r *Room) tenantOf(pod *corev1.Pod) *tenant {
	for _, t := range r.pods[pod.Spec.NodeName] {
		if t.Name == pod.Name && t.Namespace == pod.Namespace {
			return t
		}
	}
	return r.newTenant(pod)
}

func (r *Room) without(drained ...string) *trial {
	targets := slices.DeleteFunc(slices.Clone(r.nodes.Open), func(n *corev1.Node) bool { return slices.Contains(drained, n.Name) })
	return &trial{Room: r, targets: targets, occupied: targets, added: map[string]amounts{}, arrived: map[string][]*tenant{}}
}

// trial is the room while some nodes are drained.
type trial struct {
	*Room
	targets []*corev1.Node
	// occupied are the nodes whose pods keep running, and so count for affinities.
	occupied []*corev1.Node
	replaced *tenant              // a pod that no longer counts; may be nil
	added    map[string]amounts   // by node
	arrived  map[string][]*tenant // by node
}

// place puts a pod on the first node that takes it.
func (p *trial) place(t *tenant) Shortage {
	near := p.affinities(t)
	return best(p.targets, func(n *corev1.Node) Shortage {
		if why := p.matches(n, t, near); why != Placed {
			return why
		}
		if !p.holds(n, t) {
			return NoCapacity
		}
		if p.added[n.Name] == nil {
			p.added[n.Name] = amounts{}
		}
		p.added[n.Name].add(t.requests)
		p.arrived[n.Name] = append(p.arrived[n.Name], t)
		return Placed
	})
}

func (p *trial) matches(n *corev1.Node, t *tenant, near func(*corev1.Node) bool) Shortage {
	why := p.volumes.on(n, t.Pod)
	if why == Placed && !near(n) {
		return NoNeighbors
	}
	return why
}

func (p *trial) holds(n *corev1.Node, t *tenant) bool {
	for name, want := range t.requests {
		if has := n.Status.Allocatable[name]; len(n.Status.Allocatable) > 0 && want > 0 && p.used[n.Name][name]+p.added[n.Name][name]+want > thousandths(has) {
			return false
		}
	}
	return true
}

// affinities returns a test of a pod's required affinity and anti-affinity to other pods.
func (p *trial) affinities(t *tenant) func(*corev1.Node) bool {
	var tests []func(*corev1.Node) bool
	if a := t.Spec.Affinity; a != nil && a.PodAffinity != nil {
		for _, term := range a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			if domains := p.domains(t, term); len(domains) > 0 { // Otherwise, the pods that it needs move with it.
				tests = append(tests, func(n *corev1.Node) bool { return domains[n.Labels[term.TopologyKey]] })
			}
		}
	}
	if a := t.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		for _, term := range a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			domains := p.domains(t, term)
			tests = append(tests, func(n *corev1.Node) bool { return !domains[n.Labels[term.TopologyKey]] })
		}
	}
	return func(n *corev1.Node) bool {
		return !slices.ContainsFunc(tests, func(passes func(*corev1.Node) bool) bool { return !passes(n) })
	}
}

// domains returns the topology domains that have a pod which a term selects. A namespace selector counts as all namespaces.
func (p *trial) domains(of *tenant, term corev1.PodAffinityTerm) map[string]bool {
	selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
	if err != nil {
		return nil
	}
	selects := func(t *tenant) bool {
		inScope := term.NamespaceSelector != nil || slices.Contains(term.Namespaces, t.Namespace) || len(term.Namespaces) == 0 && t.Namespace == of.Namespace
		return inScope && t != p.replaced && selector.Matches(labels.Set(t.Labels))
	}
	out := map[string]bool{}
	for _, n := range p.occupied {
		if domain := n.Labels[term.TopologyKey]; domain != "" && !out[domain] && (slices.ContainsFunc(p.pods[n.Name], selects) || slices.ContainsFunc(p.arrived[n.Name], selects)) {
			out[domain] = true
		}
	}
	return out
}
