package drain

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/kube"
)

// longestHold limits how long other pods stay on the node for the sake of an operator's pod.
const longestHold = time.Minute

func hasOperator(p *corev1.Pod) bool { return kube.CustomResource(metav1.GetControllerOfNoCopy(p)) }

// evictEach evicts either the pods of operators or the other pods, and records in why what keeps each of them.
func (d *drainer) evictEach(ctx context.Context, pods []corev1.Pod, why []reason, ofOperators bool) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallel)
	for i, p := range pods {
		if hasOperator(&p) == ofOperators {
			g.Go(func() (err error) {
				why[i], err = evict(ctx, d.api, p, d.MaxGrace)
				return err
			})
		}
	}
	return g.Wait()
}

// holdBack reports whether the other pods must stay, because a budget protects an operator's pod. The operator may be
// switching that pod's role, and may run on the same node. Its eviction would leave the application without a primary.
func (d *drainer) holdBack(pods []corev1.Pod, why []reason) bool {
	if !time.Now().Before(d.holdEnds) {
		return false
	}
	for i, protected := range pods {
		if why[i].text == "" || why[i].obstacle != Protected {
			continue
		}
		for j := range pods {
			if !hasOperator(&pods[j]) {
				why[j] = reason{"stays until " + protected.Namespace + "/" + protected.Name + " can be evicted", Protected}
			}
		}
		return true
	}
	return false
}
