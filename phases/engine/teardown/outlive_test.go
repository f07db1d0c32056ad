package teardown_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/engine/teardown"
)

// TestOutlivingNamesWhatTheClusterMade: case 35. Who reads it has no cluster any more to ask.
func TestOutlivingNamesWhatTheClusterMade(t *testing.T) {
	balanced := func(name string, ingress ...corev1.LoadBalancerIngress) *corev1.Service {
		return &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer},
			Status: corev1.ServiceStatus{LoadBalancer: corev1.LoadBalancerStatus{Ingress: ingress}},
		}
	}
	made := map[string]string{"pv.kubernetes.io/provisioned-by": "ebs.csi.aws.com"}
	got, err := teardown.Outliving(t.Context(), fake.NewClientset(
		balanced("front", corev1.LoadBalancerIngress{IP: "203.0.113.7"}), balanced("named", corev1.LoadBalancerIngress{Hostname: "a1.elb.example.com"}), balanced("waiting"),
		volume("data", corev1.PersistentVolumeReclaimDelete, made), volume("kept", corev1.PersistentVolumeReclaimRetain, made), volume("by-hand", corev1.PersistentVolumeReclaimDelete, nil),
	))
	want := []string{
		"load balancer 203.0.113.7 of Service shop/front", "load balancer a1.elb.example.com of Service shop/named",
		"volume data (vol-data) of claim shop/data", "volume kept (vol-kept) of claim shop/kept",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q %v, want %q", got, err, want)
	}
}
