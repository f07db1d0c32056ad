package disruption

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/kube"
)

// ConfigMap in kube-system has one record for each node whose disruption has not ended. It is in the cluster, so a run
// on another machine resumes with the replica counts from before the disruption.
const ConfigMap = "clusterctl-rollout"

// record is a disruption that has not ended.
type record struct {
	Workloads []expectation `json:"workloads,omitempty"`
	// Containers are the IDs of the containers that a reboot stops.
	Containers []string `json:"containers,omitempty"`
	// Replicas has the names of the node's ready pods, for each stateful workload.
	Replicas map[string][]string `json:"replicas,omitempty"`

	Drained    bool `json:"drained,omitempty"`
	Removed    bool `json:"removed,omitempty"`    // the machine is removed or recreated
	Recovering bool `json:"recovering,omitempty"` // the node is back in service
	// Expires is set when a run ends before the workloads of a removed node have recovered.
	Expires time.Time `json:"expires,omitzero"`

	// These fields are not stored, so a node of an earlier run shares no stateful workload with a new one.
	onlyRestarts bool
	budgeted     map[Workload]bool // the workloads that had a budget for all of their pods
}

// expectation is the number of ready replicas that a workload had before the disruption.
type expectation struct {
	Workload
	Ready       int  `json:"ready"`
	IgnoreScale bool `json:"ignoreScale,omitempty"` // see replicas
}

// midway reports whether a node was drained and has not been returned to service.
func (r *record) midway() bool { return r != nil && r.Drained && !r.Recovering }

func (r *record) expects(w Workload) int {
	if r == nil {
		return 0
	}
	for _, e := range r.Workloads {
		if e.Workload == w {
			return e.Ready
		}
	}
	return 0
}

func loadRecords(ctx context.Context, api *kube.Client) (map[string]*record, error) {
	out := map[string]*record{}
	stored, err := api.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, ConfigMap, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return out, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the progress of earlier rollouts: %w", err)
	}
	for node, text := range stored.Data {
		if r := new(record); json.Unmarshal([]byte(text), r) == nil { // A record that was edited by hand must not block every run.
			out[node] = r
		}
	}
	return out, nil
}

// storeRecords writes the records of some nodes in one request, and deletes those that are nil.
func storeRecords(ctx context.Context, api *kube.Client, records map[string]*record) error {
	changes, data := map[string]*string{}, map[string]string{}
	for node, r := range records {
		if changes[node] = nil; r == nil {
			continue
		}
		text, err := json.Marshal(r)
		if err != nil {
			return err
		}
		changes[node], data[node] = new(string(text)), string(text)
	}
	patch, err := json.Marshal(map[string]map[string]*string{"data": changes})
	if err != nil {
		return err
	}
	maps := api.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	if _, err = maps.Patch(ctx, ConfigMap, types.MergePatchType, patch, metav1.PatchOptions{}); !apierrors.IsNotFound(err) {
		return err
	}
	if len(data) == 0 {
		return nil
	}
	_, err = maps.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: ConfigMap}, Data: data}, metav1.CreateOptions{})
	return err
}
