package helm_test

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/helm"
	"clusterctl/provision/spec"
)

type values = map[string]any

// canary is a secret value that no error may contain.
const canary = "hunter 2"

// planned returns what add-ons need in a new cluster.
func planned(t *testing.T, reader source.Reader, addons spec.Addons) ([]resource.Resource, error) {
	t.Helper()
	environment := map[string]string{"PASSWORD": "correct-horse", "LIST": "1,x={y}", "SPACED": canary, "BROKEN": "[" + canary}
	reader.Kubernetes, reader.Getenv = "v1.37.4", func(name string) string { return environment[name] }
	s := &spec.Cluster{}
	s.Spec.Addons = addons
	own, err := addon.Own(t.Context(), s, reader, nil)
	if err != nil {
		return nil, err
	}
	own, _, err = helm.Plan(t.Context(), helm.Target{Kubernetes: reader.Kubernetes}, own)
	var out []resource.Resource
	for _, a := range own {
		out = append(out, a.Objects...)
	}
	return out, err
}

// render plans a chart in dir, by default the chart web.
func render(t *testing.T, dir string, c spec.Chart) ([]resource.Resource, error) {
	t.Helper()
	c.Name, c.Namespace, c.Chart = "shop", "shop", cmp.Or(c.Chart, "web")
	return planned(t, source.Reader{Dir: dir}, spec.Addons{Charts: []spec.Chart{c}})
}

// folder returns a directory with files and web/Chart.yaml.
func folder(t *testing.T, files map[string]string) string {
	t.Helper()
	dir, tree := t.TempDir(), fstest.MapFS{"web/Chart.yaml": {Data: []byte("{apiVersion: v2, name: web, version: 1.0.0}")}}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	return dir
}

func titles(objects []resource.Resource) string {
	var out []string
	for _, o := range objects {
		out = append(out, strings.ReplaceAll(o.Title(), " shop/", " "))
	}
	return strings.Join(out, ", ")
}

func TestAnInstallHasCRDsHooksAndSubcharts(t *testing.T) {
	objects, err := render(t, "testdata", spec.Chart{Values: values{"global": values{"zone": "north"}}})
	const want = "Namespace shop, CustomResourceDefinition sites.example.com, shop/shop, ConfigMap migrations, ServiceAccount shop-web, Job migrate, " +
		"ServiceAccount shop-web, Secret shop-web, ConfigMap shop-cache, Deployment shop-web, Site shop, Job seed"
	if got := titles(objects); err != nil || got != want {
		t.Errorf("got %s, error %v", got, err)
	}
}

func TestTemplatesAreSplitAsHelmSplitsThem(t *testing.T) {
	const object = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n"
	for _, comment := range []string{"", "# two\n"} {
		template := fmt.Sprintf(object+"---\n{{- if true -}}\n%s"+object+"{{- end }}", "one", comment, "two")
		objects, err := render(t, folder(t, map[string]string{"web/templates/a.yaml": template}), spec.Chart{})
		if got := titles(objects); err != nil || got != "Namespace shop, shop/shop, ConfigMap one, ConfigMap two" {
			t.Errorf("got %s, error %v", got, err)
		}
	}
}

func TestATemplatedNamespaceReplacesTheImpliedOne(t *testing.T) {
	dir := folder(t, map[string]string{
		"a.yaml":                "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\n",
		"web/templates/ns.yaml": "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {team: blue}}\n",
	})
	objects, err := planned(t, source.Reader{Dir: dir}, spec.Addons{
		Manifests: []spec.Manifests{{Name: "a", Path: "a.yaml", Namespace: "default"}},
		Charts:    []spec.Chart{{Name: "shop", Chart: "web", Namespace: "shop", PodSecurity: "privileged"}},
	})
	if got := titles(objects); err != nil || got != "Namespace shop, ConfigMap a, shop/shop" {
		t.Fatalf("got %s, error %v", got, err)
	}
	if labels := objects[0].(resource.Manifest).Object.GetLabels(); labels["team"] != "blue" || labels["pod-security.kubernetes.io/enforce"] != "privileged" {
		t.Errorf("labels %v", labels)
	}
}

func TestAChartThatNeedsTheClusterIsRenderedLater(t *testing.T) {
	dir := folder(t, map[string]string{"web/templates/a.yaml": `{{ required "no UID" (lookup "v1" "Namespace" "" "kube-system").metadata }}`})
	if objects, err := render(t, dir, spec.Chart{}); err != nil || !objects[1].(resource.Release).Unrendered {
		t.Errorf("got %s, error %v", titles(objects), err)
	}
}

