//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
	"clusterctl/e2e/load"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

const podMovesSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-moves}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.218.0/24}}
  controlPlane: {replicas: 1, schedulable: true}
  addons: {metrics: none}
`

// TestPodsMoveAboutOnce drains 100 workers at the default parallelism. The control plane is real, and the kubelets are simulated.
func TestPodsMoveAboutOnce(t *testing.T) {
	const workers, singles, spread, replicas = 100, 200, 160, 5
	const pods = singles + spread*replicas
	_, api := upForSimulatedWorkers(t, podMovesSpec, "e2e-moves")
	hosts, started := simulateWorkers(t, api, workers)
	for i := range singles + spread {
		d := history.Deployment(fmt.Sprint("app-", i), "app", 1)
		if i >= singles {
			d.Spec.Replicas = new(int32(replicas))
		}
		requireNoError(t, createOnSimulatedWorkers(t.Context(), api, d))
	}
	harness.Eventually(t, 5*time.Minute, "all pods run", func(context.Context) error {
		if n := started.Load(); n < pods {
			return fmt.Errorf("%d of %d pods run", n, pods)
		}
		return nil
	})

	began := time.Now()
	drainInWindow(t, api, hosts, drain.Options{Timeout: 5 * time.Minute, Surge: &drain.Surge{Required: 5 * time.Minute, Scheduling: 5 * time.Second}})
	moves := float64(started.Load()-pods) / pods
	if t.Logf("%.3f moves for each of %d pods, in %s", moves, pods, time.Since(began).Round(time.Second)); moves < 1 || moves > 1.25 {
		t.Error("each pod should move at least once, and at most 1.25 times on average")
	}
}

func upForSimulatedWorkers(t *testing.T, text, name string) (*harness.Cluster, kubernetes.Interface) {
	c := harness.NewCluster(t, name, text)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(c.StateDir(), "admin.kubeconfig"))
	requireNoError(t, err)
	config.QPS = -1
	return c, kubernetes.NewForConfigOrDie(config)
}

// drainInWindow drains and uncordons workers with the scheduler and the defaults of a rollout.
func drainInWindow(t *testing.T, api kubernetes.Interface, hosts []inventory.Host, options drain.Options) {
	ctx := t.Context()
	limits, err := plan.NewLimits(hosts, intstr.FromString("10%"), nil)
	requireNoError(t, err)
	guard := &disruption.Guard{API: func() *kube.Client { return &kube.Client{Interface: api} }, Spec: &spec.Cluster{}, Events: event.Discard}
	requireNoError(t, disruption.Window{Room: limits.Room, Canaries: true}.Roll(ctx, hosts, func(h inventory.Host) error {
		if err := guard.Begin(ctx, "", disruption.Node{Name: h.Name, Drained: true}); err != nil {
			return err
		}
		return errors.Join(drain.Node(ctx, api, h.Name, options, event.Discard), kube.Uncordon(ctx, api, h.Name), guard.End(ctx, "", h.Name, false))
	}))
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func createOnSimulatedWorkers(ctx context.Context, api kubernetes.Interface, d *appsv1.Deployment) error {
	d.Spec.Template.Spec.NodeSelector = map[string]string{"simulated": "true"}
	d.Spec.Template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"cpu": resource.MustParse("200m"), "memory": resource.MustParse("800Mi")}
	_, err := api.AppsV1().Deployments(metav1.NamespaceDefault).Create(ctx, d, metav1.CreateOptions{})
	return err
}

// usesGracePeriod is the annotation of a pod that stops only at the end of its grace period.
const usesGracePeriod = "uses-grace-period"

// simulateWorkers registers Nodes whose pods are ready as soon as they are scheduled, and counts the pods that have started.
func simulateWorkers(t *testing.T, api kubernetes.Interface, n int) (hosts []inventory.Host, started *atomic.Int64) {
	ctx, leases := t.Context(), api.CoordinationV1().Leases(corev1.NamespaceNodeLease)
	capacity := corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("16Gi"), "pods": resource.MustParse("110")}
	for i := range n {
		name := fmt.Sprintf("w-%03d", i)
		_, err := api.CoreV1().Nodes().Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"simulated": "true", corev1.LabelHostname: name}},
			Status: corev1.NodeStatus{Capacity: capacity, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now()}}},
		}, metav1.CreateOptions{})
		requireNoError(t, err)
		_, err = leases.Create(ctx, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{})
		requireNoError(t, err)
		hosts = append(hosts, inventory.Host{Name: name, Role: inventory.Worker, Pool: "default"})
	}
	t.Cleanup(load.Every(ctx, 10*time.Second, func(ctx context.Context) {
		renewal := fmt.Appendf(nil, `{"spec":{"renewTime":%q}}`, time.Now().UTC().Format(metav1.RFC3339Micro))
		for _, h := range hosts {
			_, _ = leases.Patch(ctx, h.Name, types.MergePatchType, renewal, metav1.PatchOptions{}) // The next renewal is early enough.
		}
	}))

	started, pods, seen := new(atomic.Int64), api.CoreV1().Pods(metav1.NamespaceDefault), map[types.UID]bool{}
	run := func(o any) { // The informer repeats a failed request at its next resync.
		switch p := o.(*corev1.Pod); {
		case p.DeletionTimestamp != nil:
			var stopping time.Duration
			if p.Annotations[usesGracePeriod] != "" {
				stopping = time.Until(p.DeletionTimestamp.Time)
			}
			time.AfterFunc(stopping, func() { _ = pods.Delete(ctx, p.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}) })
		case p.Spec.NodeName != "" && !seen[p.UID]:
			_, err := pods.Patch(ctx, p.Name, types.StrategicMergePatchType, []byte(`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`), metav1.PatchOptions{}, "status")
			if seen[p.UID] = err == nil; err == nil {
				started.Add(1)
			}
		}
	}
	factory := informers.NewSharedInformerFactoryWithOptions(api, 30*time.Second, informers.WithNamespace(metav1.NamespaceDefault))
	_, err := factory.Core().V1().Pods().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: run, UpdateFunc: func(_, o any) { run(o) }})
	requireNoError(t, err)
	factory.Start(ctx.Done())
	return hosts, started
}
