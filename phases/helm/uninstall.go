package helm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/action"
	helmkube "helm.sh/helm/v4/pkg/kube"
	release "helm.sh/helm/v4/pkg/release/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/kube"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// removal is a release that the spec no longer has.
type removal struct {
	rendering
	release resource.Release
	crds    []resource.Manifest // from crds/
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

// PlanRemovals completes the facts of releases that have delete hooks. The hooks of an operator's chart often destroy
// the data behind its custom resources. If one of its CRDs must stay, the whole release therefore stays until a purge.
func PlanRemovals(api *kube.Client, facts resource.Facts, purge bool) error {
	for _, key := range slices.Collect(maps.Keys(facts)) {
		gone := resource.NoObject{Name: key.Name}
		if key != gone.Key() || !gone.IsRelease() {
			continue
		}
		r, err := readRemoval(api, gone)
		if err != nil {
			return err
		}
		if r != nil {
			facts[key] = r.plan(facts, purge)
		}
	}
	return nil
}

func (r *removal) plan(facts resource.Facts, purge bool) resource.Fact {
	var hooks []string
	for _, m := range slices.Concat(r.hookObjects[release.HookPreDelete], r.hookObjects[release.HookPostDelete]) {
		hooks = append(hooks, m.Title())
	}
	if len(hooks) == 0 {
		return resource.Present("")
	}
	objects := slices.Concat(r.crds, r.all())
	inUse := slices.IndexFunc(objects, func(m resource.Manifest) bool {
		fact, leaves := facts[resource.NoObject{Name: m.Key().Name}.Key()]
		return definedKind(m) != nil && (!leaves || fact.Data != "")
	})
	if inUse < 0 {
		return resource.Present("this Helm release is not in the spec; uninstalling it will run these hooks: " + strings.Join(hooks, ", "))
	}
	if !purge {
		for _, name := range names(objects) {
			delete(facts, resource.NoObject{Name: name}.Key())
		}
	}
	return resource.Holding("deleting it would run the Helm chart's delete hooks, which might destroy all " + objects[inUse].Object.GetName() + " custom resources")
}

// Uninstall runs a release's delete hooks and removes its history. Later steps of the plan delete its objects, so that
// custom resources go before their controller. Helm deletes them itself only if a post-delete hook relies on that.
func (in Installer) Uninstall(ctx context.Context, gone resource.NoObject) error {
	r, err := readRemoval(in.API, gone)
	if err != nil {
		return err
	}
	if r != nil {
		client := &inventoryClient{ctx: ctx, api: in.API, release: r.release}
		if len(r.hookObjects[release.HookPostDelete]) > 0 {
			client.obsolete = in.Obsolete
		}
		config, err := configure(client)
		if err != nil {
			return err
		}
		a := action.NewUninstall(config)
		a.WaitStrategy, a.WaitOptions, a.Timeout = helmkube.HookOnlyStrategy, []helmkube.WaitOption{helmkube.WithWaitContext(ctx)}, spec.DefaultHookTimeout
		if _, err := a.Run(r.release.Name); err != nil {
			err = kube.Discreet(resource.Manifest{Private: true}, err) // the spec no longer says which values are secret
			if len(r.hookObjects[release.HookPreDelete])+len(r.hookObjects[release.HookPostDelete]) == 0 {
				return err
			}
			return remedy.With(fmt.Errorf("the Helm uninstall or its delete hook failed: %w", err),
				"to skip the hook, delete Helm's record of the release, then run \"up\" again to delete its objects: kubectl delete secret --namespace %s --selector owner=helm,name=%s", r.release.Namespace, r.release.Name)
		}
	}
	return in.API.Forget(ctx, gone.Name)
}
