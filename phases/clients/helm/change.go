package helm

import (
	"context"
	"fmt"
	"slices"

	release "helm.sh/helm/v4/pkg/release/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
)

// operation is the Helm action that a release needs.
type operation int

const (
	none operation = iota
	install
	upgrade
)

// hookEvents returns the hooks that run before and after the objects are applied.
func (o operation) hookEvents() (before, after release.HookEvent) {
	switch o {
	case install:
		return release.HookPreInstall, release.HookPostInstall
	case upgrade:
		return release.HookPreUpgrade, release.HookPostUpgrade
	}
	return "", ""
}

// change is what brings a release to its spec. Plan shows it, and Sync computes it again and carries it out.
type change struct {
	why          string // empty if the release is up to date
	operation    operation
	history      history
	deployed     rendering // empty if the release is not installed
	target       rendering
	passwords    passwords
	certificates certificates

	baseline *release.Release // first revision of a migration; it is stored before anything else changes
	pins     pins
}

// replaceable reports whether a hook that runs before the objects are applied may delete or change the live copy of m,
// or its CRD. Charts do so to change an immutable field.
func (c change) replaceable(m resource.Manifest) bool {
	before, _ := c.operation.hookEvents()
	return c.target.hooksMayChange(resourceOf(m), before) || !kube.IsBuiltIn(m.Object) && c.target.hooksMayChange(crdResource, before)
}

// decide compares a release with the cluster. After a *ChartError, the change has everything but its target.
func (r *renderer) decide(ctx context.Context) (c change, err error) {
	if c.history = r.modelled; r.api != nil {
		if c.history, err = readHistory(r.api, r.release); err != nil {
			return c, err
		}
	}
	installed, revision := c.history.installed(), 1
	c.operation = install
	if installed != nil {
		c.operation, revision = upgrade, c.history.nextRevision()
		if c.deployed, err = r.parse(installed.Manifest, installed.Hooks); err != nil {
			return c, &ChartError{r.release.Name, r.release.Source, err}
		}
	}
	if c.why = c.history.outdated(r.release); c.why == "" {
		c.operation, c.target = none, c.deployed
		r.release.Sensitive = true // The revision does not tell where its values came from.
		return c, nil
	}
	if err := r.discover(ctx); err != nil {
		return c, err
	}
	if c.target, c.passwords, err = r.renderStable(ctx, revision); err != nil || r.api == nil {
		return c, err
	}
	if err := r.keepCertificates(ctx, &c, revision); err != nil {
		return c, err
	}
	live, err := findAll(ctx, r.api, c.target.all())
	if err != nil {
		return c, err
	}
	if err := r.checkOwners(slices.Concat(c.target.objects, c.target.hooksOf(c.operation.hookEvents())), live); err != nil {
		return c, err
	}
	switch {
	case len(c.history) == 0 && appliedWithoutRelease(live):
		err = r.migrate(ctx, &c, live)
	case installed != nil && installed.Labels[migratedLabel] != "":
		err = r.pin(ctx, &c, revision, live)
	}
	return c, err
}

// checkOwners refuses to take objects from a release that clusterctl does not manage.
func (r *renderer) checkOwners(objects []resource.Manifest, live liveObjects) error {
	for _, m := range objects {
		if o := live[m.Key()]; o != nil && !kube.Owned(o) && kube.ReleaseOf(o) != "" && kube.ReleaseOf(o) != r.release.Title() {
			return &ChartError{r.release.Name, r.release.Source, remedy.With(fmt.Errorf("%s belongs to Helm release %s", m.Title(), kube.ReleaseOf(o)),
				remedy.Do("to adopt that release, use its name and namespace in the spec"))}
		}
	}
	return nil
}
