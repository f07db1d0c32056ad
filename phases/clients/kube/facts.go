package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

// Facts asks the API for the facts of manifests and nodes in want, and which nodes are ours. An object that
// cannot be looked at is unknown, and says nothing about the others.
func (c *Client) Facts(ctx context.Context, want []resource.Resource) (resource.Facts, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var obsolete resource.Facts
	var inventory errgroup.Group
	inventory.Go(func() (err error) {
		obsolete, err = c.obsolete(ctx, want)
		return err
	})
	facts, err := c.WantedFacts(ctx, want)
	if err != nil {
		cancel()
	}
	if err := cmp.Or(err, inventory.Wait()); err != nil {
		return nil, err
	}
	maps.Copy(obsolete, facts)
	return obsolete, nil
}

// WantedFacts is Facts without the objects that clusterctl has created and that want lacks.
func (c *Client) WantedFacts(ctx context.Context, want []resource.Resource) (resource.Facts, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found, facts := make([]*resource.Fact, len(want)), resource.Facts{}
	var inventory errgroup.Group
	inventory.Go(func() error { return c.manifestFacts(ctx, want, found) })
	nodes, err := c.nodes(ctx)
	if err != nil {
		cancel()
	}
	if err := cmp.Or(err, inventory.Wait()); err != nil {
		return nil, err
	}
	for i, w := range want {
		switch r := w.(type) {
		case resource.Node:
			if n, ok := nodes[r.Host]; ok {
				found[i] = nodeFact(n, r)
			}
		case resource.Scheduling:
			if n, ok := nodes[r.Host]; ok {
				found[i] = schedulingFact(n)
			}
		case resource.NoPods:
			// A node object is deleted by us when its host is empty. Without its kubelet no pod ends: they go with the host.
			if n, ok := nodes[r.Node]; !ok || n.DeletionTimestamp != nil && CordonedByUs(&n) || Silent(n) {
				found[i] = new(resource.Gone())
			}
		case resource.NoNode:
			n, ok := nodes[r.Name]
			found[i] = new(staying(n))
			if !ok {
				found[i] = new(resource.Gone())
			}
		}
	}
	if err := c.adoptionFacts(ctx, want, facts); err != nil {
		return nil, err
	}
	for name, n := range nodes {
		if _, ours := n.Annotations[ownedAnnotation]; ours {
			facts[resource.NoNode{Name: name}.Key()] = staying(n)
		}
	}
	for i, f := range found {
		if f != nil {
			facts[want[i].Key()] = *f
		}
	}
	return facts, nil
}

// Silent reports whether Kubernetes has not heard of a node's kubelet for a while (Kubernetes, "Node Status").
func Silent(n corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
	})
}

func (c *Client) nodes(ctx context.Context) (map[string]corev1.Node, error) {
	out := map[string]corev1.Node{}
	err := Each(ctx, c.CoreV1().Nodes().List, metav1.ListOptions{}, func(n *corev1.Node) { out[n.Name] = *n })
	return out, err
}

// liveFact compares an existing object with its manifest, and records who owns it.
func (c *Client) liveFact(ctx context.Context, m resource.Manifest, live *unstructured.Unstructured, defined map[string]bool) *resource.Fact {
	fact := c.compare(ctx, m, live, defined)
	note := replicasNote(m, live)
	if Held(live) {
		note = remedy.Problemf(`%s is held by an unfinished change of the pod network; its pods are not updated until "up" finishes with a spec that names this CNI`, m.Title())
	}
	if why := yields(m, live); !why.IsZero() && fact.Digest != m.Digest() {
		fact = &resource.Fact{Exists: true, Digest: m.Digest()}
		note = remedy.Problemf("%s differs from the copy in a chart's crds/ directory and will be left unchanged, because %s", m.Title(), why.Cause).With(why.Steps)
	}
	if fact.Note = note.Cause; len(note.Steps) > 0 && !fact.Rejected {
		fact.Advice = &note.Steps
	}
	fact.Foreign = !made(live)
	if fact.Digest != m.Digest() {
		fact.Grant = resource.GrantOf(live)
		fact.TakenOver = fact.Foreign && slices.ContainsFunc(live.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool { return f.Manager == FieldManager })
	}
	return fact
}

