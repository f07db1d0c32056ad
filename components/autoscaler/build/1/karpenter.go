package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/controllers"
	"sigs.k8s.io/karpenter/pkg/controllers/nodeoverlay"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/operator/options"
	"sigs.k8s.io/karpenter/pkg/state/prediction"

	"clusterctl/components/autoscaler/build/1/power"
	"clusterctl/components/autoscaler/build/1/scaling"
)

// serve runs Karpenter's controllers. It does not use Karpenter's operator package, which serves metrics without
// authentication on all addresses of the host.
func serve(ctx context.Context, config scaling.Config, machines power.Switch, kubeconfig string) error {
	log.SetLogger(klog.Background())
	settings, flags := &options.Options{}, &options.FlagSet{FlagSet: flag.NewFlagSet("karpenter", flag.ContinueOnError)}
	settings.AddFlags(flags)
	if err := settings.Parse(flags, "--disable-cluster-state-observability", "--batch-max-duration=5s"); err != nil {
		return err
	}
	ctx = settings.ToContext(ctx)
	rest, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	rest.QPS, rest.Burst = 50, 100
	addHostClass(scheme.Scheme)
	live, err := client.New(rest, client.Options{})
	if err != nil {
		return err
	}
	if err := installDefinitions(ctx, live); err != nil {
		return fmt.Errorf("cannot install the CustomResourceDefinitions: %w", err)
	}
	mgr, err := manager.New(rest, manager.Options{
		LeaderElection: true, LeaderElectionID: scaling.Name, LeaderElectionNamespace: metav1.NamespaceSystem, LeaderElectionReleaseOnCancel: true,
		LeaseDuration: new(40 * time.Second), RenewDeadline: new(30 * time.Second), // The leader outlasts a restart of the only API server.
		Metrics: server.Options{BindAddress: "0"}, GracefulShutdownTimeout: new(2 * time.Second),
		Cache:       cache.Options{DefaultTransform: cache.TransformStripManagedFields()},
		BaseContext: func() context.Context { return context.WithoutCancel(ctx) },
	})
	if err != nil {
		return err
	}
	if err := addIndexes(ctx, mgr.GetFieldIndexer()); err != nil {
		return err
	}
	hosts := &fleet{config: config, power: power.Limit(machines), cached: mgr.GetClient(), live: live, locked: func() bool { return lockHeld("/run/clusterctl.lock") }}
	cloud, now := provider{hosts}, clock.RealClock{}
	recorder := events.NewRecorder(mgr.GetEventRecorderFor("karpenter")) //nolint:staticcheck // Karpenter takes this kind of recorder.
	for _, c := range controllers.NewControllers(ctx, mgr, now, hosts.cached, recorder, cloud, cloud, state.NewCluster(now, hosts.cached, cloud),
		nodeoverlay.NewInstanceTypeStore(), prediction.NewStore(hosts.cached)) {
		if err := c.Register(ctx, mgr); err != nil {
			return err
		}
	}
	if err := mgr.Add(manager.RunnableFunc(hosts.supervise)); err != nil {
		return err
	}
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}
	if err := mgr.Start(ctx); ctx.Err() == nil {
		return err
	}
	return nil
}

// addIndexes adds the fields by which Karpenter lists objects.
func addIndexes(ctx context.Context, to client.FieldIndexer) error {
	err := errors.Join(
		index(ctx, to, &corev1.Pod{}, podsByNode, func(p *corev1.Pod) string { return p.Spec.NodeName }),
		index(ctx, to, &corev1.Node{}, "spec.providerID", func(n *corev1.Node) string { return n.Spec.ProviderID }),
		index(ctx, to, &storagev1.VolumeAttachment{}, "spec.nodeName", func(a *storagev1.VolumeAttachment) string { return a.Spec.NodeName }),
		index(ctx, to, &karpv1.NodeClaim{}, "status.providerID", func(c *karpv1.NodeClaim) string { return c.Status.ProviderID }),
	)
	for i, field := range []string{"group", "kind", "name"} {
		part := func(r *karpv1.NodeClassReference) string { return []string{r.Group, r.Kind, r.Name}[i] }
		err = errors.Join(err,
			index(ctx, to, &karpv1.NodeClaim{}, "spec.nodeClassRef."+field, func(c *karpv1.NodeClaim) string { return part(c.Spec.NodeClassRef) }),
			index(ctx, to, &karpv1.NodePool{}, "spec.template.spec.nodeClassRef."+field, func(p *karpv1.NodePool) string { return part(p.Spec.Template.Spec.NodeClassRef) }))
	}
	return err
}

func index[T client.Object](ctx context.Context, to client.FieldIndexer, kind T, field string, value func(T) string) error {
	return to.IndexField(ctx, kind, field, func(o client.Object) []string { return []string{value(o.(T))} })
}
