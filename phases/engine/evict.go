package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/disruption"
	"clusterctl/phases/drain"
	"clusterctl/phases/kube"
	"clusterctl/provision/event"
)

// uncordonTimeout applies after a drain, even if the run was canceled.
const uncordonTimeout = 30 * time.Second

// ReplacePods has controllers recreate the given pods, which are listed by node. Each node is cordoned while its pods are
// evicted, because a cordon is what makes a database operator move its primary.
func (e *Env) ReplacePods(ctx context.Context, phase string, pods map[string][]types.UID, to event.Sink) error {
	for _, node := range slices.Sorted(maps.Keys(pods)) {
		if err := e.Guard.Begin(ctx, phase, disruption.Node{Name: node, Drained: true}); err != nil {
			return err
		}
		options := e.Evacuation(phase)
		options.Only = func(p *corev1.Pod) bool { return slices.Contains(pods[node], p.UID) }
		err := drain.Node(ctx, e.Kube, node, options, to)
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), uncordonTimeout)
		err = errors.Join(err, kube.Uncordon(cleanup, e.Kube, node))
		cancel()
		if err != nil {
			e.Guard.Abort(node)
			return err
		}
		if err := e.Guard.End(ctx, phase, node, false); err != nil {
			return err
		}
	}
	return nil
}
