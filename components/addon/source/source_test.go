package source_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// text shows objects in their order.
func text(t *testing.T, objects []resource.Resource) string {
	t.Helper()
	out := ""
	for _, o := range objects {
		m := o.(resource.Manifest)
		fields, err := yaml.Marshal(m.Object.Object)
		if err != nil {
			t.Fatal(err)
		}
		out += "---\n" + string(fields)
	}
	return out
}

// folder returns one with files.
func folder(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// titles are those of objects.
func titles(objects []resource.Resource) string {
	var out []string
	for _, o := range objects {
		out = append(out, o.Title())
	}
	return strings.Join(out, ", ")
}

// TestOnlyObjectsThatAreInNamespacesGetOne asks the clients of client-go, whose constructors take a namespace or not.
func TestOnlyObjectsThatAreInNamespacesGetOne(t *testing.T) {
	api, seen := reflect.TypeFor[kubernetes.Interface](), 0
	for i := range api.NumMethod() {
		if api.Method(i).Type.NumOut() != 1 || api.Method(i).Type.Out(0).Kind() != reflect.Interface {
			continue
		}
		group := api.Method(i).Type.Out(0)
		for j := range group.NumMethod() {
			client := group.Method(j).Type
			if client.NumOut() != 1 || client.Out(0).Kind() != reflect.Interface {
				continue
			}
			get, ok := client.Out(0).MethodByName("Get")
			if !ok || get.Type.NumOut() != 2 {
				continue
			}
			kinds, _, err := scheme.Scheme.ObjectKinds(reflect.New(get.Type.Out(0).Elem()).Interface().(runtime.Object))
			if err != nil {
				t.Fatal(err)
			}
			seen++
			version, kind := kinds[0].ToAPIVersionAndKind()
			text := "apiVersion: " + version + "\nkind: " + kind + "\nmetadata: {name: a}\n"
			dir := folder(t, map[string]string{"a.yaml": text})
			objects, err := source.Reader{Dir: dir}.Manifests(spec.Manifests{Path: "a.yaml", Namespace: "default"})
			if err != nil {
				t.Fatal(err)
			}
			want := kind + " a"
			if client.NumIn() == 1 {
				want = kind + " default/a"
			}
			if got := titles(objects); got != want {
				t.Errorf("%s %s: %s, want %s", version, kind, got, want)
			}
		}
	}
	if seen < 50 {
		t.Errorf("%d kinds found", seen)
	}
}

const (
	factory = "apiVersion: example.com/v1\nkind: Factory\nmetadata: {name: south}\n"
	secret  = "apiVersion: v1\nkind: Secret\nmetadata: {name: settings}\n"
)

func TestWhatTheClusterGetsBeforeIsKnownAndNotThereTwice(t *testing.T) {
	before, err := source.Reader{Dir: "testdata"}.Manifests(spec.Manifests{Path: "files", Namespace: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	widgets, err := os.ReadFile("testdata/files/widgets.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir := folder(t, map[string]string{"new.yaml": factory, "same.yaml": string(widgets), "other.yaml": secret})
	for name, want := range map[string]struct{ titles, says string }{
		"new.yaml":  {"Factory south", ""}, // its definition, and the namespace, are there
		"same.yaml": {"", ""},
		"other.yaml": {"", "other.yaml: line 1: an earlier add-on also defines Secret shop/settings; " +
			"remove one of the two definitions"},
	} {
		objects, err := source.Reader{Dir: dir, Before: before}.Manifests(spec.Manifests{Path: name, Namespace: "shop"})
		says := ""
		if err != nil {
			says = strings.TrimPrefix(err.Error(), dir+"/")
		}
		if titles(objects) != want.titles || says != want.says {
			t.Errorf("%s: %s, error %s", name, titles(objects), says)
		}
	}
}

func TestObjectsOfATextAreInItsOrder(t *testing.T) {
	const quoted = `"apiVersion": v1` + "\n" + `"kind": Node` + "\n" + `"metadata": {"name": a}` + "\n"
	objects, err := source.Objects("a.yaml", []byte(factory+"---\n"+secret+"...\n---\n"+quoted))
	if got := titles(objects); err != nil || got != "Factory south, Secret settings, Node a" {
		t.Errorf("%s, error %v", got, err)
	}
	_, err = source.Objects("a.yaml", []byte(secret+"---\nkind: A\n"))
	if err == nil || err.Error() != "a.yaml: line 5: apiVersion or kind is missing" {
		t.Errorf("error %v", err)
	}
}
