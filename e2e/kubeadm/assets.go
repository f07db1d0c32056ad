package kubeadm

import (
	"bytes"
	"embed"
	"text/template"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
)

//go:embed assets
var assets embed.FS

// render executes a template in the assets directory.
func render(name string, data any) ([]byte, error) {
	t, err := template.New(name).Option("missingkey=error").ParseFS(assets, "assets/"+name)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = t.Execute(&out, data)
	return out.Bytes(), err
}

// asset is a template and the path of its output on a host.
type asset struct{ name, path string }

func renderFiles(data any, list ...asset) ([]host.File, error) {
	var files []host.File
	for _, a := range list {
		text, err := render(a.name, data)
		if err != nil {
			return nil, err
		}
		files = append(files, hosttest.Content(a.path, 0o644, text))
	}
	return files, nil
}
