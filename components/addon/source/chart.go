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

	helmarchive "helm.sh/helm/v4/pkg/chart/loader/archive"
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
	loaded, err := r.load(ctx, c)
	if err != nil {
		return nil, err
	}
	release.Chart = loaded.Name() + "-" + loaded.Metadata.Version
	for _, f := range loaded.Raw {
		release.Files = append(release.Files, resource.ChartFile{Name: f.Name, Data: f.Data})
	}
	slices.SortFunc(release.Files, func(a, b resource.ChartFile) int { return cmp.Compare(a.Name, b.Name) })
	if err := r.installable(loaded, c, release.Redacted); err != nil {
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

func (r Reader) load(ctx context.Context, c spec.Chart) (*chart.Chart, error) {
	if c.IsRemote() && r.Unavailable != nil {
		return r.loadPublic(ctx, c)
	}
	if c.IsRemote() {
		archive, err := r.download(ctx, c)
		if err != nil {
			return nil, err
		}
		return loader.LoadArchive(bytes.NewReader(archive))
	}
	path := spec.JoinPath(r.Dir, c.Chart)
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, remedy.With(fmt.Errorf("the local path %q does not exist", path), remedy.Do("for a chart in a repository, set the fields \"repo\" (repository URL), \"chart\" (chart name) and \"version\""))
	case err == nil && info.IsDir():
		return r.loadDirectory(path)
	}
	if err := spec.CheckRegular(path); err != nil {
		return nil, err
	}
	return loader.LoadFile(path)
}

// loadPublic returns a remote chart that anyone can download, or else a placeholder that changes with the chart's address.
func (r Reader) loadPublic(ctx context.Context, c spec.Chart) (*chart.Chart, error) {
	why := errors.New("it needs credentials")
	if c.Credentials == nil {
		var packed []byte
		if packed, why = r.download(ctx, c); why == nil {
			return loader.LoadArchive(bytes.NewReader(packed))
		}
	}
	r.Unavailable(c, why)
	return loader.LoadFiles([]*helmarchive.BufferedFile{
		{Name: "Chart.yaml", Data: []byte("{apiVersion: v2, name: placeholder, version: 0.0.0}")},
		{Name: "address", Data: fmt.Appendln(nil, c.Repo, c.Chart, c.Version, c.Digest)},
	})
}

// installable removes the subcharts that the values disable, and checks what remains.
func (r Reader) installable(loaded *chart.Chart, c spec.Chart, valuesJSON []byte) error {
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
			remedy.Do("download them").Run("helm", "dependency", "build", spec.JoinPath(r.Dir, c.Chart)))
	}
	return nil
}

// foundations returns the objects in crds/ of a chart and of those that it depends on.
func foundations(loaded *chart.Chart) ([]object, error) {
	files := loaded.CRDObjects()
	slices.SortFunc(files, func(a, b chart.CRD) int { return cmp.Compare(a.Filename, b.Filename) })
	var out []object
	for _, f := range files {
		text, err := spec.DecodeText(f.File.Data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Filename, err)
		}
		objects, err := parseFile(f.Filename, text)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			o.turn, o.spare = foundation, true
			out = append(out, o)
		}
	}
	return out, nil
}
