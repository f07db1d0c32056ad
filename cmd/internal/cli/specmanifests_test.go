package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cmd/internal/view"
)

func TestSpecValidateChecksTheManifestsThatExist(t *testing.T) {
	example, err := os.ReadFile("../../../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const namespace = "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: pay\n  labels:\n    cost-centre: "
	for _, c := range []struct{ path, text, want string }{
		{"a.yaml", namespace + "4711", "a.yaml: line 6: Namespace pay: metadata.labels.cost-centre must be a string, not a number; put the value in quotes"},
		{"a.yaml", namespace + "'4711'", ""},
		{"generated.yaml", "", ""},
		{"kustomization.yaml", "", ""},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"cluster.yaml":       string(example) + "  addons: {manifests: [{name: pay, path: " + c.path + "}]}\n",
			"a.yaml":             c.text,
			"kustomization.yaml": "resources: [generated.yaml]",
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := validateSpecs(Streams{Out: io.Discard}, view.JSON, []string{filepath.Join(dir, "cluster.yaml")})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: error %v", c, err)
		}
	}
}
