package helm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"text/template"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/engine"
	release "helm.sh/helm/v4/pkg/release/v1"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
)

// ChartError reports that a chart cannot be used with its values. It contains no secret value.
type ChartError struct {
	Release, Chart string
	Err            error
}

func (e *ChartError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("chart %s: %v", e.Chart, e.Err))
}
func (e *ChartError) Unwrap() error { return e.Err }

// rendering is the content of a revision.
type rendering struct {
	manifest string
	hooks    []*release.Hook
	objects  []resource.Manifest
	// hookObjects has the objects of the hooks by event, in the order in which Helm creates them.
	hookObjects map[release.HookEvent][]resource.Manifest
}

// all returns the objects, including those of hooks.
func (r rendering) all() []resource.Manifest {
	out := slices.Clone(r.objects)
	for _, event := range slices.Sorted(maps.Keys(r.hookObjects)) {
		out = append(out, r.hookObjects[event]...)
	}
	return out
}

// hooksOf returns the objects of the hooks of the given events.
func (r rendering) hooksOf(events ...release.HookEvent) []resource.Manifest {
	var out []resource.Manifest
	for _, event := range events {
		out = append(out, r.hookObjects[event]...)
	}
	return out
}

// renderer predicts what Helm will render. Helm's dry run cannot: it needs a running cluster that already has all CRDs.
type renderer struct {
	api     *kube.Client  // nil if the cluster cannot be queried
	reader  source.Reader // knows the objects of earlier add-ons
	release resource.Release
	// modelled is the history if api is nil.
	modelled history

	capabilities *common.Capabilities
	lookup       func(apiVersion, kind, namespace, name string) (map[string]any, error)
	missed       []reference // lookups that found nothing
	lookedUp     []string    // values of the Secrets that lookups found
	certificates certificates
	lookupErr    error // of a lookup that the API server did not answer
}

// reference is the target of a lookup. An empty name stands for all objects of the kind.
type reference struct{ kind, name string }

func (r *renderer) discover(ctx context.Context) (err error) {
	var served []string
	if r.api != nil {
		conn, err := connect(ctx, r.api)
		if err != nil {
			return err
		}
		if served, err = action.GetVersionSet(conn.discovery); err != nil {
			return err
		}
		r.lookup = engine.NewLookupFunction(conn.config) //nolint:staticcheck // the only way to observe Helm's own lookups
	}
	r.capabilities, err = r.reader.Capabilities(served)
	return err
}

// observedLookup is the template function lookup. A kind that is not served yet has no objects.
func (r *renderer) observedLookup(apiVersion, kind, namespace, name string) (found map[string]any, err error) {
	if r.lookup != nil {
		if found, err = r.lookup(apiVersion, kind, namespace, name); err != nil && !apierrors.IsNotFound(err) {
			if unanswered(err) {
				r.lookupErr = err
			}
			return nil, err
		}
	}
	if len(found) == 0 || name == "" {
		r.missed = append(r.missed, reference{kind, name})
	}
	r.release.Sensitive = r.release.Sensitive || len(found) > 0
	if kind == "Secret" {
		r.lookedUp = append(r.lookedUp, secretValues(found)...)
	}
	if found == nil {
		found = map[string]any{}
	}
	return found, nil
}

// unanswered tells a failure of the API server or the network from a lookup with invalid arguments.
func unanswered(err error) bool {
	_, status := errors.AsType[*apierrors.StatusError](err)
	_, network := errors.AsType[*url.Error](err)
	return status || network
}

// load returns a new copy of the chart and the values, because Helm modifies both.
func load(r resource.Release, valuesJSON []byte) (*chart.Chart, common.Values, error) {
	return source.Templates{Files: r.Files, Values: valuesJSON}.Load()
}

// render renders an install if revision is 1, and otherwise an upgrade.
func (r *renderer) render(ctx context.Context, revision int, funcs template.FuncMap) (rendering, error) {
	out, err := r.renderValues(ctx, r.release.Values, revision, r.certificates.replay(funcs))
	if err := cmp.Or(ctx.Err(), r.lookupErr); err != nil {
		return out, redact(r.release, err)
	}
	if len(r.release.Secrets) > 0 {
		err = r.guardSecrets(ctx, revision, out, err)
	}
	if err != nil {
		return out, &ChartError{r.release.Name, r.release.Source, mask(source.Quiet(err), r.lookedUp)}
	}
	return out, nil
}

// renderValues renders a chart once.
func (r *renderer) renderValues(ctx context.Context, valuesJSON []byte, revision int, funcs template.FuncMap) (rendering, error) {
	all := template.FuncMap{"lookup": r.observedLookup}
	maps.Copy(all, funcs)
	files, err := r.templates(valuesJSON, revision).Render(ctx, all)
	if err != nil {
		return rendering{}, err
	}
	return r.assemble(files)
}

func (r *renderer) templates(valuesJSON []byte, revision int) source.Templates {
	return source.Templates{
		Files: r.release.Files, Values: valuesJSON, Kubernetes: r.reader.Kubernetes, APIVersions: r.capabilities.APIVersions, SkipSchema: r.release.Missing != nil,
		Release: common.ReleaseOptions{Name: r.release.Name, Namespace: r.release.Namespace, Revision: revision, IsInstall: revision == 1, IsUpgrade: revision > 1},
	}
}

// assemble turns the output of a chart's templates into a revision.
func (r *renderer) assemble(files map[string]string) (rendering, error) {
	maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasSuffix(name, "NOTES.txt") })
	hooks, documents, err := releaseutil.SortManifests(files, nil, releaseutil.InstallOrder)
	if err != nil {
		return rendering{}, err
	}
	var manifest strings.Builder
	for _, d := range documents {
		manifest.WriteString("---\n# Source: " + d.Name + "\n" + d.Content + "\n")
	}
	out, err := r.parse(manifest.String(), hooks)
	if err != nil {
		for _, d := range documents { // name the template
			if _, err := source.Objects(d.Name+" as rendered", []byte(d.Content)); err != nil {
				return out, err
			}
		}
	}
	return out, err
}

// parse reads the objects of a rendered or stored revision.
func (r *renderer) parse(manifest string, hooks []*release.Hook) (out rendering, err error) {
	out = rendering{manifest: manifest, hooks: hooks, hookObjects: map[release.HookEvent][]resource.Manifest{}}
	if out.objects, err = r.reader.Rendered("manifest of release "+r.release.Title(), manifest, r.release.Namespace); err != nil {
		return out, err
	}
	ordered := slices.SortedStableFunc(slices.Values(hooks), func(a, b *release.Hook) int {
		return cmp.Or(cmp.Compare(a.Weight, b.Weight), cmp.Compare(a.Name, b.Name))
	})
	for _, h := range ordered {
		// Helm validates a hook when it runs it, so an invalid test hook does not prevent an install.
		objects, _ := r.reader.Rendered(h.Path, h.Manifest, r.release.Namespace)
		for _, event := range h.Events {
			out.hookObjects[event] = append(out.hookObjects[event], objects...)
		}
	}
	return out, nil
}
