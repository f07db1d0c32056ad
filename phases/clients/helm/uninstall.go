package helm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/action"
	helmkube "helm.sh/helm/v4/pkg/kube"
	release "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// removal is a release that the spec no longer has.
type removal struct {
	rendering
	release resource.Release
	crds    []resource.Manifest // from crds/, without those of subcharts
}

// readRemoval returns nil if the release is gone, or if another release has taken its name.
func readRemoval(api *kube.Client, gone resource.NoObject) (*removal, error) {
	_, namespace, name := gone.Object()
	r := renderer{release: resource.Release{Name: name, Namespace: namespace}}
	h, err := readHistory(api, r.release)
	if err != nil || !slices.ContainsFunc(h, func(r *release.Release) bool { return r.Labels[revisionLabel] != "" }) {
		return nil, err
	}
	out := &removal{release: r.release}
	for _, file := range h[0].Chart.CRDObjects() {
		crds, err := r.reader.Rendered(file.Filename, string(file.File.Data), namespace)
		if err != nil {
			return nil, err
		}
		out.crds = append(out.crds, crds...)
	}
	out.rendering, err = r.parse(h[0].Manifest, h[0].Hooks)
	return out, err
}

// PlanRemovals completes the facts of releases that have delete hooks. Such hooks often destroy an operator's custom
// resources or a database's volumes. If they might, the whole release stays until a purge.
func PlanRemovals(ctx context.Context, api *kube.Client, facts resource.Facts, purge bool) error {
	before := maps.Clone(facts) // The result must not depend on the order of the releases.
	for key := range before {
		gone := resource.NoObject{Name: key.Name}
		if key != gone.Key() || !gone.IsRelease() {
			continue
		}
		r, err := readRemoval(api, gone)
		if err != nil {
			return err
		}
		if r == nil || len(r.hooksOf(deleteEvents...)) == 0 {
			continue
		}
		crds, err := r.crdNames(ctx, api, before)
		if err != nil {
			return err
		}
		facts[key] = r.plan(crds, before)
		if facts[key].Data != "" && !purge {
			for _, name := range names(r.all()) {
				delete(facts, resource.NoObject{Name: name}.Key())
			}
			for _, name := range crds {
				delete(facts, resource.NoObject{Name: crdPrefix + name}.Key())
			}
		}
	}
	return nil
}

var deleteEvents = []release.HookEvent{release.HookPreDelete, release.HookPostDelete}

// crdPrefix starts the name of a CRD in a resource key.
const crdPrefix = "CustomResourceDefinition.apiextensions.k8s.io//"

// crdNames returns the CRDs of a release. Without a record, a CRD of a subchart can be any CRD that is kept for its
// objects, or one that the spec still has and whose objects the delete hooks may delete.
func (r *removal) crdNames(ctx context.Context, api *kube.Client, facts resource.Facts) ([]string, error) {
	out, recorded, err := api.ReleaseCRDs(ctx, r.release)
	if err != nil {
		return nil, fmt.Errorf("cannot read the CRDs of release %s: %w", r.release.Title(), err)
	}
	if !recorded {
		for key, fact := range facts {
			name, isCRD := strings.CutPrefix(key.Name, crdPrefix)
			if isCRD && (fact.Data != "" || key.Kind == resource.KindManifest && fact.Exists && r.hooksMayChange(schema.ParseGroupResource(name), deleteEvents...)) {
				out = append(out, name)
			}
		}
	}
	for _, m := range slices.Concat(r.crds, r.all()) {
		if definedKind(m) != nil {
			out = append(out, m.Object.GetName())
		}
	}
	slices.Sort(out)
	return out, nil
}

func (r *removal) plan(crds []string, facts resource.Facts) resource.Fact {
	const hooksMight = "deleting it would run the Helm chart's delete hooks, which might destroy "
	for _, name := range crds {
		if fact, leaves := facts[resource.NoObject{Name: crdPrefix + name}.Key()]; !leaves || fact.Data != "" {
			return resource.Holding(hooksMight + "all " + name + " custom resources")
		}
	}
	for _, m := range r.all() {
		held := facts[resource.NoObject{Name: m.Key().Name}.Key()].Data != ""
		if r.hooksEndanger(m, held) {
			return resource.Holding(hooksMight + "the data of " + m.Title())
		}
	}
	var hooks []string
	for _, m := range r.hooksOf(deleteEvents...) {
		hooks = append(hooks, m.Title())
	}
	return resource.Present("this Helm release is not in the spec; uninstalling it will run these hooks: " + strings.Join(hooks, ", "))
}

// hooksEndanger reports whether the delete hooks have the permissions to destroy the data of one of the release's objects.
func (r *removal) hooksEndanger(m resource.Manifest, held bool) bool {
	templates, _, _ := unstructured.NestedSlice(m.Object.Object, "spec", "volumeClaimTemplates")
	if !held && len(templates) == 0 && m.Object.GetKind() != "PersistentVolumeClaim" {
		return false
	}
	return r.hooksMayChange(claimResource, deleteEvents...) || held && r.hooksMayChange(resourceOf(m), deleteEvents...)
}

// Uninstall runs a release's delete hooks and removes its history. Later steps of the plan delete its objects, so that
// custom resources go before their controller. Helm deletes them itself only if a post-delete hook relies on that.
func (in Installer) Uninstall(ctx context.Context, gone resource.NoObject) error {
	r, err := readRemoval(in.API, gone)
	if err != nil {
		return err
	}
	if r != nil {
		client := &inventoryClient{ctx: ctx, Installer: in, release: r.release}
		if len(r.hookObjects[release.HookPostDelete]) == 0 {
			client.Obsolete = nil
		}
		config, err := configure(client)
		if err != nil {
			return err
		}
		a := action.NewUninstall(config)
		a.WaitStrategy, a.WaitOptions, a.Timeout = helmkube.HookOnlyStrategy, []helmkube.WaitOption{helmkube.WithWaitContext(ctx)}, spec.DefaultHookTimeout
		if _, err := a.Run(r.release.Name); err != nil {
			if client.failure != nil && !errors.Is(err, client.failure) {
				err = fmt.Errorf("%w: %w", err, client.failure)
			}
			err = kube.Discreet(resource.Manifest{Private: true}, err) // the spec no longer says which values are secret
			return remedy.With(fmt.Errorf("the Helm uninstall or its delete hook failed: %w", err),
				remedy.Do("to skip the uninstall and its hooks, delete Helm's record of the release, then run \"up\" again to delete its objects").Run("kubectl", "delete", "secret", "--namespace", r.release.Namespace, "--selector", "owner=helm,name="+r.release.Name))
		}
	}
	return in.API.Forget(ctx, gone.Name)
}