// compare reports whether applying an object again would change it. It would not if the fields that clusterctl owns have
// the wanted values. Otherwise, a dry run decides, because the server normalizes values and sets defaults.
func (c *Client) compare(ctx context.Context, m resource.Manifest, live *unstructured.Unstructured, defined map[string]bool) *resource.Fact {
	if m.Once {
		return &resource.Fact{Exists: true, Digest: m.Digest()}
	}
	if ownJob(live) && hasFailed(live) {
		return &resource.Fact{Exists: true, Detail: "the Job failed and will be recreated"}
	}
	wanted := marked(m.Object, live)
	setApplied(wanted, live.GetAnnotations()[appliedAnnotation]) // The annotation alone is not a difference.
	fact := ownedFact(live, wanted, managerOf(m, live), m.Digest())
	if fact.Digest == m.Digest() {
		return fact
	}
	again, err := c.apply(ctx, wanted, managerOf(m, live), []string{metav1.DryRunAll})
	if _, refused := errors.AsType[*apierrors.StatusError](err); refused {
		if isRejection(err) {
			fact = c.rejectedUpdate(ctx, m, live, err, defined)
		}
		adopted := m.Helm && live.GetKind() == "Job" && ReleaseOf(live) == ReleaseOf(m.Object) // labeled before the upgrade
		if (ownJob(live) || adopted) && apierrors.IsInvalid(err) && (!fact.Rejected || fact.Cause == resource.Immutable) {
			return &resource.Fact{Exists: true, Detail: "the Job changed and will be recreated"}
		}
		return fact
	}
	if err != nil {
		return new(resource.Unknown(err.Error()))
	}
	keepDefaults(m, live, again)
	if reflect.DeepEqual(essence(live), essence(again)) {
		return &resource.Fact{Exists: true, Digest: m.Digest()}
	}
	return &resource.Fact{Exists: true, Detail: differences(live, again, hidesLive(m, live)), Hint: podSettingsHint(m, live, again), PodChanges: podChanges(live, again),
		Overwritten: overwritten(live, again)}
}

// essence is an object without what the server changes by itself.
func essence(o *unstructured.Unstructured) map[string]any {
	o = o.DeepCopy()
	o.SetManagedFields(nil)
	o.SetResourceVersion("")
	o.SetGeneration(0)
	delete(o.Object, "status")
	return o.Object
}

// ownedAnnotation lists on a node what we set there, so that what the spec no longer names is
// taken away, and what others set is not.
const ownedAnnotation = "clusterctl/owned"

// owned is the annotation's value.
type owned struct {
	Labels []string `json:"labels,omitempty"`
	Taints []string `json:"taints,omitempty"` // key:effect
}

func ownedOf(want resource.Node) owned {
	o := owned{Labels: slices.Sorted(maps.Keys(want.Labels))}
	for _, t := range want.Taints {
		o.Taints = append(o.Taints, taintName(t))
	}
	slices.Sort(o.Taints)
	return o
}

func taintName(t corev1.Taint) string { return t.Key + ":" + string(t.Effect) }

// recorded reads what a node's annotation says; a broken one is as good as none.
func recorded(n corev1.Node) owned {
	var o owned
	_ = json.Unmarshal([]byte(n.Annotations[ownedAnnotation]), &o)
	o.Taints = append(o.Taints, scaling.UnregisteredTaint+":NoExecute") // The kubelet of an autoscaled host sets it for clusterctl.
	return o
}

// schedulingFact: a cordon of ours ends before another node's pods need a place.
func schedulingFact(n corev1.Node) *resource.Fact {
	ours := CordonedByUs(&n)
	ready := slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
	return &resource.Fact{
		Exists: true, Active: ready && (ours || !n.Spec.Unschedulable),
		Digest: resource.Scheduling{Drained: ours}.Digest(), Detail: "cordoned by clusterctl",
	}
}

func nodeFact(n corev1.Node, want resource.Node) *resource.Fact {
	if id := n.Spec.ProviderID; id != "" && want.ProviderID != "" && id != want.ProviderID {
		return &resource.Fact{Exists: true, OtherMachine: true, Detail: "they must be reapplied because the node's machine was replaced"}
	}
	return &resource.Fact{Exists: true, HasProviderID: n.Spec.ProviderID != "", Digest: ManagedPart(n, want).Digest(), Detail: "labels or taints differ"}
}

