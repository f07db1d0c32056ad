package drain_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/clients/drain"
)

func TestOverlapAllowsASecondPodOnlyWhereItsOwnerDoes(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: "default", Name: "data"}
	claim := func(mode corev1.PersistentVolumeAccessMode) runtime.Object {
		return &corev1.PersistentVolumeClaim{ObjectMeta: meta, Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{mode}}}
	}
	claimed := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
	hash := func(value string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchLabels: map[string]string{"pod-template-hash": value}}
	}
	maxSurge := func(value intstr.IntOrString) appsv1.DeploymentStrategy {
		return appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: &value}}
	}
	for name, tt := range map[string]struct {
		strategy appsv1.DeploymentStrategy
		volume   corev1.VolumeSource
		object   runtime.Object
		want     drain.Restriction
	}{
		"the default strategy":    {strategy: maxSurge(intstr.FromString("25%"))},
		"Recreate":                {strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}, want: drain.ByStrategy},
		"maxSurge 0":              {strategy: maxSurge(intstr.FromInt32(0)), want: drain.ByStrategy},
		"maxSurge 0%":             {strategy: maxSurge(intstr.FromString("0%")), want: drain.ByStrategy},
		"ReadWriteMany":           {volume: claimed, object: claim(corev1.ReadWriteMany)},
		"ReadOnlyMany":            {volume: claimed, object: claim(corev1.ReadOnlyMany)},
		"ReadWriteOnce":           {volume: claimed, object: claim(corev1.ReadWriteOnce), want: drain.ByVolume},
		"ReadWriteOncePod":        {volume: claimed, object: claim(corev1.ReadWriteOncePod), want: drain.ByVolume},
		"an iSCSI disk":           {volume: corev1.VolumeSource{ISCSI: &corev1.ISCSIVolumeSource{}}, want: drain.ByVolume},
		"a Service of the hash":   {object: &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: hash("abc").MatchLabels}}, want: drain.ByOwner},
		"a Service of another":    {object: &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: hash("xyz").MatchLabels}}},
		"a budget of the hash":    {object: &policyv1.PodDisruptionBudget{ObjectMeta: meta, Spec: policyv1.PodDisruptionBudgetSpec{Selector: hash("abc")}}, want: drain.ByOwner},
		"a policy of the hash":    {object: &networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: networkingv1.NetworkPolicySpec{PodSelector: *hash("abc")}}, want: drain.ByOwner},
		"a DaemonSet of all pods": {object: &appsv1.DaemonSet{ObjectMeta: meta, Spec: appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{}}}, want: drain.ByOwner},
		"a DaemonSet of another":  {object: &appsv1.DaemonSet{ObjectMeta: meta, Spec: appsv1.DaemonSetSpec{Selector: hash("xyz")}}},
		"a policy for every pod":  {object: &networkingv1.NetworkPolicy{ObjectMeta: meta}},
	} {
		t.Run(name, func(t *testing.T) {
			api, p := fake.NewClientset(), pod("web", "ReplicaSet")
			if tt.object != nil {
				must(t, api.Tracker().Add(tt.object))
			}
			if p.Labels = hash("abc").MatchLabels; tt.volume != (corev1.VolumeSource{}) {
				p.Spec.Volumes = []corev1.Volume{{VolumeSource: tt.volume}}
			}
			overlap, err := drain.ReadOverlap(t.Context(), api, "default")
			must(t, err)
			if got := overlap.Restriction(&appsv1.Deployment{Spec: appsv1.DeploymentSpec{Strategy: tt.strategy}}, p); got != tt.want {
				t.Errorf("restriction %d, want %d", got, tt.want)
			}
		})
	}
}
