package helm

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	helmkube "helm.sh/helm/v4/pkg/kube"
	release "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	cliresource "k8s.io/cli-runtime/pkg/resource"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
)

// inventoryClient is Helm's Kubernetes client with these additions: objects enter the inventory before they are created,
// Helm deletes only what the plan showed and what holds no data, and no error quotes a live value.
type inventoryClient struct {
	*helmkube.Client
	Installer
	ctx        context.Context // Helm's interface takes none
	release    resource.Release
	webhooks   []string // names of the release's admission webhooks
	revalidate bool     // repeat the dry run after the hooks, which may have made the objects valid
	failure    error    // of the last Build or Delete; Helm's uninstall only logs it
}

// Build skips objects whose API version is no longer served. Helm builds the stored manifest in each upgrade and
// uninstall, and would fail on them forever. The inventory deletes such objects through a served version.
func (c *inventoryClient) Build(reader io.Reader, validate bool) (out helmkube.ResourceList, err error) {
	defer func() { c.failure = err }()
	manifest, err := io.ReadAll(reader)
	if err != nil {
		return nil, err
	}
	out, err = c.Client.Build(bytes.NewReader(manifest), validate)
	if validate || !meta.IsNoMatchError(err) { // Helm validates only the hooks that it is about to create.
		return out, err
	}
	objects, err := source.Reader{}.Rendered("manifest of release "+c.release.Title(), string(manifest), c.release.Namespace)
	if err != nil {
		return nil, err
	}
	out = nil
	for _, m := range objects {
		text, err := m.Object.MarshalJSON()
		if err != nil {
			return nil, err
		}
		built, err := c.Client.Build(bytes.NewReader(text), false)
		if err != nil && !meta.IsNoMatchError(err) {
			return nil, err
		}
		out = append(out, built...)
	}
	return out, nil
}

func (c *inventoryClient) Create(objects helmkube.ResourceList, options ...helmkube.ClientCreateOption) (*helmkube.Result, error) {
	return c.apply(objects, func() (*helmkube.Result, error) {
		result, err := c.Client.Create(objects, options...)
		// Before a retry, a controller may take over fields of the objects that this attempt created.
		options = append(slices.Clip(options), helmkube.ClientCreateOptionServerSideApply(true, true))
		return result, err
	})
}

func (c *inventoryClient) Update(current, target helmkube.ResourceList, options ...helmkube.ClientUpdateOption) (*helmkube.Result, error) {
	current, err := filter(current, func(info *cliresource.Info) (bool, error) {
		if target.Contains(info) {
			return true, nil
		}
		return c.deletable(info)
	})
	if err != nil {
		return &helmkube.Result{}, err
	}
	for _, info := range target.Difference(current) { // Otherwise Helm logs a warning for each object that an earlier attempt created.
		current = append(current, new(*info))
	}
	return c.apply(target, func() (*helmkube.Result, error) { return c.Client.Update(current, target, options...) })
}

func (c *inventoryClient) Delete(objects helmkube.ResourceList, policy metav1.DeletionPropagation) (*helmkube.Result, []error) {
	objects, c.failure = filter(objects, c.deletable)
	if c.failure != nil {
		return &helmkube.Result{}, []error{c.failure}
	}
	if len(objects) == 0 {
		return &helmkube.Result{}, nil
	}
	result, errs := c.Client.Delete(objects, policy)
	if c.failure = kube.Discreet(resource.Manifest{Helm: true}, errors.Join(errs...)); c.failure != nil {
		return result, []error{c.failure}
	}
	return result, nil
}

// apply registers objects and sends them with one of Helm's methods.
func (c *inventoryClient) apply(objects helmkube.ResourceList, send func() (*helmkube.Result, error)) (*helmkube.Result, error) {
	var listed []resource.Manifest
	for _, info := range objects {
		if !isHook(info) {
			listed = append(listed, resource.Manifest{Object: objectOf(info)})
		}
	}
	listed, err := stampedAll(c.release, listed)
	if err == nil && c.revalidate {
		err = c.API.Validate(c.ctx, listed)
	}
	if err != nil {
		return &helmkube.Result{}, err
	}
	existed, err := c.prepare(objects)
	if err == nil {
		err = c.API.Record(c.ctx, listed)
	}
	result := &helmkube.Result{}
	if err == nil {
		result, err = c.awaitWebhooks(objects, send)
	}
	return cmp.Or(result, &helmkube.Result{}), cmp.Or(c.API.Explain(c.ctx, listed, err), kube.Discreet(resource.Manifest{Private: existed}, err))
}

// prepare replaces each object with what to send, and reports whether any of them exists.
func (c *inventoryClient) prepare(objects helmkube.ResourceList) (existed bool, err error) {
	for _, info := range objects {
		m, err := stamped(c.release, objectOf(info))
		if err != nil {
			return existed, err
		}
		if err := c.API.Serves(m.Object); err != nil {
			return existed, err
		}
		live, err := c.live(info)
		if err != nil {
			return existed, err
		}
		existed = existed || live != nil
		switch {
		case !isHook(info):
			info.Object, err = c.API.Prepare(c.ctx, m, live)
		case live != nil && podSpecOf(m) != nil: // Delete may have kept it, and applying it would not run it again.
			err = c.API.CheckRecreation(c.ctx, live)
		}
		if err != nil {
			return existed, fmt.Errorf("%s: %w", m.Title(), err)
		}
	}
	return existed, nil
}

// deletable checks the live object, because it may have come to own data since the plan.
func (c *inventoryClient) deletable(info *cliresource.Info) (bool, error) {
	m := resource.Manifest{Object: objectOf(info)}
	if !isHook(info) && (kube.MayHoldData(m.Object) || !slices.Contains(c.Obsolete, resource.NoObject{Name: m.Key().Name})) {
		return false, nil
	}
	live, err := c.live(info)
	if live == nil || !isHook(info) && kube.MayHoldData(live) {
		return false, err
	}
	held, err := c.API.OwnedData(c.ctx, live)
	return held == "" && err == nil, err
}

// live returns nil if the object does not exist.
func (c *inventoryClient) live(info *cliresource.Info) (*unstructured.Unstructured, error) {
	if err := c.API.Serves(objectOf(info)); err != nil && !meta.IsNoMatchError(err) { // refreshes discovery
		return nil, err
	}
	return find(c.ctx, c.API, objectOf(info))
}

func filter(objects helmkube.ResourceList, keep func(*cliresource.Info) (bool, error)) (out helmkube.ResourceList, err error) {
	for _, info := range objects {
		if ok, err := keep(info); err != nil {
			return nil, err
		} else if ok {
			out = append(out, info)
		}
	}
	return out, nil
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
