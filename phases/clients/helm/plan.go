package helm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	release "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
)

// Target is the cluster that releases are planned for.
type Target struct {
	Kubernetes string       // version in the spec
	API        *kube.Client // nil if the cluster does not exist yet or is unreachable
	// Unreachable is set if the cluster exists. A chart that does not render without it must not prevent its repair.
	Unreachable bool
	// Modelled stands for the releases of a cluster without an API. Plan updates it as if the plan was applied. It may be nil.
	Modelled Revisions
}

// planner expands add-ons in order.
type planner struct {
	Target
	addons  []addon.Addon
	facts   resource.Facts
	copies  map[string]int // by CRD name, the number of releases that have it in crds/
	pending bool           // an earlier release changes, so lookups may find more than they do now
	blind   bool           // an earlier release could not be rendered
}

// Plan returns the add-ons with each release followed by its hooks and objects, and the facts of releases and hooks. An
// up-to-date release is not rendered: its objects are those of the deployed revision.
func Plan(ctx context.Context, target Target, addons []addon.Addon) ([]addon.Addon, resource.Facts, error) {
	p := planner{Target: target, facts: resource.Facts{}, copies: crdCopies(addons)}
	for _, a := range addons {
		objects := a.Objects
		a.Objects = nil
		p.addons = append(p.addons, a)
		for _, o := range objects {
			if r, ok := o.(resource.Release); ok {
				if err := p.expand(ctx, r); err != nil {
					return nil, nil, err
				}
			} else if p.earlier(o) == nil { // a template may have brought this namespace or CRD
				p.add(o)
			}
		}
	}
	return p.addons, p.facts, nil
}

func crdCopies(addons []addon.Addon) map[string]int {
	out := map[string]int{}
	for _, a := range addons {
		for _, o := range a.Objects {
			r, _ := o.(resource.Release)
			for name := range sets.New(r.CRDs...) {
				out[name]++
			}
		}
	}
	return out
}

func (p *planner) add(objects ...resource.Resource) {
	last := &p.addons[len(p.addons)-1]
	last.Objects = append(last.Objects, objects...)
}

// earlier returns the resource with the same key that is already planned, or nil.
func (p *planner) earlier(o resource.Resource) resource.Resource {
	key := o.Key()
	for _, a := range p.addons {
		if i := slices.IndexFunc(a.Objects, func(had resource.Resource) bool { return had.Key() == key }); i >= 0 {
			return a.Objects[i]
		}
	}
	return nil
}

func (p *planner) reader(r resource.Release) source.Reader {
	out := source.Reader{Kubernetes: p.Kubernetes, PodSecurity: r.PodSecurity}
	for _, a := range p.addons {
		out.Before = append(out.Before, a.Objects...)
	}
	return out
}

func (p *planner) expand(ctx context.Context, r resource.Release) error {
	charts := &renderer{api: p.API, reader: p.reader(r), release: r, modelled: p.Modelled[r.Title()]}
	c, err := charts.decide(ctx)
	failure, failed := errors.AsType[*ChartError](err)
	if failed && p.mayRenderLater(charts, c) {
		c.why += "; not previewed, because the chart may depend on earlier steps of this plan; Helm reported: " + strconv.Quote(strings.TrimSpace(failure.Err.Error()))
		c.target, r.Unrendered, p.blind = rendering{}, true, true
	} else if err != nil {
		return err
	}
	if c.why != "" && !p.Unreachable {
		if err := checkSize(r, c.target); err != nil {
			return &ChartError{r.Name, r.Source, err}
		}
	}
	r.Sensitive, r.Changes = charts.release.Sensitive, valueChanges(c.history.installed(), r)
	if lookupsPending := p.awaitsLookups(charts); c.why != "" {
		r.Provisional = names(slices.DeleteFunc(slices.Clone(c.target.objects), func(m resource.Manifest) bool { return !lookupsPending && !c.replaceable(m) }))
	}
	if installed := c.history.installed(); installed != nil && (!ours(installed) || installed.Labels[chartLabel] != revisionLabels(r, 0)[chartLabel]) {
		p.allowPruning()
	}
	fact := resource.Fact{Exists: c.operation != install, Detail: c.why}
	if c.why == "" {
		fact.Digest = r.Digest()
	}
	p.facts[r.Key()], p.pending = fact, p.pending || c.why != ""
	r.Retained = names(c.target.all())
	if installed := c.history.installed(); installed != nil && !ours(installed) {
		r.Adopted = names(c.deployed.objects)
	}
	objects, err := p.objects(r, c)
	if err != nil {
		return &ChartError{r.Name, r.Source, err}
	}
	if err := p.Modelled.deploy(r, c.target); err != nil {
		return err
	}
	before, after := c.operation.hookEvents()
	p.add(r)
	p.addHooks(c.target, before)
	p.add(objects...)
	p.addHooks(c.target, after)
	return nil
}

