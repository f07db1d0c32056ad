package helm

import (
	"context"
	"fmt"
	"slices"

	helmkube "helm.sh/helm/v4/pkg/kube"
	release "helm.sh/helm/v4/pkg/release/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	cliresource "k8s.io/cli-runtime/pkg/resource"

	"clusterctl/components/resource"
	"clusterctl/phases/kube"
)

// inventoryClient is Helm's Kubernetes client with two additions. Objects enter the inventory before they are created,
// and Helm deletes only what the plan showed and what cannot hold data. Hooks pass through unchanged.
type inventoryClient struct {
	*helmkube.Client
	ctx      context.Context // Helm's interface takes none
	api      *kube.Client
	release  resource.Release
	obsolete []resource.NoObject
}

func (c *inventoryClient) Create(objects helmkube.ResourceList, options ...helmkube.ClientCreateOption) (*helmkube.Result, error) {
	if err := c.register(objects); err != nil {
		return &helmkube.Result{}, err
	}
	return c.Client.Create(objects, options...)
}

func (c *inventoryClient) Update(current, target helmkube.ResourceList, options ...helmkube.ClientUpdateOption) (*helmkube.Result, error) {
	if err := c.register(target); err != nil {
		return &helmkube.Result{}, err
	}
	current = current.Filter(func(info *cliresource.Info) bool { return target.Contains(info) || c.deletable(info) })
	return c.Client.Update(current, target, options...)
}

func (c *inventoryClient) Delete(objects helmkube.ResourceList, policy metav1.DeletionPropagation) (*helmkube.Result, []error) {
	objects = objects.Filter(func(info *cliresource.Info) bool { return isHook(info) || c.deletable(info) })
	if len(objects) == 0 {
		return &helmkube.Result{}, nil
	}
	return c.Client.Delete(objects, policy)
}

func (c *inventoryClient) register(objects helmkube.ResourceList) error {
	var listed []resource.Manifest
	for _, info := range objects {
		if isHook(info) {
			continue
		}
		m, err := stamped(c.release, objectOf(info))
		if err != nil {
			return err
		}
		if err := c.api.Serves(m.Object); err != nil {
			return err
		}
		live, err := find(c.ctx, c.api, m.Object)
		if err != nil {
			return err
		}
		if info.Object, err = c.api.Prepare(c.ctx, m, live); err != nil {
			return fmt.Errorf("%s: %w", m.Title(), err)
		}
		listed = append(listed, m)
	}
	return c.api.Record(c.ctx, listed)
}

func (c *inventoryClient) deletable(info *cliresource.Info) bool {
	m := resource.Manifest{Object: objectOf(info)}
	return !kube.MayHoldData(m.Object) && slices.Contains(c.obsolete, resource.NoObject{Name: m.Key().Name})
}

// objectOf relies on Helm's Build, which returns only unstructured objects.
func objectOf(info *cliresource.Info) *unstructured.Unstructured {
	return info.Object.(*unstructured.Unstructured)
}

// isHook is false for a hook such as a PVC. That is an ordinary object of the release, which no delete policy removes.
func isHook(info *cliresource.Info) bool {
	_, ok := objectOf(info).GetAnnotations()[release.HookAnnotation]
	return ok && !kube.IsDataKind(objectOf(info))
}
