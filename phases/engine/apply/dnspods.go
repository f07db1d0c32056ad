package apply

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
)

// replaceDNSPods starts a rolling restart, and waits until the stale pods are gone.
func replaceDNSPods(ctx context.Context, api *kube.Client, want resource.DNSPods, phase string, to event.Sink) error {
	_, err := api.RestartPods(ctx, kube.Workload{Kind: "Deployment", Namespace: want.Namespace, Name: want.Deployment}, time.Now())
	if err != nil {
		return err
	}
	return health.Wait(ctx, []health.Condition{{Name: "DNS pods replaced", Timeout: goneTimeout, Every: 500 * time.Millisecond, Check: func(ctx context.Context) error {
		for _, name := range want.Stale {
			switch _, err := api.CoreV1().Pods(want.Namespace).Get(ctx, name, metav1.GetOptions{}); {
			case err == nil:
				return fmt.Errorf("pod %s still exists", name)
			case !apierrors.IsNotFound(err):
				return err
			}
		}
		return nil
	}}}, phase, to)
}
