package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/spec"
)

// Awaits reports whether a drain lets a pod finish before it evicts any pod.
func (o Options) Awaits(p *corev1.Pod) bool {
	return !kube.DaemonPod(p) && slices.ContainsFunc(o.WaitFor, func(w spec.PodWait) bool { return w.Selects(p.Namespace, p.Labels) })
}

// letFinish waits until the pods of Options.WaitFor have ended, or their time limits have passed.
func (d *drainer) letFinish(ctx context.Context) error {
	if len(d.WaitFor) == 0 {
		return nil
	}
	if n, err := d.api.CoreV1().Nodes().Get(ctx, d.node, metav1.GetOptions{}); err == nil && kube.NodeReady(n) != nil {
		return nil // The end of its pods would not be reported.
	}
	return fanout.Each(ctx, len(d.WaitFor), d.WaitFor, func(i int, w spec.PodWait) error {
		err := health.Wait(ctx, []health.Condition{{Name: "pods finished", Host: d.node, Timeout: w.Limit(), Every: 2 * time.Second,
			Check: func(ctx context.Context) error { return d.finished(ctx, w) },
		}}, d.Phase, d.to)
		late, ok := errors.AsType[*health.Error](err)
		if !ok {
			return err
		}
		d.to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: d.Phase, Host: d.node, Err: late.Err,
			Text: fmt.Sprintf("the drain continues, because spec.upgradePolicy.waitForPods[%d] has reached its timeout of %s", i, w.Limit())})
		return nil
	})
}

func (d *drainer) finished(ctx context.Context, w spec.PodWait) error {
	pods, err := d.remaining(ctx)
	var running []string
	for _, p := range pods {
		if !kube.DaemonPod(&p) && !kube.PodEnded(&p) && w.Selects(p.Namespace, p.Labels) {
			running = append(running, p.Namespace+"/"+p.Name)
		}
	}
	if len(running) > 0 {
		return fmt.Errorf("these pods are still running: %s", strings.Join(running, ", "))
	}
	return err
}
