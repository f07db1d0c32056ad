package teardown_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	k8stesting "k8s.io/client-go/testing"

	"clusterctl/phases/engine/teardown"
	"clusterctl/provision/event"
)

func volume(name string, policy corev1.PersistentVolumeReclaimPolicy, annotations map[string]string) *corev1.PersistentVolume {
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations},
		Spec: corev1.PersistentVolumeSpec{
			PersistentVolumeSource:        corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "ebs.csi.aws.com", VolumeHandle: "vol-" + name}},
			PersistentVolumeReclaimPolicy: policy, ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: name},
		},
	}
}

// dynamic is on the volumes that a driver makes for claims.
var dynamic = map[string]string{"pv.kubernetes.io/provisioned-by": "ebs.csi.aws.com"}

func inShop(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }

// using is a pod with the volume of a claim.
func using(name, claim, node string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: inShop(name), Spec: corev1.PodSpec{NodeName: node, Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}}}}}
}

// released returns what Release tells people, and its error.
func released(t *testing.T, api *fake.Clientset) (told []string, err error) {
	err = teardown.Release(t.Context(), api, event.Func(func(e event.Event) {
		if e.Kind == event.Warning {
			told = append(told, e.Text)
		}
	}))
	return told, err
}

// TestReleaseDeletesWhatOutlivesHosts: load balancers and dynamic volumes go, with the pods that keep
// the volumes; what the cluster did not make, or was told to keep, stays.
func TestReleaseDeletesWhatOutlivesHosts(t *testing.T) {
	ephemeral := &corev1.Pod{ObjectMeta: inShop("web"), Spec: corev1.PodSpec{Volumes: []corev1.Volume{{Name: "cache", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}}}
	api := fake.NewClientset(
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "dev-default-1"}},
		&corev1.Service{ObjectMeta: inShop("front"), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}},
		&corev1.Service{ObjectMeta: inShop("back"), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP}},
		&corev1.PersistentVolumeClaim{ObjectMeta: inShop("data")}, &corev1.PersistentVolumeClaim{ObjectMeta: inShop("kept")}, &corev1.PersistentVolumeClaim{ObjectMeta: inShop("by-hand")},
		volume("data", corev1.PersistentVolumeReclaimDelete, dynamic), volume("kept", corev1.PersistentVolumeReclaimRetain, dynamic), volume("by-hand", corev1.PersistentVolumeReclaimDelete, nil),
		using("db-0", "data", ""), using("old-0", "kept", ""),
		volume("web-cache", corev1.PersistentVolumeReclaimDelete, dynamic), &corev1.PersistentVolumeClaim{ObjectMeta: inShop("web-cache")}, ephemeral,
	)
	// The driver deletes a volume some time after its claim.
	api.PrependReactor("delete", "persistentvolumeclaims", func(a k8stesting.Action) (bool, runtime.Object, error) {
		name := a.(k8stesting.DeleteAction).GetName()
		return false, nil, api.Tracker().Delete(corev1.SchemeGroupVersion.WithResource("persistentvolumes"), "", name)
	})
	told, err := released(t, api)
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"volume kept (vol-kept) is kept: its reclaim policy is Retain"}; !slices.Equal(told, want) {
		t.Errorf("told %v, want %v", told, want)
	}
	ctx := context.Background()
	services, _ := api.CoreV1().Services("").List(ctx, metav1.ListOptions{})
	volumes, _ := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	pods, _ := api.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if len(services.Items) != 1 || services.Items[0].Name != "back" {
		t.Errorf("Services left: %v", services.Items)
	}
	if len(volumes.Items) != 2 || volumes.Items[0].Name != "by-hand" || volumes.Items[1].Name != "kept" {
		t.Errorf("volumes left: %v", volumes.Items)
	}
	if len(pods.Items) != 1 || pods.Items[0].Name != "old-0" {
		t.Errorf("pods left: %v", pods.Items)
	}
	node, err := api.CoreV1().Nodes().Get(ctx, "dev-default-1", metav1.GetOptions{})
	if err != nil || !node.Spec.Unschedulable {
		t.Errorf("the node takes new pods: %v", err)
	}
}

