package rekey

import (
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/clients/kube"
)

func TestDaemonSetRestartContinuesWhileANodeIsDown(t *testing.T) {
	roller := daemonRoller{}
	for _, step := range []struct {
		pods   string // NODE:READY
		evicts bool
	}{
		{"a:True b:True off:False", true},
		{"a:False a:False b:True", false}, // The evicted pod and its replacement overlap.
		{"b:True", false},
		{"a:True b:True", true},
	} {
		api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "off"},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}}})
		for i, pod := range strings.Fields(step.pods) {
			node, ready, _ := strings.Cut(pod, ":")
			err := api.Tracker().Add(&corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: strconv.Itoa(i), OwnerReferences: []metav1.OwnerReference{{Kind: "DaemonSet", Name: "agent", Controller: new(true)}}},
				Spec:       corev1.PodSpec{NodeName: node},
				Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionStatus(ready)}}},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		_ = roller.advance(t.Context(), api, map[kube.Workload]string{{Kind: "DaemonSet", Namespace: "ns", Name: "agent"}: "0"}, nil) // The fake cannot evict.
		if last := api.Actions()[len(api.Actions())-1]; (last.GetSubresource() == "eviction") != step.evicts {
			t.Errorf("%s: last request %v", step.pods, last)
		}
	}
}
