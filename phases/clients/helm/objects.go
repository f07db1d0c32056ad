package helm

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/fanout"
)

// managedByLabel is on each object of a release (helm, pkg/action/validate.go).
const managedByLabel = "app.kubernetes.io/managed-by"

// stamped returns a rendered object as it is applied for a release.
func stamped(r resource.Release, o *unstructured.Unstructured) (resource.Manifest, error) {
	o = o.DeepCopy()
	o.SetLabels(labels.Merge(o.GetLabels(), labels.Set{managedByLabel: "Helm"}))
	o.SetAnnotations(labels.Merge(o.GetAnnotations(), labels.Set{kube.ReleaseNameAnnotation: r.Name, kube.ReleaseNamespaceAnnotation: r.Namespace}))
	source.SetPodSecurity(o, r.PodSecurity)
	m, err := resource.ManifestOf(o.Object)
	m.Helm, m.Private = true, private(r) // a chart can put a secret value anywhere
	return m, err
}

// stampedAll returns the rendered objects as they are applied for a release.
func stampedAll(r resource.Release, rendered []resource.Manifest) ([]resource.Manifest, error) {
	out := make([]resource.Manifest, len(rendered))
	for i, o := range rendered {
		var err error
		if out[i], err = stamped(r, o.Object); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// selfDeleting reports whether an object is a Job that Kubernetes deletes when it has finished. Its absence is not drift.
func selfDeleting(m resource.Manifest) bool {
	ttl, _, _ := unstructured.NestedFieldNoCopy(m.Object.Object, "spec", "ttlSecondsAfterFinished")
	return m.Object.GetKind() == "Job" && ttl != nil
}

func names(objects []resource.Manifest) []string {
	out := make([]string, len(objects))
	for i, m := range objects {
		out[i] = m.Key().Name
	}
	return out
}

// find returns the live object, or nil if it does not exist.
func find(ctx context.Context, api *kube.Client, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	live, err := api.Get(ctx, o)
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot get %s: %w", resource.Manifest{Object: o}.Title(), err)
	}
	return live, nil
}

// liveObjects has the objects that exist, by the key of their manifest.
type liveObjects map[resource.Key]*unstructured.Unstructured

func findAll(ctx context.Context, api *kube.Client, objects []resource.Manifest) (liveObjects, error) {
	found := make([]*unstructured.Unstructured, len(objects))
	err := fanout.Each(ctx, 8, objects, func(i int, m resource.Manifest) (err error) {
		found[i], err = find(ctx, api, m.Object)
		return err
	})
	out := liveObjects{}
	for i, live := range found {
		if live != nil {
			out[objects[i].Key()] = live
		}
	}
	return out, err
}
