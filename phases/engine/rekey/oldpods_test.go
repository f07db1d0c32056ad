package rekey

import (
	"context"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/clients/kube"
)

func TestWaitForOldPodsReadsOnlyTheirNamespaces(t *testing.T) {
	var live []string
	for i := range 25 {
		live = append(live, fmt.Sprintf("team-%02d", i))
	}
	var reads []int
	old := oldPods{list: func(_ context.Context, visit func(kube.Workload, *corev1.Pod), namespaces ...string) error {
		reads = append(reads, len(namespaces))
		for _, namespace := range live {
			if len(namespaces) == 0 || slices.Contains(namespaces, namespace) {
				visit(kube.Workload{Kind: "Deployment", Namespace: namespace, Name: "web"}, &corev1.Pod{})
			}
		}
		return nil
	}}
	var left []int
	for range 5 {
		if _, err := old.refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, pods := old.remaining()
		left, live = append(left, pods), []string{"returned"} // A node comes back with an old pod.
	}
	if want := []int{25, 15, 5, 1, 1}; !slices.Equal(left, want) {
		t.Errorf("remaining pods %v, want %v", left, want)
	}
	if want := []int{0, 10, 10, 5, 0, 1}; !slices.Equal(reads, want) {
		t.Errorf("namespaces of each read %v, want %v (0 is the whole cluster)", reads, want)
	}
}
