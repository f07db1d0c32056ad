package helm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"helm.sh/helm/v4/pkg/action"
	helmkube "helm.sh/helm/v4/pkg/kube"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
)

// Installer changes releases. Its caller holds the cluster lock.
type Installer struct {
	API        *kube.Client
	Kubernetes string              // version in the spec
	Obsolete   []resource.NoObject // what the plan deletes
	Phase      string
	Events     event.Sink
}

// Sync installs, upgrades, adopts or migrates a release, and returns its objects. A failure never uninstalls or rolls
// back, and the next call tries again. before has the resources that precede the release in the plan.
func (in Installer) Sync(ctx context.Context, r resource.Release, before []resource.Resource) ([]resource.Resource, error) {
	if r.Missing != nil {
		return nil, r.Missing
	}
	if err := in.awaitCRDs(ctx, before); err != nil {
		return nil, err
	}
	charts := &renderer{api: in.API, reader: source.Reader{Kubernetes: in.Kubernetes, Before: before}, release: r}
	c, err := charts.decide(ctx)
	if err != nil {
		return nil, err
	}
	r.Sensitive = charts.release.Sensitive
	if err := in.validate(ctx, r, c); err != nil {
		return nil, err
	}
	if err := in.begin(ctx, r, &c); err != nil {
		return nil, redact(r, err)
	}
	if c.operation == none {
		err = in.apply(ctx, r, slices.DeleteFunc(slices.Clone(c.target.objects), selfDeleting))
	} else {
		err = in.run(ctx, r, c)
		in.pinLabels(ctx, r, c.target.objects) // also after a failure, which a manual rollback often follows
	}
	if err != nil {
		return nil, mask(redact(r, err), charts.lookedUp)
	}
	return charts.verify(ctx)
}

// validate refuses a revision that is certain to fail, before a hook runs or an object changes.
func (in Installer) validate(ctx context.Context, r resource.Release, c change) error {
	if c.operation == none {
		return nil
	}
	objects, err := stampedAll(r, c.target.objects)
	if err != nil {
		return err
	}
	return in.API.Validate(ctx, slices.DeleteFunc(objects, func(m resource.Manifest) bool { return !kube.ExtendsAPI(m.Object) && c.replaceable(m) }))
}

