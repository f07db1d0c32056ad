package kube

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
)

// ModelledNode returns the Ready node that results from a resource.
func ModelledNode(want resource.Node) corev1.Node {
	return *NodeAfter(&corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: want.Host, Labels: map[string]string{corev1.LabelHostname: want.Host}, Annotations: NodeAnnotations(want)},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}, want)
}

// ModelledFacts is Client.Facts for an API that has only the applied resources and these nodes.
func ModelledFacts(applied map[resource.Key]resource.Resource, nodes []corev1.Node, want []resource.Resource) resource.Facts {
	facts := modelledObsolete(applied, want)
	for _, n := range nodes {
		facts[resource.NoNode{Name: n.Name}.Key()] = staying(n)
		facts[resource.Scheduling{Host: n.Name}.Key()] = *schedulingFact(n)
	}
	for _, w := range want {
		switch w := w.(type) {
		case resource.Node:
			if i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Name == w.Host }); i >= 0 {
				facts[w.Key()] = *nodeFact(nodes[i], w)
			}
		case resource.Manifest:
			if was, exists := applied[w.Key()].(resource.Manifest); exists {
				facts[w.Key()] = modelledFact(was, w)
			}
		}
	}
	return facts
}

func modelledFact(was, want resource.Manifest) resource.Fact {
	if want.Once || was.Digest() == want.Digest() {
		return resource.Fact{Exists: true, Digest: want.Digest()}
	}
	return resource.Fact{Exists: true, Detail: differences(was.Object, want.Object, was.Private || hidesLive(want, was.Object)),
		PodChanges: podChanges(was.Object, want.Object), Grant: resource.GrantOf(was.Object)}
}

// modelledObsolete assumes that no object holds data, so that a preview shows every deletion that is possible.
func modelledObsolete(applied map[resource.Key]resource.Resource, want []resource.Resource) resource.Facts {
	facts, stays := resource.Facts{}, map[string]bool{}
	for _, w := range want {
		stays[w.Key().Name] = true
		release, _ := w.(resource.Release)
		if release.Unrendered {
			return facts
		}
		for _, name := range release.Retained {
			stays[name] = true
		}
	}
	for key := range applied {
		if (key.Kind == resource.KindManifest || key.Kind == resource.KindRelease) && !stays[key.Name] {
			facts[resource.NoObject{Name: key.Name}.Key()] = resource.Present("")
		}
	}
	return facts
}
