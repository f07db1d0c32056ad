package source

import (
	"context"
	"encoding/json"
	"text/template"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/loader/archive"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/engine"

	"clusterctl/components/resource"
)

// Templates is everything that the templates of a chart can read, apart from the results of their functions.
type Templates struct {
	Files       []resource.ChartFile
	Values      []byte // JSON
	Release     common.ReleaseOptions
	Kubernetes  string
	APIVersions []string
	SkipSchema  bool
}

// Load returns a new copy of the chart and the values, because Helm modifies both.
func (t Templates) Load() (*chart.Chart, common.Values, error) {
	files := make([]*archive.BufferedFile, len(t.Files))
	for i, f := range t.Files {
		files[i] = &archive.BufferedFile{Name: f.Name, Data: f.Data}
	}
	var values common.Values
	if err := json.Unmarshal(t.Values, &values); err != nil {
		return nil, nil, err
	}
	loaded, err := loader.LoadFiles(files)
	return loaded, values, err
}

// Render returns the output of each template of the chart. funcs replace Helm's functions.
func (t Templates) Render(ctx context.Context, funcs template.FuncMap) (map[string]string, error) {
	loaded, values, err := t.Load()
	if err != nil {
		return nil, err
	}
	if err := chartutil.ProcessDependencies(loaded, values); err != nil {
		return nil, err
	}
	capabilities, err := Reader{Kubernetes: t.Kubernetes}.Capabilities(t.APIVersions)
	if err != nil {
		return nil, err
	}
	input, err := util.ToRenderValuesWithSchemaValidation(loaded, values, t.Release, capabilities, t.SkipSchema)
	if err != nil {
		return nil, err
	}
	return engine.Engine{CustomTemplateFuncs: funcs}.RenderWithContext(ctx, loaded, input)
}