// ManagedPart returns the labels and taints of a live Node that clusterctl manages or is about to manage.
func ManagedPart(n corev1.Node, want resource.Node) resource.Node {
	have := resource.Node{Host: n.Name, Labels: map[string]string{}, Initial: map[string]string{}}
	mine := recorded(n)
	for k, v := range n.Labels {
		if _, ok := want.Labels[k]; ok || slices.Contains(mine.Labels, k) {
			have.Labels[k] = v
		}
	}
	for _, t := range n.Spec.Taints {
		wanted := slices.ContainsFunc(want.Taints, func(w corev1.Taint) bool { return w.MatchTaint(&t) })
		if wanted || slices.Contains(mine.Taints, taintName(t)) {
			t.TimeAdded = nil
			have.Taints = append(have.Taints, t)
		}
	}
	for k, v := range want.Initial {
		if _, ok := n.Labels[k]; ok {
			have.Initial[k] = v
		}
	}
	if n.Spec.ProviderID != "" {
		have.ProviderID = want.ProviderID
	}
	return have
}

// SetNode sets a node's labels, taints and provider id, takes those away that we set once and the spec no
// longer names, and leaves those that others set.
func (c *Client) SetNode(ctx context.Context, want resource.Node) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		n, err := c.CoreV1().Nodes().Get(ctx, want.Host, metav1.GetOptions{})
		if err != nil {
			return err
		}
		merge(n, want)
		metav1.SetMetaDataAnnotation(&n.ObjectMeta, ownedAnnotation, NodeAnnotations(want)[ownedAnnotation])
		_, err = c.CoreV1().Nodes().Update(ctx, n, metav1.UpdateOptions{FieldManager: FieldManager})
		return err
	})
}

// staying is the fact of a node object that is there and must not be: its id, and what holds it.
func staying(n corev1.Node) resource.Fact {
	fact := resource.Fact{Exists: true, Digest: string(n.UID)}
	if heldBy(&n) != nil {
		fact.Terminating, fact.Detail = true, "already terminating"
		if len(n.Finalizers) > 0 {
			fact.Detail += "; waiting for finalizers: " + strings.Join(n.Finalizers, ", ")
		}
	} else if markedRemoved(&n) {
		fact.Terminating, fact.Detail = true, "its host was already removed"
	}
	return fact
}

// HeldError says that an object is being deleted and stays until its finalizers are taken off it.
type HeldError struct{ Finalizers []string }

func (e *HeldError) Error() string {
	if len(e.Finalizers) == 0 {
		return "it is being deleted"
	}
	return "its deletion is blocked by finalizers: " + strings.Join(e.Finalizers, ", ")
}

func heldBy(n *corev1.Node) error {
	if n.DeletionTimestamp == nil {
		return nil
	}
	return &HeldError{n.Finalizers}
}

// RemoveNode deletes the node object with this id, and returns nil when it is gone. Its pods go with it
// (Kubernetes, "Garbage collection of Pods"). One that others hold is a *HeldError: ask again.
func (c *Client) RemoveNode(ctx context.Context, name string, id types.UID) error {
	if err := Deleted(c.CoreV1().Nodes().Delete(ctx, name, Only(id))); err != nil {
		return err
	}
	n, err := c.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil || id != "" && n.UID != id {
		return Deleted(err)
	}
	return heldBy(n)
}

func merge(n *corev1.Node, want resource.Node) {
	mine := recorded(*n)
	maps.DeleteFunc(n.Labels, func(k, _ string) bool { return slices.Contains(mine.Labels, k) })
	if n.Labels == nil {
		n.Labels = map[string]string{}
	}
	maps.Copy(n.Labels, want.Labels)
	for k, v := range want.Initial {
		if _, ok := n.Labels[k]; !ok {
			n.Labels[k] = v
		}
	}
	if n.Spec.ProviderID == "" {
		n.Spec.ProviderID = want.ProviderID
	}
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(have corev1.Taint) bool {
		return slices.Contains(mine.Taints, taintName(have)) || slices.ContainsFunc(want.Taints, func(t corev1.Taint) bool { return have.MatchTaint(&t) })
	})
	n.Spec.Taints = append(n.Spec.Taints, want.Taints...)
}
