package cli

import "testing"

// addFiles gives the request a base, a values file, a chart with a CRD, and a plain manifest.
func (r *request) addFiles() map[string]string {
	files := map[string]string{
		"base.yaml": "spec:\n  addons:\n    manifests: [{name: plain, path: plain.yaml}]\n" +
			"    charts: [{name: app, chart: ./app, valuesFiles: [values.yaml], values: {a: &a [1.5, 12345678901], b: *a}}]\n",
		"dev.yaml":               "extends: base.yaml\n" + r.spec,
		"values.yaml":            "\ufeffsize: &size 12345678901\r\ncopy: *size\r\n",
		"plain.yaml":             "apiVersion: v1\nkind: Service\nmetadata: {name: plain}\nspec: {clusterIP: None, ports: [{port: 80}]}\n",
		"app/Chart.yaml":         "apiVersion: v2\nname: app\nversion: 1.0.0\n",
		"app/crds/a.yaml":        "# none yet\n",
		"app/templates/all.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app}\ndata: {values: {{ toJson .Values | quote }}}\n",
	}
	for name, text := range files {
		r.write("clusters/"+name, text)
	}
	return files
}

func TestPlanReportsFilePositions(t *testing.T) {
	r := newRequest(t)
	valid := r.addFiles()
	for _, c := range []struct{ file, text, says string }{
		{"dev.yaml", "", "dev.yaml:1: the file contains no cluster spec"},
		{"base.yaml", "spec:\n  network:\n    cnii: none\n", "base.yaml:3: spec.network.cnii: unknown field"},
		{"base.yaml", "spec:\n  a: b\n  c: *d\n", "base.yaml:3: invalid YAML: an alias refers to an unknown anchor"},
		{"values.yaml", "a: b\nc: d: e\n", "values.yaml: cannot unmarshal yaml document: error converting YAML to JSON: yaml: line 2"},
		{"values.yaml", "a: b\nc: &c [*c]\n", "values.yaml:2: a YAML anchor contains an alias to itself"},
		{"plain.yaml", "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: 1\n", "plain.yaml: line 6: ConfigMap a: data.a must be a string"},
		{"app/crds/a.yaml", "\n\nkind: A\n", "a.yaml: line 3: apiVersion or kind is missing"},
	} {
		r.write("clusters/"+c.file, c.text)
		r.expect("plan clusters/dev.yaml", exitUsage, c.says)
		r.write("clusters/"+c.file, valid[c.file])
	}
}
