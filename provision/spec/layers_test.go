package spec_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/provision/spec"
)

// tree maps paths to their content.
type tree map[string]string

// enter writes the files to a new working directory.
func (f tree) enter(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range f {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

// loadedJSON returns a valid spec with its defaults.
func loadedJSON(t *testing.T, path string) string {
	t.Helper()
	c, err := spec.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.MarshalIndent(c, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// commonBase has six lines, and ends below "spec:".
const commonBase = `apiVersion: clusterctl/v1alpha1
kind: Cluster
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  controlPlane: {replicas: 1}
`

// dev returns a cluster that extends base.yaml. The lines start on line 3.
func dev(lines string) string { return "extends: base.yaml\nmetadata: {name: dev}\n" + lines }

// flat returns commonBase as a cluster.
func flat(lines string) string { return "metadata: {name: dev}\n" + commonBase + lines }

func TestLayersEqualTheFlatSpec(t *testing.T) {
	for name, f := range map[string]tree{
		"maps and named lists merge": {
			"base.yaml": commonBase + "  workers: [{name: a, replicas: 1, labels: {x: '1', y: '1'}}, {name: b, replicas: 1}]\n  host: {files: [{path: /etc/a, content: one, mode: '0755'}]}",
			"dev.yaml":  dev("spec:\n  workers: [{name: c, replicas: 3}, {name: a, labels: {y: 1.30}}]\n  host: {files: [{path: /etc/a, content: '$HOME ${X} {{ .y }}'}]}"),
			"flat.yaml": flat("  workers: [{name: a, replicas: 1, labels: {x: '1', y: '1.30'}}, {name: b, replicas: 1}, {name: c, replicas: 3}]\n" +
				"  host: {files: [{path: /etc/a, content: '$HOME ${X} {{ .y }}', mode: '0755'}]}"),
		},
		"a file that names every entry sets the order": {
			"base.yaml": commonBase + "  workers: [{name: b, replicas: 2}]",
			"dev.yaml":  dev("spec: {workers: [{name: a, replicas: 1}, {name: b}]}"),
			"flat.yaml": flat("  workers: [{name: a, replicas: 1}, {name: b, replicas: 2}]"),
		},
		"other lists are replaced": {
			"base.yaml": commonBase + "  host: {packages: [a1, b1], modules: [c1]}\n  addons: {charts: [{name: a, chart: a, values: {env: [{name: A}], keep: 1, drop: 1}}]}",
			"dev.yaml":  dev("spec:\n  host: {packages: [c1], modules: []}\n  addons: {charts: [{name: a, values: {env: [{name: B}], drop: null, other: null}}]}"),
			"flat.yaml": flat("  host: {packages: [c1]}\n  addons: {charts: [{name: a, chart: a, values: {env: [{name: B}], keep: 1, drop: null, other: null}}]}"),
		},
		"fields and entries are removed": {
			"base.yaml": commonBase + "  workers: [{name: a, replicas: 1, labels: {example.com/x: a, y: b}}, {name: gpu, replicas: 1}, {name: gpu2, replicas: 1, labels: {a: b}}]\n" +
				"  host: {packages: [a1, b1], files: [{path: /etc/a.conf, content: a}]}\n  addons: {ingress: traefik}",
			"dev.yaml": dev("remove:\n- spec.workers[gpu2]\n- spec.workers[gpu]\n- spec.workers[a].labels[example.com/x]\n- spec.host.packages[a1]\n- spec.host.files[/etc/a.conf]\n- spec.addons.ingress\n" +
				"spec: {workers: [{name: gpu2, replicas: 2}]}"),
			"flat.yaml": flat("  workers: [{name: a, replicas: 1, labels: {y: b}}, {name: gpu2, replicas: 2}]\n  host: {packages: [b1]}"),
		},
		"a key without content inherits": {
			"base.yaml": commonBase + "  addons: {ingress: traefik}",
			"dev.yaml":  dev("spec:\n  addons:\n    # ingress: none\n  network:\n"),
			"flat.yaml": flat("  addons: {ingress: traefik}"),
		},
		"a change does not reach the aliases of a base": {
			"base.yaml": commonBase + "  workers: [&a {name: a, replicas: 1, labels: &l {x: a}}, {<<: *a, name: b}, {name: c, replicas: 1, labels: *l}]",
			"dev.yaml":  dev("remove: ['spec.workers[c].labels.x']\nspec: {workers: [{name: a, labels: {x: b}}]}"),
			"flat.yaml": flat("  workers: [{name: a, replicas: 1, labels: {x: b}}, {name: b, replicas: 1, labels: {x: a}}, {name: c, replicas: 1}]"),
		},
		"a shared base is merged once, and later bases win": {
			"base.yaml": commonBase + "  workers: [{name: a, replicas: 1, labels: {x: base, y: base, z: base}}]",
			"one.yaml":  "extends: base.yaml\nremove: ['spec.workers[a].labels.z']\nspec: {workers: [{name: a, labels: {x: one, y: one}}]}",
			"two.yaml":  "extends: ./base.yaml\nremove: ['spec.workers[a].labels.z']\nspec: {workers: [{name: a, labels: {y: two}}]}",
			"dev.yaml":  "extends: [one.yaml, two.yaml]\nmetadata: {name: dev}",
			"flat.yaml": flat("  workers: [{name: a, replicas: 1, labels: {x: one, y: two}}]"),
		},
		"paths are relative to their own file": {
			"shared/deep/root.yaml": commonBase + "  host: {files: [{path: /etc/a, source: a.conf}, {path: /etc/b, source: /srv/b}, {path: /etc/c, source: ~/c}]}",
			"shared/base.yaml": "extends: deep/root.yaml\nspec:\n  addons:\n    manifests: [{name: m, path: ../m}]\n" +
				"    charts: [{name: a, chart: a, valuesFiles: [a.yaml], values: {caPath: x}}, {name: b, chart: b}, {name: c, chart: 'oci://example.com/c:1.0.0'}]\n" +
				"  upgradePolicy:\n    hooks: {beforeDrain: {command: [./drain.sh, a/b]}, afterUncordon: {command: [../back.sh]}}\n    checks: [{name: a, command: [kubectl]}]",
			"dev.yaml": "extends: shared/base.yaml\nmetadata: {name: dev}\nspec: {addons: {charts: [{name: b, repo: 'https://example.com', version: 1.0.0, caPath: ./ca.pem}]}}",
			"flat.yaml": flat("  host: {files: [{path: /etc/a, source: shared/deep/a.conf}, {path: /etc/b, source: /srv/b}, {path: /etc/c, source: ~/c}]}\n  addons:\n    manifests: [{name: m, path: m}]\n" +
				"    charts: [{name: a, chart: shared/a, valuesFiles: [shared/a.yaml], values: {caPath: x}}, {name: b, chart: b, repo: 'https://example.com', version: 1.0.0, caPath: ./ca.pem}, {name: c, chart: 'oci://example.com/c:1.0.0'}]\n" +
				"  upgradePolicy:\n    hooks: {beforeDrain: {command: [shared/drain.sh, a/b]}, afterUncordon: {command: [./back.sh]}}\n    checks: [{name: a, command: [kubectl]}]"),
		},
		"whitespace is kept": {
			"base.yaml": commonBase + "  host:\n    files:\n    - {path: /etc/a, content: \"\\n  a\\n\"}\n    - {path: /etc/b, content: \"a \\n\\tb\\n\\n\"}\n    - path: /etc/c\n      content: >\n        a\n        b\n          c\n        d\n",
			"dev.yaml":  dev(""),
			"flat.yaml": flat(`  host: {files: [{path: /etc/a, content: "\n  a\n"}, {path: /etc/b, content: "a \n\tb\n\n"}, {path: /etc/c, content: "a b\n  c\nd\n"}]}`),
		},
	} {
		t.Run(name, func(t *testing.T) {
			schema := compileSchema(t)
			f.enter(t)
			want := loadedJSON(t, "flat.yaml")
			if diff := cmp.Diff(want, loadedJSON(t, "dev.yaml")); diff != "" {
				t.Errorf("merged spec (-want +got):\n%s", diff)
			}
			for _, path := range []string{"dev.yaml", "flat.yaml"} {
				for _, sources := range []bool{false, true} {
					shown, err := spec.Show(path, spec.ShowOptions{Sources: sources})
					if err := errors.Join(err, os.WriteFile("shown.yaml", shown, 0o644)); err != nil {
						t.Fatal(err)
					}
					if diff := cmp.Diff(want, loadedJSON(t, "shown.yaml")); diff != "" {
						t.Errorf("shown %s (-want +got):\n%s\n%s", path, diff, shown)
					}
				}
			}
			for path, text := range f {
				if err := schemaError(t, schema, []byte(text)); err != nil && !strings.Contains(text, "# ingress") { // An editor may flag empty keys.
					t.Errorf("the schema refuses %s: %v", path, err)
				}
			}
		})
	}
}

// nested returns a cluster with a chain of bases.
func nested(levels int) tree {
	f := tree{"dev.yaml": "metadata: {name: dev}\nextends: 1.yaml", fmt.Sprint(levels, ".yaml"): commonBase}
	for i := 1; i < levels; i++ {
		f[fmt.Sprint(i, ".yaml")] = fmt.Sprintf("extends: %d.yaml", i+1)
	}
	return f
}

// rejoined returns a nested cluster that extends the middle of its chain first.
func rejoined(levels int) tree {
	f := nested(levels)
	f["dev.yaml"] = "metadata: {name: dev}\nextends: [5.yaml, 1.yaml]"
	return f
}

func TestLayerProblemsNameTheirFileAndLine(t *testing.T) {
	const pool = commonBase + "  workers: [{name: a, replicas: 1}]\n"
	for _, tt := range []struct {
		files tree
		want  string
	}{
		{nested(10), ""},
		{rejoined(10), ""},
		{rejoined(11), "4.yaml:1: extends[0]: the bases are nested more than 10 levels deep; list several bases in one extends field instead"},
		{nested(11), "10.yaml:1: extends[0]: the bases are nested more than 10 levels deep; list several bases in one extends field instead"},
		{tree{"base.yaml": "\nextends: sub/a.yaml", "sub/a.yaml": "extends:\n- ../base.yaml"},
			"sub/a.yaml:2: extends[0]: the files extend each other in a cycle: base.yaml -> sub/a.yaml -> base.yaml; remove one of these references"},
		{tree{"base.yaml": "extends: dev.yaml"}, "base.yaml:1: extends[0]: the files extend each other in a cycle: dev.yaml -> base.yaml -> dev.yaml; remove one of these references"},
		{tree{}, "dev.yaml:1: extends[0]: cannot read the base base.yaml: no such file or directory; write the path of a local file, relative to this file"},
		{tree{"base.yaml/a": ""}, "dev.yaml:1: extends[0]: cannot read the base base.yaml: not a regular file; write the path of a local file, relative to this file"},
		{tree{"base.yaml": "extends: ['']"}, "base.yaml:1: extends[0]: the list entry is empty; fill it in or remove it"},
		{tree{"base.yaml": "extends: {a: b}"}, "base.yaml:1: extends: expected a list, found a mapping"},
		{tree{"base.yaml": "- a"}, "base.yaml:1: expected a mapping of fields, found a list"},
		{tree{"base.yaml": "spec:\n\tnetwork: {}"}, "base.yaml:2: the line is indented with a tab; indent with spaces"},
		{tree{"base.yaml": "spec: &a {host: *a}"}, "base.yaml:1: a YAML anchor contains an alias to itself"},
		{tree{"base.yaml": commonBase + "kind: Cluster"}, "base.yaml:7: kind: is set twice, first on line 2; keep one of them"},
		{tree{"base.yaml": commonBase + "metadata: {name: a}"},
			"base.yaml:7: metadata.name: must not be set in a base; move the shared settings to a file without a name, and extend that file"},
		{tree{"base.yaml": "kind: ConfigMap", "dev.yaml": "extends: base.yaml\n" + flat("")}, `base.yaml:1: kind: must be "Cluster", found "ConfigMap"`},
		{tree{"base.yaml": pool, "dev.yaml": dev("remove:\n- spec.workers[a]\n- spec.workers[b]\nspec: {workers: [{name: b, replicas: 1}]}")},
			`dev.yaml:5: remove[1]: no base sets "spec.workers[b]"; correct the path or delete this entry; put list entries in brackets, as in spec.workers[gpu]`},
		{tree{"base.yaml": pool, "dev.yaml": dev("remove: spec.kubernetes.version")}, "dev.yaml:3: spec.kubernetes.version: is required"},
		{tree{"a.yaml": commonBase + "  addons: {manifests: [{name: m, path: m}]}", "base.yaml": "extends: a.yaml\nremove:\n- spec.addons.manifests[m].path"},
			"base.yaml:3: spec.addons.manifests[0].path: is required"},
		{tree{"base.yaml": pool, "dev.yaml": dev("remove: spec.controlPlane.replicas\nspec: {controlPlane: {replicas: x}}")},
			`dev.yaml:4: spec.controlPlane.replicas: expected a whole number, found "x"`},
		{tree{"base.yaml": commonBase, "dev.yaml": dev("spec: {provider: {ssh: {}}}")},
			"dev.yaml:3: spec.provider: has spec.provider.local in base.yaml:5 and spec.provider.ssh in dev.yaml:3, but only one provider is allowed; " +
				"to remove an inherited provider, list it in the top-level field remove"},
		{tree{"base.yaml": pool, "dev.yaml": dev("spec: {workers: []}")},
			"dev.yaml:3: spec.workers: an empty value does not remove what base.yaml sets; to remove it, list spec.workers in the top-level field remove"},
		{tree{"base.yaml": pool, "dev.yaml": dev("spec: {workers: [{name: a, replicas: null}]}")},
			"dev.yaml:3: spec.workers[a].replicas: an empty value does not remove what base.yaml sets; to remove it, list spec.workers[a].replicas in the top-level field remove"},
		{tree{"base.yaml": pool, "dev.yaml": dev("spec: {workers: !reset []}")}, "dev.yaml:3: spec.workers: explicit YAML tags are not supported; write the plain value, or quote a value that starts with !"},
		{tree{"base.yaml": pool, "dev.yaml": dev("spec:\n  workers:\n  - {name: A, replicas: 2}")},
			"dev.yaml:5: spec.workers[1].name: the pool name a is already used by spec.workers[0].name in base.yaml:7"},
		{tree{"base.yaml": pool, "dev.yaml": dev("spec:\n  workers:\n  - {name: a}\n  - {name: a, replicas: 2}")},
			"dev.yaml:6: spec.workers[1].name: the pool name a is already used by spec.workers[0].name in dev.yaml:5"},
		{tree{"base.yaml": commonBase + "  network: {cny: none}\n  upgradePolicy: {drainTimeout: 0s}", "dev.yaml": dev("spec: {network: {nodeMask: x}}")},
			"dev.yaml:3: spec.network.nodeMask: expected a whole number, found \"x\"\nbase.yaml:7: spec.network.cny: unknown field; did you mean cni?\n" +
				`base.yaml:8: spec.upgradePolicy.drainTimeout: must be a duration from 1s to 24h, got "0s"`},
		{tree{"dev.yaml": "extend: a.yaml\n" + flat("")}, "dev.yaml:1: extend: unknown field; did you mean extends?"},
		{tree{"dev.yaml": commonBase}, "dev.yaml:1: metadata: is required; set metadata.name; if this file is a base, use a spec that extends it"},
	} {
		f := tree{"dev.yaml": dev("")}
		maps.Copy(f, tt.files)
		f.enter(t)
		got := ""
		if _, err := spec.Load("dev.yaml"); err != nil {
			if got = err.Error(); spec.Inspectable(err) != nil {
				t.Errorf("%s: the spec counts as inspectable", got)
			}
		}
		if got != tt.want {
			t.Errorf("got  %s\nwant %s", got, tt.want)
		}
	}
}

// A field that is documented as a local path, but that the merge does not know as one, would name another file.
func TestLayersRebaseEveryDocumentedPath(t *testing.T) {
	type property struct {
		Ref         string `json:"$ref"`
		Type        string
		Description string
		Items       *property
	}
	var schema struct {
		Defs map[string]struct{ Properties map[string]property } `json:"$defs"`
	}
	if err := json.Unmarshal(generateSchema(t), &schema); err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	checked := 0
	var visit func(definition, before, after string)
	visit = func(definition, before, after string) {
		for name, p := range schema.Defs[definition].Properties {
			before, after, value := before+"{"+name+": ", "}"+after, p
			if p.Items != nil {
				before, after, value = before+"[", "]"+after, *p.Items
			}
			if value.Ref != "" {
				visit(filepath.Base(value.Ref), before, after)
				continue
			}
			if value.Type != "string" {
				continue
			}
			want := strings.Contains(strings.ToLower(p.Description), "relative to the spec file") ||
				slices.Contains([]string{"keyPath", "certificateAuthorityPath", "command", "signCommand", "proxyCommand"}, name)
			if got := spec.MergedText(t, before+"x/y"+after); strings.Contains(got, "base/x/y") != want {
				t.Errorf("%s.%s: merged as %s; is a local path: %v", definition, name, got, want)
			}
			checked++
		}
	}
	if visit("Spec", "spec: ", ""); checked < 200 {
		t.Errorf("checked only %d fields", checked)
	}
}

func TestLayersChangeTheSpecDigest(t *testing.T) {
	var digests []string
	for _, more := range []string{"", "  addons: {ingress: traefik}"} {
		tree{"base.yaml": commonBase + more, "dev.yaml": dev("")}.enter(t)
		c, err := spec.Load("dev.yaml")
		if err != nil {
			t.Fatal(err)
		}
		digests = append(digests, c.Hash)
	}
	if digests[0] == digests[1] {
		t.Error("a change to the base keeps the digest")
	}
}

func TestSchemaChecksPartialFiles(t *testing.T) {
	s := compileSchema(t)
	for _, text := range []string{"spec: {network: {cny: none}}", dev("spec: {network: {cni: weave}}"), "extends: {a: b}", "metadata: {name: dev}\nspec: {}"} {
		if schemaError(t, s, []byte(text)) == nil {
			t.Errorf("the schema accepts %s", text)
		}
	}
}
