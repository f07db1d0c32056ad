package engine

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	applycore "k8s.io/client-go/applyconfigurations/core/v1"
	applymeta "k8s.io/client-go/applyconfigurations/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/helm"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/storage/state"
)

const (
	networkRecordName = "clusterctl-network-change"
	networkRecordKey  = "record.json.gz"
)

// networkRecord is what a run needs to resume or roll back a change of the pod network. It is a Secret that belongs to
// the DaemonSet, because the objects can include Secrets.
type networkRecord struct {
	Objects  []*unstructured.Unstructured `json:"objects"`            // as they were before the change
	Revision int                          `json:"revision,omitempty"` // of the Helm release before the change
	Nodes    map[string]state.HostReboot  `json:"nodes"`              // those that the change has reached
	// Baselines has the tests of the nodes from before the change.
	Baselines map[string]state.HostReboot `json:"baselines"`
}

func readNetworkRecord(ctx context.Context, api *kube.Client, set *appsv1.DaemonSet) (networkRecord, error) {
	out := networkRecord{Nodes: map[string]state.HostReboot{}, Baselines: map[string]state.HostReboot{}}
	secret, err := api.CoreV1().Secrets(set.Namespace).Get(ctx, networkRecordName, metav1.GetOptions{})
	if err != nil {
		return out, kube.Deleted(err)
	}
	text, err := gzip.NewReader(bytes.NewReader(secret.Data[networkRecordKey]))
	if err == nil {
		err = json.NewDecoder(text).Decode(&out)
	}
	if err != nil {
		return out, fmt.Errorf("cannot read Secret %s/%s: %w", set.Namespace, networkRecordName, err)
	}
	return out, nil
}

func (r *networkRecord) save(ctx context.Context, api *kube.Client, set *appsv1.DaemonSet) error {
	var data bytes.Buffer
	text := gzip.NewWriter(&data)
	if err := errors.Join(json.NewEncoder(text).Encode(r), text.Close()); err != nil {
		return err
	}
	secret := applycore.Secret(networkRecordName, set.Namespace).WithType(corev1.SecretTypeOpaque).WithData(map[string][]byte{networkRecordKey: data.Bytes()}).
		WithOwnerReferences(applymeta.OwnerReference().WithAPIVersion("apps/v1").WithKind("DaemonSet").WithName(set.Name).WithUID(set.UID))
	_, err := api.CoreV1().Secrets(set.Namespace).Apply(ctx, secret, metav1.ApplyOptions{FieldManager: kube.FieldManager, Force: true})
	return err
}

// remember adds what steps are about to change. It keeps the copies of an earlier attempt. CRDs do not roll back, because
// stored objects may already need the new version, and Jobs cannot.
func (r *networkRecord) remember(ctx context.Context, api *kube.Client, steps []plan.Step) (err error) {
	for _, s := range steps {
		if release, ok := s.Want.(resource.Release); ok && r.Revision == 0 {
			if r.Revision, err = helm.Revision(api, release); err != nil {
				return err
			}
		}
		m, ok := s.Want.(resource.Manifest)
		if !ok || s.Verb != plan.Update || m.Object.GetKind() == "CustomResourceDefinition" || m.Object.GetKind() == "Job" ||
			slices.ContainsFunc(r.Objects, func(o *unstructured.Unstructured) bool { return resource.Manifest{Object: o}.Key() == s.Key }) {
			continue
		}
		live, err := api.Get(ctx, m.Object)
		if kube.Deleted(err) != nil {
			return err
		}
		if live != nil {
			r.Objects = append(r.Objects, live)
		}
	}
	return nil
}

// restore returns the objects and the release of an add-on to the record.
func (r *networkRecord) restore(ctx context.Context, api *kube.Client, addon []resource.Resource) error {
	for _, o := range r.Objects {
		if err := api.Revert(ctx, o); err != nil {
			m := resource.Manifest{Object: o, Private: true}
			return fmt.Errorf("cannot restore %s: %w", m.Title(), kube.Discreet(m, err))
		}
	}
	if i := slices.IndexFunc(addon, isRelease); i >= 0 {
		return helm.DiscardAfter(api, addon[i].(resource.Release), r.Revision)
	}
	return nil
}
