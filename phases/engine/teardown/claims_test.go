package teardown_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/engine/teardown"
	"clusterctl/provision"
)

func TestClaimsListsEveryVolumeWithData(t *testing.T) {
	bound, released, unused := volume("db", "Delete", dynamic), volume("old", "Retain", nil), volume("unused", "Retain", nil)
	bound.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("5Gi")}
	released.Spec.Capacity, released.Status.Phase = bound.Spec.Capacity, corev1.VolumeReleased
	released.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/srv"}}
	unused.Spec.ClaimRef = nil
	got, err := teardown.Claims(t.Context(), fake.NewClientset(bound, released, unused))
	want := []provision.Change{
		{Verb: provision.Delete, Kind: "PVC", Name: "shop/db", Detail: "5Gi, reclaim policy Delete"},
		{Verb: provision.Delete, Kind: "PersistentVolume", Name: "old", Detail: "5Gi, released by PVC shop/old, on a host's disk"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("error %v, changes %+v", err, got)
	}
}
