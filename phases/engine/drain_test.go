package engine

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

func TestDrainNamesItsObstacle(t *testing.T) {
	deleted := func(p *corev1.Pod, phase corev1.PodPhase, grace int64) {
		p.DeletionTimestamp, p.DeletionGracePeriodSeconds, p.Status.Phase = new(metav1.NewTime(time.Now())), &grace, phase
		p.Finalizers = []string{"example.com/keep"}
	}
	for name, tt := range map[string]struct {
		edit        func(*corev1.Pod)
		cause, help string
	}{
		"an ended pod with a finalizer": {edit: func(p *corev1.Pod) { deleted(p, corev1.PodSucceeded, 0) }},
		"a finalizer": {func(p *corev1.Pod) { deleted(p, corev1.PodRunning, 0) },
			"pod shop/db: is terminating, and waits for these finalizers: example.com/keep",
			"; restore the controller that owns the finalizer, or remove the finalizer from the pod; then run the same command again"},
		"a volume": {func(p *corev1.Pod) { deleted(p, corev1.PodSucceeded, 30) },
			"pod shop/db: has stopped, but the kubelet has not unmounted its volumes (PVCs: data)",
			"; check the kubelet's log on the node for a container that does not stop or a volume that does not unmount; then run the same command again"},
		"a webhook": {func(*corev1.Pod) {},
			`failed calling webhook "evict.example.com"`,
			`; make the admission webhook or policy allow the eviction, then run the same command again; or set spec.upgradePolicy.stuckBudget to "delete"`},
	} {
		synctest.Test(t, func(t *testing.T) {
			pod := &corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db", OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Controller: new(true)}}},
				Spec: corev1.PodSpec{NodeName: "w", Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{
					PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}},
			}
			tt.edit(pod)
			api := fake.NewClientset(pod)
			api.PrependReactor("create", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
				return true, nil, apierrors.NewInternalError(errors.New(`failed calling webhook "evict.example.com": EOF`))
			})
			s := &spec.Cluster{}
			s.Spec.UpgradePolicy = spec.UpgradePolicy{DrainTimeout: "30s", StuckBudget: "stop"}
			s.Spec.ControlPlane.Schedulable = new(false)
			e := &Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: s}}, Kube: &kube.Client{Interface: api}}}
			err := e.Evacuate(t.Context(), "w", "reboot", event.Discard)
			if (err == nil) != (tt.cause == "") || err != nil && (!strings.Contains(err.Error(), tt.cause) || !strings.HasSuffix(err.Error(), tt.help)) {
				t.Errorf("%s: error %v", name, err)
			}
		})
	}
}

func TestDrainRemedyCoversAWebhookAndABudget(t *testing.T) {
	stuck := &drain.StuckError{Node: "w", Pods: []drain.Pod{{Name: "db", Obstacle: drain.Protected}, {Name: "web", Obstacle: drain.Admission}}}
	const want = "; make the admission webhook or policy allow the eviction and relax the PodDisruptionBudgets, then run the same command again"
	if err := remedied(stuck, "stop", `"delete"`); !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}
