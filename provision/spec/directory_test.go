package spec_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"sigs.k8s.io/yaml"

	"clusterctl/provision/spec"
)

func TestDirectoryLosesNoSpecSilently(t *testing.T) {
	plain := local("")
	asJSON, err := yaml.YAMLToJSON([]byte(plain))
	succeed(t, err)
	with := func(old, replacement string) string { return strings.ReplaceAll(plain, old, replacement) }
	specs := tree{
		"plain.yaml": plain, "crlf.yml": with("\n", "\r\n"), "bom.yaml": "\ufeff" + plain, "utf16.yaml": inUTF16(plain), "a.json": string(asJSON),
		"indented.yaml": "  " + with("\n", "\n  "), "upper.YAML": plain, "key.yaml": with("apiVersion", "apiversion"), "group.yaml": with("clusterctl/", "clusterctl.io/"),
		"version.yaml": with("clusterctl/", ""), "second.yaml": "a: b\n---\n" + plain, "broken.yaml": inUTF16(plain + "}"), "fenced.yaml": "```\n" + plain,
		"latin1.yaml": "# caf\xe9\n" + plain, "child.json": `{"extends": "base.yaml", "metadata": {"name": "a"}}`,
	}
	all := tree{
		"base.yaml": commonBase, "empty.yaml": "", "values.yaml": "text: |\n  apiVersion: clusterctl/v1alpha1\n", "template.yaml": "{{ a }}: }", "tsconfig.json": `{"extends": "a"}`,
		"database.yaml": "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nmetadata: {name: a}", "nameless.yaml": "extends: base.yaml", "orphan.yaml": "metadata: {name: a}",
		"no-mark.yaml": inUTF16(plain)[2:],
	}
	maps.Copy(all, specs)
	all.enter(t)
	succeed(t, syscall.Mkfifo("pipe.yaml", 0o600))
	found, err := spec.Find(".")
	if want := slices.Sorted(maps.Keys(specs)); err != nil || !slices.Equal(found.Specs, want) {
		t.Errorf("found %v, want %v; error %v", found.Specs, want, err)
	}
	var skipped []string
	for _, s := range found.Skipped {
		skipped = append(skipped, s.Path)
	}
	if want := []string{"database.yaml", "empty.yaml", "nameless.yaml", "no-mark.yaml", "orphan.yaml", "pipe.yaml"}; !slices.Equal(skipped, want) {
		t.Errorf("skipped %v, want %v", found.Skipped, want)
	}
}

func TestShownSpecMeansTheSameInBothFormats(t *testing.T) {
	tree{"c.yaml": local(`  host: {files: [{path: /etc/a, content: 1.30, mode: 0644}], sysctls: {vm.swappiness: 10}}
  addons: {charts: [{name: a, chart: ./a, values: {a: no, b: "no", c: 2024-01-01, 80: [on]}}]}
`)}.enter(t)
	for _, asJSON := range []bool{false, true} {
		text, err := spec.Show("c.yaml", spec.ShowOptions{JSON: asJSON})
		succeed(t, err, os.WriteFile("shown", text, 0o600))
		if loadedJSON(t, "shown") != loadedJSON(t, "c.yaml") {
			t.Errorf("another spec was printed:\n%s", text)
		}
	}
}
