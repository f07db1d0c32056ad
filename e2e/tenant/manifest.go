package tenant

import (
	"io/fs"
	"maps"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/loader/archive"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"sigs.k8s.io/yaml"
)

// Manifest renders the chart, for a cluster that clusterctl does not manage.
func (v Values) Manifest() ([]byte, error) {
	var files []*archive.BufferedFile
	err := fs.WalkDir(chart, "chart", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := chart.ReadFile(path)
		files = append(files, &archive.BufferedFile{Name: strings.TrimPrefix(path, "chart/"), Data: data})
		return err
	})
	if err != nil {
		return nil, err
	}
	loaded, err := loader.LoadFiles(files)
	if err != nil {
		return nil, err
	}
	var values map[string]any
	if err := yaml.Unmarshal([]byte(v.yaml()), &values); err != nil {
		return nil, err
	}
	input, err := util.ToRenderValues(loaded, values, common.ReleaseOptions{Name: "tenant"}, nil)
	if err != nil {
		return nil, err
	}
	rendered, err := engine.Render(loaded, input)
	if err != nil {
		return nil, err
	}
	var out []byte
	for _, name := range slices.Sorted(maps.Keys(rendered)) {
		out = append(out, "\n---\n"+rendered[name]...)
	}
	return out, nil
}
