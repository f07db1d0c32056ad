package main

import (
	"context"
	"errors"
	"time"

	"github.com/awslabs/operatorpkg/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components/autoscaler/build/1/scaling"
)

const (
	classGroup = "autoscaling.clusterctl.local"
	classKind  = "HostClass"
	className  = "default"
	classLabel = classGroup + "/hostclass"
)

const classDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: hostclasses.` + classGroup + `}
spec:
  group: ` + classGroup + `
  scope: Cluster
  names: {kind: HostClass, plural: hostclasses}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
`

// HostClass is the node class by which Karpenter recognizes this provider's objects. It has no settings, and is always ready.
type HostClass struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
}

// HostClassList is a list of HostClass.
type HostClassList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []HostClass `json:"items"`
}

func (c *HostClass) DeepCopyObject() runtime.Object { return &HostClass{c.TypeMeta, *c.DeepCopy()} }

func (l *HostClassList) DeepCopyObject() runtime.Object {
	out := &HostClassList{TypeMeta: l.TypeMeta, ListMeta: *l.DeepCopy()}
	for _, c := range l.Items {
		out.Items = append(out.Items, *c.DeepCopyObject().(*HostClass))
	}
	return out
}

func (*HostClass) GetConditions() []status.Condition {
	return []status.Condition{{Type: status.ConditionReady, Status: metav1.ConditionTrue}}
}

func (*HostClass) SetConditions([]status.Condition) {}

func (c *HostClass) StatusConditions(options ...status.ForOption) status.ConditionSet {
	return status.NewReadyConditions().For(c, options...)
}

func addHostClass(to *runtime.Scheme) {
	version := schema.GroupVersion{Group: classGroup, Version: "v1"}
	to.AddKnownTypes(version, &HostClass{}, &HostClassList{})
	metav1.AddToGroupVersion(to, version)
}

// installDefinitions applies the CRDs without force, so that it fails rather than overwrite those of another Karpenter.
func installDefinitions(ctx context.Context, api client.Client) error {
	var definitions []*unstructured.Unstructured
	for _, text := range [][]byte{apis.NodePoolCRD, apis.NodeClaimCRD, []byte(classDefinition)} {
		crd := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(text, crd); err != nil {
			return err
		}
		definitions = append(definitions, crd)
	}
	// After a boot, the API server needs time to start. New definitions and permissions need time to take effect.
	return retry.OnError(wait.Backoff{Duration: 500 * time.Millisecond, Steps: 120}, func(error) bool { return ctx.Err() == nil }, func() error {
		for ; len(definitions) > 0; definitions = definitions[1:] {
			if err := api.Apply(ctx, client.ApplyConfigurationFromUnstructured(definitions[0]), client.FieldOwner(scaling.Name)); err != nil {
				return err
			}
		}
		return errors.Join(api.List(ctx, &karpv1.NodePoolList{}), api.List(ctx, &karpv1.NodeClaimList{}),
			client.IgnoreAlreadyExists(api.Create(ctx, &HostClass{ObjectMeta: metav1.ObjectMeta{Name: className}})))
	})
}
