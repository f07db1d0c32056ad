package source

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"clusterctl/provision/spec"
)

const appChart = "apiVersion: v2\nname: app\nversion: 1.0.0\n"

// fileTree returns a new directory with files and symbolic links.
func fileTree(t *testing.T, files, links map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for name, target := range links {
		if err := os.Symlink(target, filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func rawFiles(c *chart.Chart) (out []string) {
	for _, f := range c.Raw {
		out = append(out, f.Name+": "+string(f.Data))
	}
	return slices.Sorted(slices.Values(out))
}

func TestLocalChartHasTheFilesThatHelmLoads(t *testing.T) {
	dir := fileTree(t, map[string]string{
		".clusterctl/app/Chart.yaml":            appChart,
		".clusterctl/app/.helmignore":           "*.md\ndocs/\n/top\n",
		".clusterctl/app/README.md":             "ignored",
		".clusterctl/app/docs/a":                "ignored",
		".clusterctl/app/top":                   "ignored",
		".clusterctl/app/files/top":             "\ufeffwith a byte order mark",
		".clusterctl/app/files/docs":            "not a directory",
		".clusterctl/app/templates/.hidden":     "ignored",
		".clusterctl/app/templates/a.yaml":      "text",
		".clusterctl/app/charts/sub/Chart.yaml": "apiVersion: v2\nname: sub\nversion: 1.0.0\n",
		".clusterctl/shared/b.yaml":             "linked",
	}, map[string]string{".clusterctl/app/templates/shared": "../../shared"}) + "/.clusterctl/app"
	want, err := loader.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Reader{}.loadDirectory(dir)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(rawFiles(got), rawFiles(want)) {
		t.Errorf("got %q\nwant %q", rawFiles(got), rawFiles(want))
	}
}

func TestLocalChartLeavesOutTheStateAndTheSecretsOfTheSpec(t *testing.T) {
	root := fileTree(t, map[string]string{
		"app/Chart.yaml":                      appChart,
		"app/dev.yaml":                        "extends: base.yaml\n",
		"app/base.yaml":                       "spec: {}\n",
		"app/password":                        "secret",
		"app/.git/config":                     "secret",
		"app/.clusterctl/dev/secrets":         "secret",
		"app/other/.clusterctl/prod/secrets":  "secret",
		"elsewhere/.clusterctl/stage/secrets": "secret",
	}, map[string]string{"app/state": "../elsewhere/.clusterctl/stage", "app/keys": ".clusterctl/dev/secrets", "app/alias": "password"})
	c := &spec.Cluster{File: root + "/app/dev.yaml"}
	c.Spec.Addons.Charts = []spec.Chart{{Credentials: &spec.Credentials{PasswordPath: "password"}}}
	got, err := ReaderOf(c).load(t.Context(), spec.Chart{Chart: "."})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"Chart.yaml: " + appChart}; !slices.Equal(rawFiles(got), want) {
		t.Errorf("got %q, want %q", rawFiles(got), want)
	}
}
