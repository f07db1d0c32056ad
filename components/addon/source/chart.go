package source

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Chart returns a chart's namespace, the objects in its crds/ directories, and last its resource.Release. The CRDs are
// ordinary objects because Helm never upgrades them. Templates are rendered later, against the cluster.
//
// No error contains a secret value.
func (r Reader) Chart(ctx context.Context, c spec.Chart) ([]resource.Resource, error) {
	out, err := r.chart(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("chart %s: %w", c.Chart, Quiet(err))
	}
	return out, nil
}

func (r Reader) chart(ctx context.Context, c spec.Chart) ([]resource.Resource, error) {
	release, err := r.release(c)
	if err != nil {
		return nil, err
	}
	loaded, err := r.open(ctx, c)
	if err != nil {
		return nil, err
	}
	release.Chart = loaded.Name() + "-" + loaded.Metadata.Version
	release.SkipSchema = r.Private != nil && !selfContained(loaded)
	for _, f := range loaded.Raw {
		release.Files = append(release.Files, resource.ChartFile{Name: f.Name, Data: f.Data})
	}
	slices.SortFunc(release.Files, func(a, b resource.ChartFile) int { return cmp.Compare(a.Name, b.Name) })
	if err := r.installable(c, loaded, release.Redacted); err != nil {
		return nil, err
	}
	crds, err := foundations(loaded)
	if err != nil {
		return nil, err
	}
	for _, o := range crds {
		if o.GetKind() == "CustomResourceDefinition" {
			release.CRDs = append(release.CRDs, o.GetName())
		}
	}
	out, err := r.finish(crds, c.Namespace)
	for i, o := range out {
		if m := o.(resource.Manifest); m.Object.GetKind() != "Namespace" {
			m.Shared = true
			out[i] = m
		}
	}
	return append(out, release), err
}

// installable removes the subcharts that the values disable, and checks what remains.
func (r Reader) installable(c spec.Chart, loaded *chart.Chart, valuesJSON []byte) error {
	if loaded.Metadata.Type == "library" {
		return errors.New("a library chart cannot be installed")
	}
	if wants := loaded.Metadata.KubeVersion; wants != "" && !chartutil.IsCompatibleRange(wants, r.Kubernetes) {
		return fmt.Errorf("the chart requires Kubernetes %s, but the spec has %s", wants, r.Kubernetes)
	}
	var values map[string]any
	if err := json.Unmarshal(valuesJSON, &values); err != nil {
		return err
	}
	if err := chartutil.ProcessDependencies(loaded, values); err != nil {
		return err
	}
	var missing []string
	for _, d := range loaded.Metadata.Dependencies {
		if !slices.ContainsFunc(loaded.Dependencies(), func(have *chart.Chart) bool { return have.Name() == d.Name }) {
			missing = append(missing, d.Name)
		}
	}
	if len(missing) > 0 {
		return remedy.With(fmt.Errorf("dependencies are missing from the chart's charts/ subdirectory: %s", strings.Join(missing, ", ")),
			"download them: helm dependency build %s", spec.JoinPath(r.Dir, c.Chart))
	}
	return nil
}

func (r Reader) open(ctx context.Context, c spec.Chart) (*chart.Chart, error) {
	if c.IsRemote() {
		archive, err := r.download(ctx, c)
		if err != nil {
			return nil, err
		}
		return loader.LoadArchive(bytes.NewReader(archive))
	}
	path := spec.JoinPath(r.Dir, c.Chart)
	if info, err := os.Stat(path); err == nil && !info.IsDir() && !info.Mode().IsRegular() { // Helm checks the files in a directory.
		return nil, spec.CheckRegular(path)
	}
	out, err := loader.Load(path)
	if missing, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrNotExist) {
		err = remedy.With(fmt.Errorf("the local path %q does not exist", missing.Path), "for a chart in a repository, set the fields \"repo\" (repository URL), \"chart\" (chart name) and \"version\"")
	}
	return out, err
}

// foundations returns the objects in crds/ of a chart and of those that it depends on.
func foundations(c *chart.Chart) ([]object, error) {
	files := c.CRDObjects() // those of the charts that it depends on come in any order
	slices.SortFunc(files, func(a, b chart.CRD) int { return strings.Compare(a.Filename, b.Filename) })
	var out []object
	for _, f := range files {
		objects, err := documents(f.Filename, f.File.Data)
		if err != nil {
			return nil, err
		}
		out = append(out, objects...)
	}
	for i := range out {
		out[i].turn, out[i].spare = foundation, true
	}
	return out, nil
}