// begin prepares the inventory and the history for a change.
func (in Installer) begin(ctx context.Context, r resource.Release, c *change) error {
	if err := c.history.closeInterrupted(in.API, r, time.Now()); err != nil {
		return err
	}
	if err := in.API.RecordRelease(ctx, r); err != nil {
		return err
	}
	if c.baseline != nil {
		c.history = history{c.baseline}
		return store(in.API, r.Namespace).Create(c.baseline)
	}
	if len(c.history) == 0 || ours(c.history[0]) {
		return nil
	}
	live, err := findAll(ctx, in.API, slices.Concat(c.deployed.objects, c.target.objects))
	if err != nil {
		return err
	}
	for _, o := range live {
		if kube.ReleaseOf(o) != r.Title() {
			continue
		}
		if err := in.API.Adopt(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// run calls Helm. Helm waits only for hooks; the gates of the phase wait for workloads.
func (in Installer) run(ctx context.Context, r resource.Release, c change) error {
	if err := in.installUsedCRDs(ctx, r, c.target); err != nil {
		return err
	}
	for _, m := range c.target.objects { // inventoryClient.Build would skip them
		if err := in.API.Serves(m.Object); err != nil {
			return fmt.Errorf("%s: %w", m.Title(), err)
		}
	}
	config, err := configure(&inventoryClient{ctx: ctx, Installer: in, release: r, webhooks: c.target.webhooks(),
		revalidate: slices.ContainsFunc(c.target.objects, c.replaceable)})
	if err != nil {
		return err
	}
	config.CustomTemplateFuncs = c.certificates.replay(c.passwords.replay())
	chart, values, err := load(r, r.Values)
	if err != nil {
		return err
	}
	labels, wait := revisionLabels(r, c.history.nextRevision()), []helmkube.WaitOption{helmkube.WithWaitContext(ctx)}
	if c.operation == install {
		a := action.NewInstall(config)
		a.ReleaseName, a.Namespace, a.Labels = r.Name, r.Namespace, labels
		a.WaitStrategy, a.WaitOptions, a.Timeout = helmkube.HookOnlyStrategy, wait, r.Timeout
		a.TakeOwnership, a.ForceConflicts = true, true
		a.SkipCRDs, a.Replace = true, true
		a.DisableOpenAPIValidation = true // the API server validates strictly
		_, err = a.RunWithContext(ctx, chart, values)
		return err
	}
	a := action.NewUpgrade(config)
	a.Namespace, a.Labels, a.MaxHistory = r.Namespace, labels, maxHistory
	a.WaitStrategy, a.WaitOptions, a.Timeout = helmkube.HookOnlyStrategy, wait, r.Timeout
	a.TakeOwnership, a.ForceConflicts = true, true
	a.ResetValues, a.ServerSideApply = true, "true"
	a.DisableOpenAPIValidation = true
	if len(c.pins.fields) > 0 {
		a.PostRenderer, a.PostRenderStrategy = c.pins, action.PostRenderStrategySeparate
	}
	_, err = a.RunWithContext(ctx, r.Name, chart, values)
	return err
}

// pinLabels protects the ownership labels from the Helm CLI. A failure is only a warning: a webhook that the chart has
// just installed may reject updates until its pods are ready.
func (in Installer) pinLabels(ctx context.Context, r resource.Release, objects []resource.Manifest) {
	errs := make([]error, len(objects))
	_ = fanout.Each(ctx, 8, objects, func(i int, m resource.Manifest) error { // one failure must not stop the others
		live, err := find(ctx, in.API, m.Object)
		if live != nil {
			err = in.API.PinLabel(ctx, live)
		}
		errs[i] = err
		return nil
	})
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 && ctx.Err() == nil {
		in.Events.Emit(event.Event{Kind: event.Warning, Phase: in.Phase,
			Text: fmt.Sprintf("cannot update the ownership metadata of %s", objects[i].Title()),
			Err:  fmt.Errorf("%w; this is harmless unless you also manage this release with the Helm CLI", kube.Discreet(resource.Manifest{Helm: true}, errs[i]))})
	}
}

// apply applies objects of a release without a new revision.
func (in Installer) apply(ctx context.Context, r resource.Release, objects []resource.Manifest) error {
	if err := in.API.Record(ctx, objects); err != nil {
		return err
	}
	for _, o := range objects {
		m, err := stamped(r, o.Object)
		if err != nil {
			return err
		}
		if err := in.API.Apply(ctx, m); err != nil {
			return cmp.Or(in.API.Explain(ctx, []resource.Manifest{m}, err), fmt.Errorf("%s: %w", o.Title(), kube.Discreet(m, err)))
		}
	}
	return nil
}

// verify reads the deployed revision back, because Helm only logs a failure to store it. It returns the objects.
func (r *renderer) verify(ctx context.Context) ([]resource.Resource, error) {
	c, err := r.decide(ctx)
	if err != nil {
		return nil, err
	}
	if c.why != "" {
		return nil, remedy.With(errors.New("the release is still out of date, probably because Helm could not save the new revision"), remedy.Do("run \"up\" again to continue"))
	}
	var out []resource.Resource
	for _, o := range slices.DeleteFunc(c.deployed.objects, selfDeleting) {
		m, err := stamped(r.release, o.Object)
		if err != nil {
			return nil, err
		}
		out = append(out, m)
	}
	return out, nil
}

// installUsedCRDs applies the templated CRDs that other templates need. Helm fails on a kind that is not served.
func (in Installer) installUsedCRDs(ctx context.Context, r resource.Release, target rendering) error {
	for _, crd := range target.objects {
		kind := definedKind(crd)
		if kind == nil || !slices.ContainsFunc(target.all(), func(m resource.Manifest) bool {
			return m.Object.GroupVersionKind().GroupKind() == kind.GroupVersionKind().GroupKind() && in.API.Serves(m.Object) != nil
		}) {
			continue
		}
		if err := in.apply(ctx, r, []resource.Manifest{crd}); err != nil {
			return err
		}
		if err := in.awaitCRDs(ctx, []resource.Resource{crd}); err != nil {
			return err
		}
	}
	return nil
}

// awaitCRDs waits until discovery lists the kinds that the CRDs among objects define.
func (in Installer) awaitCRDs(ctx context.Context, objects []resource.Resource) error {
	for _, o := range objects {
		kind := definedKind(o)
		if kind == nil || in.API.Serves(kind) == nil {
			continue
		}
		live, err := find(ctx, in.API, o.(resource.Manifest).Object) // it may be another tool's copy, with other versions
		if err != nil {
			return err
		}
		if live != nil {
			kind = cmp.Or(definedKind(resource.Manifest{Object: live}), kind)
		}
		err = health.Wait(ctx, []health.Condition{{
			Name: kind.GetKind() + " served", Timeout: time.Minute, Every: 250 * time.Millisecond,
			Check: func(context.Context) error { return in.API.Serves(kind) },
		}}, in.Phase, in.Events)
		if err != nil {
			return err
		}
	}
	return nil
}

// definedKind returns an empty object of the last version that a CRD serves, or nil if o is not such a CRD.
func definedKind(o resource.Resource) *unstructured.Unstructured {
	m, ok := o.(resource.Manifest)
	if !ok || m.Object.GetKind() != "CustomResourceDefinition" {
		return nil
	}
	group, _, _ := unstructured.NestedString(m.Object.Object, "spec", "group")
	kind, _, _ := unstructured.NestedString(m.Object.Object, "spec", "names", "kind")
	versions, _, _ := unstructured.NestedSlice(m.Object.Object, "spec", "versions")
	for _, v := range slices.Backward(versions) {
		if version, _ := v.(map[string]any); version["served"] == true {
			return &unstructured.Unstructured{Object: map[string]any{"apiVersion": fmt.Sprint(group, "/", version["name"]), "kind": kind}}
		}
	}
	return nil
}