func TestLaterValuesWinAndSecretOnesAreText(t *testing.T) {
	dir := folder(t, map[string]string{
		"web/Chart.yaml":         "{apiVersion: v2, name: web, version: 1.0.0}",
		"web/values.yaml":        "{a: chart, b: chart, c: chart, d: chart, gone: chart}",
		"web/templates/all.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: all}\ndata: {{ toJson .Values }}\n",
		"one.yaml":               "{b: one, c: one, d: one, gone: null}",
		"two.yaml":               "{c: two, d: two, users: [{name: eve}]}",
	})
	objects, err := render(t, dir, spec.Chart{
		ValuesFiles: []string{"one.yaml", "two.yaml"}, Values: values{"d": "spec"},
		SecretValues: map[string]string{"e": "LIST", "users[0].password": "PASSWORD"},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(objects[2].(resource.Manifest).Object.Object["data"])
	want := "map[a:chart b:one c:two d:spec e:1,x={y} users:[map[name:eve password:correct-horse]]]"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTheSameChartGivesTheSameBytes(t *testing.T) {
	files := map[string]string{
		"web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
		"web/templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n" +
			"data: {values: {{ toJson .Values | quote }}, kinds: {{ .Capabilities.APIVersions | join \" \" }}}\n",
	}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		files["web/charts/"+name+"/Chart.yaml"] = "{apiVersion: v2, name: " + name + ", version: 1.0.0}"
		files["web/charts/"+name+"/crds/a.yaml"] = "apiVersion: apiextensions.k8s.io/v1\n" +
			"kind: CustomResourceDefinition\nmetadata: {name: " + name + "}\n"
	}
	dir, first := folder(t, files), ""
	for range 10 {
		objects, err := render(t, dir, spec.Chart{})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, o := range objects {
			got += o.Digest()
		}
		if first = cmp.Or(first, got); got != first {
			t.Fatalf("got %s, want %s", got, first)
		}
	}
}

func TestWhatAChartRefusesIsSaidWithoutSecrets(t *testing.T) {
	secretly := func(path, variable string) spec.Chart {
		return spec.Chart{Values: values{}, SecretValues: map[string]string{path: variable}}
	}
	both := secretly("auth.password", "SPACED")
	both.Values["replicas"] = 0
	const schema = "chart web: values don't meet the specifications of the schema(s) in the following chart(s):\nweb:\n- at '/replicas': minimum: got 0, want 1"
	const hidden = "chart web: the chart rejected one of the secretValues (details hidden: they may contain the secret)"
	for name, c := range map[string]struct {
		chart spec.Chart
		says  string
	}{
		"schema":            {spec.Chart{Values: values{"replicas": 0}}, schema},
		"schema and secret": {both, schema},
		"secret":            {secretly("auth.password", "SPACED"), hidden},
		"secret, no YAML":   {secretly("auth.user", "BROKEN"), hidden},
		"secret, missing": {secretly("auth.password", "NONE"),
			"chart web: the secret value auth.password is missing; provide it in the environment variable NONE"},
		"secret, no path": {secretly("users[", "PASSWORD"), `chart web: secretValues: "users[" is not a valid value path; ` +
			"use the path syntax of \"helm --set\", such as auth.password or users[0].password"},
		"values, missing": {spec.Chart{ValuesFiles: []string{"none.yaml"}},
			"chart web: open testdata/none.yaml: no such file or directory"},
		"chart, missing": {spec.Chart{Values: values{"missing": values{"enabled": true}}},
			"chart web: dependencies are missing from the chart's charts/ subdirectory: missing; download them: helm dependency build testdata/web"},
		"repository alias": {spec.Chart{Chart: "jetstack/web"}, "chart jetstack/web: the local path \"testdata/jetstack/web\" does not exist; " +
			"for a chart in a repository, set the fields \"repo\" (repository URL), \"chart\" (chart name) and \"version\""},
	} {
		t.Run(name, func(t *testing.T) {
			objects, err := render(t, "testdata", c.chart)
			if err == nil || err.Error() != c.says {
				t.Errorf("%s, error %v, want %s", titles(objects), err, c.says)
			}
			if err != nil && strings.Contains(err.Error(), canary) {
				t.Errorf("the error holds a secret: %v", err)
			}
		})
	}
}

func TestAChartForAnotherKubernetesIsRefused(t *testing.T) {
	r := source.Reader{Dir: "testdata", Kubernetes: "v1.29.4"}
	_, err := r.Chart(t.Context(), spec.Chart{Name: "shop", Namespace: "shop", Chart: "web"})
	if err == nil || err.Error() != "chart web: the chart requires Kubernetes >=1.30.0-0, but the spec has v1.29.4" {
		t.Errorf("error %v", err)
	}
}

func TestWhatTemplatesDoWrongIsSaidWithTheirNames(t *testing.T) {
	const (
		at  = "web/templates/a.yaml as rendered: "
		pod = "apiVersion: v1\nkind: Pod\n"
	)
	for name, c := range map[string]struct{ template, says string }{
		"no name":       {pod, at + "line 1: the Pod has no name"},
		"numeric label": {pod + "metadata: {name: a, labels: {a: 1}}", at + "line 3: Pod a: metadata.labels.a must be a string, not a number"},
		"refusal":       {`{{ fail (printf "no %s" .Values.password) }}`, "(web/templates/a.yaml:1:3): no $SPACED"},
		"no template":   {"{{ if }}", "parse error at (web/templates/a.yaml:1): missing value for if"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := folder(t, map[string]string{
				"web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", "web/templates/a.yaml": c.template,
			})
			objects, err := render(t, dir, spec.Chart{SecretValues: map[string]string{"password": "SPACED"}})
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s, error %v, want %s", titles(objects), err, c.says)
			}
		})
	}
}

