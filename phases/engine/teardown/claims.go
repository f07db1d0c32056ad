package teardown

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/provision"
)

// Claims returns a deletion for each PVC that has a volume, and for each volume that has kept the data of a deleted PVC.
func Claims(ctx context.Context, api kubernetes.Interface) ([]provision.Change, error) {
	volumes, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes: %w", err)
	}
	var out []provision.Change
	for _, v := range volumes.Items {
		claim := v.Spec.ClaimRef
		if claim == nil {
			continue
		}
		change := provision.Change{Verb: provision.Delete, Kind: "PVC", Name: claim.Namespace + "/" + claim.Name, Detail: v.Spec.Capacity.Storage().String()}
		if v.Status.Phase == corev1.VolumeReleased {
			change.Kind, change.Name, change.Detail = "PersistentVolume", v.Name, change.Detail+", released by PVC "+change.Name
		}
		if v.Spec.HostPath != nil || v.Spec.Local != nil {
			change.Detail += ", on a host's disk"
		} else {
			change.Detail += ", reclaim policy " + string(v.Spec.PersistentVolumeReclaimPolicy)
		}
		out = append(out, change)
	}
	slices.SortFunc(out, func(a, b provision.Change) int { return strings.Compare(a.Kind+a.Name, b.Kind+b.Name) })
	return out, nil
}
