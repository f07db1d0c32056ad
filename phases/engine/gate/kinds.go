package gate

import (
	"context"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
)

// AddonEntry adds to gates what the add-on with this index needs: the workloads of those that it follows, and its kinds.
func AddonEntry(e *engine.Env, index int, gates []health.Condition) []health.Condition {
	addons := e.Addons()
	var more []health.Condition
	for _, a := range addons[:index] {
		if !a.Own || !slices.Contains(addons[index].After, a.Title) {
			continue
		}
		for _, c := range Workloads(e, a.Title, a.Objects) {
			if !slices.ContainsFunc(gates, func(had health.Condition) bool { return had.Name == c.Name }) {
				more = append(more, c)
			}
		}
	}
	return slices.Concat(gates, more, kindsServed(e, index))
}

// kindsServed holds when the API serves the kinds that the add-on with this index takes from others. Operators create
// their CRDs after they start.
func kindsServed(e *engine.Env, index int) []health.Condition {
	addons := e.Addons()
	if a := addons[index]; len(a.After) == 0 {
		changed := slices.ContainsFunc(addons[:index], func(earlier addon.Addon) bool { return earlier.Own && e.Changed(earlier.Objects) })
		mayRunOperator := !a.Overtaken && len(Workloads(e, a.Title, a.Objects)) > 0 && !slices.ContainsFunc(a.Objects, isRelease)
		if !changed || mayRunOperator { // No kind is about to appear, or this add-on's own manifests may create it.
			return nil
		}
	}
	var out []health.Condition
	for _, o := range foreignKinds(addons[index].Objects) {
		if e.Kube.Serves(o) != nil {
			out = append(out, health.Condition{Name: "kind " + o.GetKind() + " for add-on " + addons[index].Title, Timeout: addonTimeout, Every: time.Second,
				Check: func(context.Context) error { return e.Kube.Serves(o) }})
		}
	}
	return out
}

// foreignKinds returns one object of each custom kind that objects use and cannot provide themselves.
func foreignKinds(objects []resource.Resource) []*unstructured.Unstructured {
	var used []*unstructured.Unstructured
	own, seen := map[string]bool{}, map[schema.GroupVersionKind]bool{}
	for _, r := range objects {
		if hook, ok := r.(resource.Hook); ok {
			if r = hook.Object; strings.HasPrefix(hook.Event, "pre-") && slices.Contains([]string{"Job", "Pod"}, hook.Object.Object.GetKind()) {
				return nil // The hook may install CRDs.
			}
		}
		m, ok := r.(resource.Manifest)
		if !ok {
			continue
		}
		switch kind := m.Object.GroupVersionKind(); {
		case kind.Kind == "CustomResourceDefinition" || kind.Kind == "APIService":
			_, group, _ := strings.Cut(m.Object.GetName(), ".")
			own[group] = true
		case !kube.IsBuiltIn(m.Object) && !seen[kind]:
			seen[kind], used = true, append(used, m.Object)
		}
	}
	return slices.DeleteFunc(used, func(o *unstructured.Unstructured) bool { return own[o.GroupVersionKind().Group] })
}

func isRelease(r resource.Resource) bool { return r.Key().Kind == resource.KindRelease }
