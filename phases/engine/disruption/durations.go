package disruption

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/kube"
)

// durationPrefix starts the annotations of the ConfigMap that hold Durations. They are in the cluster, so every operator
// gets the same estimate.
const durationPrefix = "duration.clusterctl/"

// Durations has the mean time that one host took in the latest rollout of each kind. A kind is a valid annotation name.
type Durations map[string]time.Duration

// ReadDurations returns the durations that earlier runs have saved. It omits values that are not durations.
func ReadDurations(ctx context.Context, api *kube.Client) (Durations, error) {
	stored, err := api.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, ConfigMap, metav1.GetOptions{})
	if err != nil {
		return nil, kube.Deleted(err)
	}
	out := Durations{}
	for key, text := range stored.Annotations {
		kind, ours := strings.CutPrefix(key, durationPrefix)
		if d, err := time.ParseDuration(text); ours && err == nil && d > 0 {
			out[kind] = d
		}
	}
	return out, nil
}

// Save replaces the durations of the same kinds. The ConfigMap exists once a node has been admitted.
func (d Durations) Save(ctx context.Context, api *kube.Client) error {
	annotations := map[string]string{}
	for kind, took := range d {
		annotations[durationPrefix+kind] = took.Round(time.Millisecond).String()
	}
	patch, err := json.Marshal(map[string]map[string]map[string]string{"metadata": {"annotations": annotations}})
	if err != nil {
		return err
	}
	_, err = api.CoreV1().ConfigMaps(metav1.NamespaceSystem).Patch(ctx, ConfigMap, types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}
