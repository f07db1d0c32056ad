package source_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"clusterctl/components/addon/source"
	"clusterctl/e2e/golden"
	"clusterctl/provision/spec"
)

func TestFilesOfAFolderAreObjectsInTheOrderOfNeed(t *testing.T) {
	objects, err := source.Reader{Dir: "testdata"}.Manifests(spec.Manifests{Path: "files", Namespace: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/files.golden", text(t, objects))
}

// refused reads a folder with files, which must end with an error.
func refused(t *testing.T, files map[string]string, says string) {
	t.Helper()
	objects, err := source.Reader{Dir: folder(t, files)}.Manifests(spec.Manifests{Path: ".", Namespace: "default"})
	if err == nil || !strings.HasSuffix(err.Error(), says) {
		t.Errorf("%s, error %v, want %s", titles(objects), err, says)
	}
}

func TestWhatIsWrongInAFileIsSaidWithItsPlace(t *testing.T) {
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  containers:\n  - name: a\n"
	const unnamed = "apiVersion: v1\nkind: Secret\n"
	for name, c := range map[string]struct{ text, says string }{
		"no YAML": {secret + "---\n\nkind: [\n", "a.yaml: yaml: line 6: did not find expected node content"},
		"text":    {"hello\n", "a.yaml: line 1: apiVersion or kind is missing"},
		"no kind": {"# one\n---\n\nmetadata: {name: a}\n", "a.yaml: line 4: apiVersion or kind is missing"},
		"no name": {secret + "---\n" + unnamed, "a.yaml: line 5: the Secret has no name"},
		"new names": {unnamed + "metadata: {generateName: a}\n",
			"a.yaml: line 1: the Secret uses generateName, which is not supported; set metadata.name instead"},
		"item": {"apiVersion: v1\nkind: List\nitems: [{kind: A}]\n",
			"a.yaml: line 1, item 1: apiVersion or kind is missing"},
		"numeric label": {secret + "---\napiVersion: example.com/v1\nkind: A\nmetadata: {name: a, labels: {a: b, c: 4711}}\n",
			"a.yaml: line 7: A a: metadata.labels.c must be a string, not a number; put the value in quotes"},
		"label with a space": {"apiVersion: example.com/v1\nkind: A\nmetadata: {name: a, labels: {a: b c}}\n",
			"a.yaml: line 3: A a: metadata.labels.a: " + content.IsLabelValue("b c")[0]},
		"annotation of an item": {"apiVersion: v1\nkind: List\nitems:\n- apiVersion: v1\n  kind: Secret\n  metadata:\n    name: a\n    annotations:\n      a: b\n      a.io/scrape: true\n",
			"a.yaml: line 10: Secret a: metadata.annotations.a.io/scrape must be a string, not a boolean; put the value in quotes"},
		"numeric variable": {pod + "    env:\n    - {name: A, value: a}\n    - {name: B, value: 80}\n",
			"a.yaml: line 9: Pod a: spec.containers[0].env[1].value must be a string, not a number; put the value in quotes"},
		"quoted port":      {pod + "    ports: [{containerPort: '80'}]\n", "line 7: Pod a: spec.containers[0].ports[0].containerPort must be a number, not a string"},
		"map for a list":   {pod + "    env: {A: a}\n", "line 7: Pod a: spec.containers[0].env must be a list, not a map"},
		"fractional port":  {pod + "    livenessProbe: {tcpSocket: {port: 1.5}}\n", "tcpSocket.port is not a valid int32"},
		"numeric password": {secret + "data: {pin: 1234}\n", "line 4: Secret settings: data.pin must be a base64 string, not a number"},
		"boolean value": {secret + "stringData: {a: yes}\n",
			"a.yaml: line 4: Secret settings: stringData.a must be a string, not a boolean; put the value in quotes"},
		"unknown field":          {secret + "dta: {}\n", `a.yaml: line 4: Secret settings: strict decoding error: unknown field "dta"`},
		"text after a separator": {secret + "---" + factory, "a.yaml: line 4: unexpected text on the same line as the document separator (---)"},
		"twice":                  {secret + "---\n" + secret, "a.yaml: line 1; remove one of the two definitions"},
		"nothing":                {"---\n# nothing\n---\n", ": no objects found"},
		"unquoted password":      {secret + "stringData: {password: *hunter2 }\n", "a.yaml: yaml: unknown anchor ..."},
	} {
		t.Run(name, func(t *testing.T) { refused(t, map[string]string{"a.yaml": c.text}, c.says) })
	}
}

func TestAChartAmongManifestsIsSentWhereItBelongs(t *testing.T) {
	refused(t, map[string]string{"Chart.yaml": ""}, " is a Helm chart; list it in spec.addons.charts")
}

func TestAKustomizationIsBuilt(t *testing.T) {
	for _, path := range []string{"overlay", "overlay/kustomization.yaml"} {
		r := source.Reader{Dir: "testdata/kustomization"}
		objects, err := r.Manifests(spec.Manifests{Path: path, Namespace: "default"})
		if err != nil {
			t.Fatal(err)
		}
		golden.Check(t, "testdata/kustomization.golden", text(t, objects))
	}
}

func TestAKustomizationFetchesAndRunsNothing(t *testing.T) {
	const fetches = " does not exist on this machine, and clusterctl does not fetch remote resources; " +
		"correct the path, or download the resource and reference the local copy"
	for name, c := range map[string]struct{ text, says string }{
		"repository":           {"resources:\n- github.com/example/app//a?ref=v1\n", "app//a?ref=v1" + fetches},
		"repository, with SSH": {"components: ['git@github.com:example/app']\n", "git@github.com:example/app" + fetches},
		"base of a base":       {"resources: [base]\n", "base/kustomization.yaml: https://example.com/a.yaml" + fetches},
		"file": {"secretGenerator: [{name: a, files: ['a=https://example.com/a']}]\n",
			"kustomization.yaml: https://example.com/a" + fetches},
		"patch":   {"patches: [{path: 'https://example.com/a'}]\n", "yaml: https://example.com/a" + fetches},
		"program": {"resources: [a.yaml]\ntransformers: [program.yaml]\n", "external plugin 'Program'"},
		"chart":   {"helmCharts: [{name: a, repo: 'https://example.com'}]\n", `must specify --enable-helm`},
		"broken":  {"resources: [\n", "invalid Kustomization: yaml: line 1: did not find expected node content"},
	} {
		t.Run(name, func(t *testing.T) {
			refused(t, map[string]string{
				"kustomization.yaml":      c.text,
				"a.yaml":                  secret,
				"base/kustomization.yaml": "resources: ['https://example.com/a.yaml']\n",
				"program.yaml": "apiVersion: example.com/v1\nkind: Program\n" +
					"metadata: {name: a, annotations: {config.kubernetes.io/function: 'exec: {path: /bin/true}'}}\n",
			}, c.says)
		})
	}
}

func TestAliasesBelowAKustomizationAreLimited(t *testing.T) {
	bomb := "a0: &a0 []\n"
	for i := range 12 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	for name, kustomization := range map[string]string{
		"resource":      "resources: [bomb.yaml]\n",
		"patch":         "resources: [a.yaml]\npatches: [{path: bomb.yaml}]\n",
		"inline patch":  fmt.Sprintf("resources: [a.yaml]\npatches: [{patch: %q}]\n", secret+bomb),
		"inline source": fmt.Sprintf("resources: [a.yaml]\npatchesStrategicMerge: [%q]\n", secret+bomb),
		"kustomization": bomb,
	} {
		t.Run(name, func(t *testing.T) {
			refused(t, map[string]string{"kustomization.yaml": kustomization, "a.yaml": secret, "bomb.yaml": secret + bomb}, "more than 8 MiB; use fewer aliases")
		})
	}
}

// TestTheSchemaOfAKustomizationIsItsOwn: kustomize keeps one for all.
func TestTheSchemaOfAKustomizationIsItsOwn(t *testing.T) {
	files := map[string]string{
		"kustomization.yaml": "resources: [a.yaml]\npatches: [{path: patch.yaml}]\n",
		"a.yaml":             factory + "spec: {halls: [{name: a, size: 1}, {name: b, size: 2}]}\n",
		"patch.yaml":         factory + "spec: {halls: [{name: a, size: 3}]}\n",
		"schema.json": `{"definitions": {"Factory": {
			"type": "object", "x-kubernetes-group-version-kind": [{"group": "example.com", "version": "v1", "kind": "Factory"}],
			"properties": {"spec": {"type": "object", "properties": {"halls": {
				"type": "array", "items": {"type": "object"},
				"x-kubernetes-patch-merge-key": "name", "x-kubernetes-patch-strategy": "merge"}}}}}}}`,
	}
	plain := folder(t, files)
	files["kustomization.yaml"] += "openapi: {path: schema.json}\n"
	own := folder(t, files)
	var all sync.WaitGroup
	for i := range 20 {
		dir, want := plain, "spec:\n  halls:\n  - name: a\n    size: 3\n"
		if i%2 == 1 {
			dir, want = own, want+"  - name: b\n    size: 2\n"
		}
		all.Go(func() {
			objects, err := source.Reader{Dir: dir}.Manifests(spec.Manifests{Path: ".", Namespace: "default"})
			if err != nil {
				t.Error(err)
			} else if got := text(t, objects); !strings.HasSuffix(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
	all.Wait()
}

func TestFormsThatKubectlAccepts(t *testing.T) {
	const plain = secret + "---\n" + factory
	for name, text := range map[string]string{
		"comment after a separator": secret + "---# two\n" + factory,
		"CRLF and BOM":              "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"UTF-16":                    "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"indented":                  secret + "---\n  " + strings.ReplaceAll(factory, "\n", "\n  "),
		"flow style":                "{apiVersion: v1, kind: Secret, metadata: {name: settings}}\n---\n" + factory,
		"typed list":                "apiVersion: v1\nkind: SecretList\nitems: [{metadata: {name: settings}}]\n---\n" + factory,
		"named list":                "apiVersion: v1\nkind: List\nmetadata: {name: a}\nitems: [{apiVersion: v1, kind: Secret, metadata: {name: settings}}]\n---\n" + factory,
		"empty list":                plain + "---\napiVersion: v1\nkind: List\nitems:\n",
	} {
		path := filepath.Join(t.TempDir(), "a.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		objects, err := source.Reader{}.Manifests(spec.Manifests{Path: path})
		if got := titles(objects); err != nil || got != "Secret settings, Factory south" {
			t.Errorf("%s: %s, error %v", name, got, err)
		}
	}
}

func TestFileWithTooManyValuesIsRefused(t *testing.T) {
	refused(t, map[string]string{"a.yaml": "a: [" + strings.Repeat("1,", 3_000_000) + "]"}, "divide it into several files")
}

func TestKustomizationsAreLimited(t *testing.T) {
	const tooMany = "the kustomization reads more than 10000 objects; divide it into several add-ons"
	dense := secret + "numbers: [" + strings.Repeat("1,", 400_000) + "]\n"
	for name, c := range map[string]struct{ a, b, says string }{
		"documents":           {strings.Repeat("---\n"+secret, 10_000), "", tooMany},
		"items":               {"kind: List\nitems:\n" + strings.Repeat("- {kind: Secret}\n", 10_000), "", tooMany},
		"values of two files": {dense, dense, "; divide it into several add-ons"},
		"keys":                {secret + "data: {" + strings.Repeat("a: b,", 10_001) + "}", "", "move them to a values file"},
	} {
		t.Run(name, func(t *testing.T) {
			refused(t, map[string]string{"kustomization.yaml": "resources: [a.yaml, b.yaml]\n", "a.yaml": c.a, "b.yaml": c.b}, c.says)
		})
	}
}

func TestPunctuationInTextCountsAsNoValues(t *testing.T) {
	csv := strings.Repeat("1,2,3,4\n", 100_000)
	configMap := func(name string) string {
		return "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\ndata:\n  a.csv: |\n    " + strings.ReplaceAll(csv, "\n", "\n    ") + "\n"
	}
	for name, files := range map[string]map[string]string{
		"resources": {"kustomization.yaml": "resources: [a.yaml]\n", "a.yaml": configMap("a") + configMap("b")},
		"generated": {"kustomization.yaml": "configMapGenerator: [{name: a, files: [a.csv]}, {name: b, files: [b.csv]}]\n", "a.csv": csv, "b.csv": csv},
	} {
		objects, err := source.Reader{Dir: folder(t, files)}.Manifests(spec.Manifests{Path: ".", Namespace: "default"})
		if err != nil || len(objects) != 2 {
			t.Errorf("%s: got %d objects, error %v", name, len(objects), err)
		}
	}
}

func TestKustomizationNamesOnlyTheFileThatItCannotRead(t *testing.T) {
	dir := folder(t, map[string]string{"kustomization.yaml": "resources: [a.yaml]\n", "a.yaml": ""})
	if err := os.Truncate(filepath.Join(dir, "a.yaml"), 1<<30); err != nil {
		t.Fatal(err)
	}
	_, err := source.Reader{Dir: dir}.Manifests(spec.Manifests{Path: ".", Namespace: "default"})
	if err == nil || !strings.Contains(err.Error(), "a.yaml: the file is larger than 64 MiB") || strings.Contains(err.Error(), "accumulat") {
		t.Errorf("error %v", err)
	}
}