// TestASecretValueNamesNoObject: names are in plans and logs.
func TestASecretValueNamesNoObject(t *testing.T) {
	dir := folder(t, map[string]string{
		"web/Chart.yaml":       "{apiVersion: v2, name: web, version: 1.0.0}",
		"web/templates/a.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: 'of-{{ .Values.user | upper | lower }}'}\n",
	})
	_, err := render(t, dir, spec.Chart{SecretValues: map[string]string{"user": "PASSWORD"}})
	const says = "chart web: the chart puts a secret value into an object's name (kind Secret), which would expose the value in plans and logs; give the object another name"
	if err == nil || err.Error() != says {
		t.Errorf("error %v, want %s", err, says)
	}
}

// TestWithoutItsSecretsAChartAsksForWhatIsThere: who looks at a cluster may not have them.
func TestWithoutItsSecretsAChartAsksForWhatIsThere(t *testing.T) {
	c := spec.Chart{Name: "shop", Namespace: "shop", Chart: "web", SecretValues: map[string]string{"auth.password": "NONE"}}
	objects, err := planned(t, source.Reader{Dir: "testdata", Keep: true}, spec.Addons{Charts: []spec.Chart{c}})
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		if m, ok := o.(resource.Manifest); ok && m.Helm && !m.Once {
			t.Errorf("%s would be compared", m.Title())
		}
	}
}

func TestOversizedReleaseIsRefused(t *testing.T) {
	for size, says := range map[int]string{
		500 << 10: "<nil>",
		900 << 10: "in Helm's Secret, which holds at most 1024 KiB; exclude large files with .helmignore, or move large objects to spec.addons.manifests",
	} {
		data := make([]byte, size)
		_, _ = rand.Read(data)
		if _, err := render(t, folder(t, map[string]string{"web/blob": string(data)}), spec.Chart{}); !strings.HasSuffix(fmt.Sprint(err), says) {
			t.Errorf("%d bytes: error %v, want %s", size, err, says)
		}
	}
}

func TestHookPermissionsMakeADryRunProvisional(t *testing.T) {
	const chart = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: hook}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: hook}
rules: [{apiGroups: [apps], resources: [statefulsets], verbs: [{{ .Values.verb }}]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: hook}
roleRef: {kind: Role, name: {{ .Values.role }}}
subjects: [{kind: ServiceAccount, name: hook}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: hook, annotations: {helm.sh/hook: pre-install}}
spec: {template: {spec: {serviceAccountName: {{ .Values.account }}}}}`
	dir := folder(t, map[string]string{"web/templates/a.yaml": chart})
	for c, want := range map[struct{ account, role, verb string }]bool{
		{"hook", "hook", "delete"}: true, {"hook", "external", "get"}: true, {"external", "hook", "get"}: true,
		{"hook", "hook", "get"}: false, {"default", "hook", "delete"}: false,
	} {
		objects, err := render(t, dir, spec.Chart{Values: values{"account": c.account, "role": c.role, "verb": c.verb}})
		if err != nil {
			t.Fatal(err)
		}
		if got := objects[1].(resource.Release).Provisional; slices.Contains(got, "StatefulSet.apps/shop/db") != want {
			t.Errorf("%+v: provisional objects are %q", c, got)
		}
	}
}