// TestReleaseIsNotStoppedByAWebhookThatDoesNotAnswer: case 55. It keeps nodes from being cordoned, and its pods may be Ready
// or outside.
func TestReleaseIsNotStoppedByAWebhookThatDoesNotAnswer(t *testing.T) {
	for server, client := range map[string]admissionv1.WebhookClientConfig{
		"service default/nobody": {Service: &admissionv1.ServiceReference{Namespace: "default", Name: "nobody"}},
		"https://192.0.2.7":      {URL: new("https://192.0.2.7")},
	} {
		synctest.Test(t, func(t *testing.T) {
			api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "dev-default-1"}}, &admissionv1.MutatingWebhookConfiguration{
				ObjectMeta: metav1.ObjectMeta{Name: "policy"}, Webhooks: []admissionv1.MutatingWebhook{{Name: "all.example.com", ClientConfig: client,
					Rules: []admissionv1.RuleWithOperations{{Rule: admissionv1.Rule{APIGroups: []string{""}, Resources: []string{"nodes"}}}}}},
			})
			api.PrependReactor("update", "nodes", func(k8stesting.Action) (bool, runtime.Object, error) {
				_, err := api.Tracker().Get(admissionv1.SchemeGroupVersion.WithResource("mutatingwebhookconfigurations"), "", "policy")
				if err != nil {
					return false, nil, nil
				}
				return true, nil, apierrors.NewInternalError(errors.New(`failed calling webhook "all.example.com": failed to call webhook: EOF`))
			})
			want := []string{`deleted MutatingWebhookConfiguration "policy" because its webhook all.example.com would block the teardown; the webhook's backend (` + server +
				") is unavailable: failed to call webhook: EOF"}
			if told, err := released(t, api); err != nil || !slices.Equal(told, want) {
				t.Errorf("error %v, told %q, want %q", err, told, want)
			}
		})
	}
}

// TestReleaseWaitsForLoadBalancersAndNotForeverForVolumes: the first hold the network, and the others are named.
func TestReleaseWaitsForLoadBalancersAndNotForeverForVolumes(t *testing.T) {
	balanced := &corev1.Service{ObjectMeta: inShop("front"), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}}
	data := volume("data", corev1.PersistentVolumeReclaimDelete, dynamic) // nobody deletes it
	synctest.Test(t, func(t *testing.T) {
		told, err := released(t, fake.NewClientset(data))
		if want := []string{"volume data (vol-data) still exists: the cluster did not delete it within 5m0s; delete it in the cloud"}; err != nil || !slices.Equal(told, want) {
			t.Errorf("error %v, told %q, want %q", err, told, want)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		api := fake.NewClientset(balanced, data)
		api.PrependReactor("delete", "services", func(k8stesting.Action) (bool, runtime.Object, error) { return true, nil, nil })
		if _, err := released(t, api); err == nil || !strings.Contains(err.Error(), "still present: Service shop/front, volume data (vol-data)") {
			t.Errorf("error %v", err)
		}
	})
}

// TestReleaseGivesUpANodeThatEndsNoPods: else its volumes stay attached, and are never deleted.
func TestReleaseGivesUpANodeThatEndsNoPods(t *testing.T) {
	node := func(name string, ready corev1.ConditionStatus) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}}}
	}
	api := fake.NewClientset(
		node("alive", corev1.ConditionTrue), node("dead", corev1.ConditionUnknown), node("idle", corev1.ConditionUnknown),
		volume("data", corev1.PersistentVolumeReclaimDelete, dynamic), using("db-0", "data", "dead"), using("db-1", "data", "alive"),
	)
	synctest.Test(t, func(t *testing.T) { _, _ = released(t, api) })
	nodes, _ := api.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	for _, n := range nodes.Items {
		want := "[]"
		if n.Name == "dead" {
			want = "[{node.kubernetes.io/out-of-service nodeshutdown NoExecute <nil>}]"
		}
		if got := fmt.Sprint(n.Spec.Taints); got != want {
			t.Errorf("node %s has taints %s, want %s", n.Name, got, want)
		}
	}
}

// TestReleaseEndsWhatMakesVolumesAgain: a StatefulSet makes a claim for each pod that it lacks, and many drivers its volume
// at once.
func TestReleaseEndsWhatMakesVolumesAgain(t *testing.T) {
	set := func(name string, claims ...corev1.PersistentVolumeClaim) *appsv1.StatefulSet {
		return &appsv1.StatefulSet{ObjectMeta: inShop(name), Spec: appsv1.StatefulSetSpec{Replicas: new(int32(1)), VolumeClaimTemplates: claims}}
	}
	api := fake.NewClientset(set("db", corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data"}}), set("web"),
		volume("data-db-0", corev1.PersistentVolumeReclaimDelete, dynamic), &corev1.PersistentVolumeClaim{ObjectMeta: inShop("data-db-0")})
	volumes := corev1.SchemeGroupVersion.WithResource("persistentvolumes")
	api.PrependReactor("delete", "persistentvolumeclaims", func(a k8stesting.Action) (bool, runtime.Object, error) {
		db, err := api.Tracker().Get(appsv1.SchemeGroupVersion.WithResource("statefulsets"), "shop", "db")
		if err != nil || *db.(*appsv1.StatefulSet).Spec.Replicas > 0 {
			return true, nil, err // it is there again, with another volume
		}
		return false, nil, api.Tracker().Delete(volumes, "", a.(k8stesting.DeleteAction).GetName())
	})
	synctest.Test(t, func(t *testing.T) {
		if told, err := released(t, api); err != nil || len(told) > 0 {
			t.Errorf("error %v, told %q", err, told)
		}
	})
	if web, err := api.AppsV1().StatefulSets("shop").Get(t.Context(), "web", metav1.GetOptions{}); err != nil || *web.Spec.Replicas != 1 {
		t.Errorf("a StatefulSet without claims was touched: %v, error %v", web, err)
	}
}