// mayRenderLater reports whether a chart may have failed only because of something that this run creates before it.
func (p *planner) mayRenderLater(r *renderer, c change) bool {
	if c.why == "" || c.target.manifest != "" {
		return false
	}
	return p.Unreachable || p.awaitsLookups(r)
}

// awaitsLookups reports whether a chart may render differently after the earlier steps of this run.
func (p *planner) awaitsLookups(r *renderer) bool {
	return p.blind || slices.ContainsFunc(r.missed, func(missed reference) bool {
		return p.API == nil || p.pending || slices.ContainsFunc(r.reader.Before, func(o resource.Resource) bool {
			kind, _, name := resource.NoObject{Name: o.Key().Name}.Object()
			return kind.Kind == missed.kind && (missed.name == "" || missed.name == name)
		})
	})
}

// allowPruning lets a chart upgrade remove versions and fields from the CRDs that no other chart has.
func (p *planner) allowPruning() {
	objects := p.addons[len(p.addons)-1].Objects
	for i, o := range objects {
		if m, ok := o.(resource.Manifest); ok && m.Shared {
			m.Prunes = p.copies[m.Object.GetName()] == 1
			objects[i] = m
		}
	}
}

func (p *planner) addHooks(target rendering, event release.HookEvent) {
	for _, m := range target.hookObjects[event] {
		hook := resource.Hook{Event: string(event), Object: m}
		p.facts[hook.Key()] = resource.Fact{Detail: hook.Event}
		p.add(hook)
	}
}

// objects returns the objects that follow a release in the plan. It adds the namespaces, which must precede it.
func (p *planner) objects(r resource.Release, c change) ([]resource.Resource, error) {
	var out []resource.Resource
	reader := p.reader(r)
	for _, rendered := range c.target.objects {
		m, err := stamped(r, rendered.Object)
		if err != nil {
			return nil, err
		}
		m.Once = r.Missing != nil && c.why != "" // rendered with placeholders, so only its existence is compared
		switch had := p.earlier(m); {
		case had != nil && reader.IsImplied(had):
			addon.Replace(p.addons, m)
		case had != nil:
			if same, err := stamped(r, had.(resource.Manifest).Object); err != nil || same.Digest() != m.Digest() && !p.dropOwnCRD(m) {
				other := slices.IndexFunc(p.addons, func(a addon.Addon) bool {
					return slices.ContainsFunc(a.Objects, func(o resource.Resource) bool { return o.Key() == m.Key() })
				})
				return nil, remedy.With(fmt.Errorf("%s is defined both by this chart and by add-on %q", m.Title(), p.addons[other].Title), remedy.Do("remove one of the two definitions"))
			} else if p.earlier(m) == nil {
				out = append(out, m)
			}
		case m.Object.GetKind() == "Namespace":
			p.add(m)
		case c.operation != none || !selfDeleting(m):
			out = append(out, m)
		}
	}
	var used []string
	hooks := c.target.hookObjects
	for _, m := range slices.Concat(c.target.objects, hooks[release.HookPreInstall], hooks[release.HookPostInstall], hooks[release.HookPreUpgrade], hooks[release.HookPostUpgrade]) {
		used = append(used, m.Object.GetNamespace())
	}
	namespaces, err := p.reader(r).Namespaces(used)
	p.add(namespaces...)
	return out, err
}

// dropOwnCRD removes an object of the chart's crds/ directory that one of its templates also defines.
func (p *planner) dropOwnCRD(m resource.Manifest) bool {
	last := &p.addons[len(p.addons)-1]
	before := len(last.Objects)
	last.Objects = slices.DeleteFunc(last.Objects, func(o resource.Resource) bool { return o.Key() == m.Key() })
	return len(last.Objects) < before
}
