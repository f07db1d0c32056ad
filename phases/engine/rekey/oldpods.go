package rekey

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/clients/kube"
)

// namespacesPerPoll limits the cost of one poll. The wait needs all namespaces, so it can read them in any order.
const namespacesPerPoll = 10

// oldPods follows the pods that started without the new CA. It reads the whole cluster only at the start and to confirm the end.
type oldPods struct {
	list   func(ctx context.Context, visit func(kube.Workload, *corev1.Pod), namespaces ...string) error
	counts map[kube.Workload]int
}

// refresh reads the first namespaces that had old pods. It returns an old pod of each DaemonSet that it has read.
func (o *oldPods) refresh(ctx context.Context) (map[kube.Workload]string, error) {
	workloads, _ := o.remaining()
	var namespaces []string
	for _, w := range workloads {
		if len(namespaces) < namespacesPerPoll && !slices.Contains(namespaces, w.Namespace) {
			namespaces = append(namespaces, w.Namespace)
		}
	}
	counts, daemons := map[kube.Workload]int{}, map[kube.Workload]string{}
	maps.Copy(counts, o.counts)
	maps.DeleteFunc(counts, func(w kube.Workload, _ int) bool { return slices.Contains(namespaces, w.Namespace) })
	err := o.list(ctx, func(w kube.Workload, p *corev1.Pod) {
		if counts[w]++; kube.DaemonPod(p) {
			daemons[w] = p.Name
		}
	}, namespaces...)
	if err != nil {
		return nil, err
	}
	if o.counts = counts; len(counts) == 0 && len(namespaces) > 0 {
		return o.refresh(ctx)
	}
	return daemons, nil
}

// remaining returns the workloads with old pods, sorted by namespace, and the number of those pods.
func (o *oldPods) remaining() (workloads []kube.Workload, pods int) {
	for _, n := range o.counts {
		pods += n
	}
	return slices.SortedFunc(maps.Keys(o.counts), func(a, b kube.Workload) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	}), pods
}
