package redact

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestSecretHostFilesAreNotInSupportBundles(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "keys"), []byte("# keys\nCOLOR=\"canary2\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := spec.Parse(filepath.Join(dir, "cluster.yaml"), []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  host: {files: [{path: /etc/a, secret: true, content: "color canary1\nsize: canary3\n"}]}
  controlPlane: {replicas: 1}
  workers:
    - name: a
      replicas: 1
      host:
        files: [{path: /etc/b, secret: true, source: keys}]
        units: [{name: b, dropIns: [{name: c, content: "Environment=A=canary4"}]}]
`))
	if err != nil {
		t.Fatal(err)
	}
	text, err := Spec(c)
	if err != nil || strings.Contains(string(text), "canary") || !strings.Contains(string(text), "/etc/a") {
		t.Errorf("got %v and the spec\n%s", err, text)
	}
	if got := knowing(OfSpec(c, nil)).Text("cannot use canary1, canary2 or canary3"); got != "cannot use REDACTED, REDACTED or REDACTED" {
		t.Errorf("got the log line %q", got)
	}
}

// TestRedactionCoversEveryMarkedField includes the fields that no valid spec can combine.
func TestRedactionCoversEveryMarkedField(t *testing.T) {
	c := &spec.Cluster{File: filepath.Join(t.TempDir(), "cluster.yaml")}
	canaries := map[string]string{}
	for path, mark := range spec.SensitiveFields() {
		canaries[path] = fmt.Sprintf("Zq7xK%03dmW9", len(canaries))
		value := canaries[path]
		if mark != spec.FreeText {
			value = fmt.Sprint("file", len(canaries))
			if err := os.WriteFile(c.Beside(value), []byte("anything: "+canaries[path]+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		set(t, reflect.ValueOf(c).Elem(), strings.Split(path, ".")[1:], value)
	}
	exported, err := Spec(c)
	if err != nil {
		t.Fatal(err)
	}
	f := knowing(OfSpec(c, nil))
	for path, canary := range canaries {
		said := errors.New("cannot use " + canary)
		for _, text := range []string{string(exported), f.Error(said).Error(), f.Stored(said).Error()} {
			if strings.Contains(text, canary) {
				t.Errorf("the value of %s is in:\n%s", path, text)
			}
		}
	}
}

// set stores a text at a path of JSON names, and creates the pointers, lists and maps that lead to it.
func set(t *testing.T, v reflect.Value, path []string, text string) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		set(t, v.Elem(), path, text)
	case reflect.Slice:
		if v.IsNil() {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		set(t, v.Index(0), path, text)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("anything"), reflect.ValueOf(text))
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(v.Type()) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name == path[0] {
				set(t, v.FieldByIndex(f.Index), path[1:], text)
				return
			}
		}
		t.Fatalf("%s has no field %s", v.Type(), path[0])
	default:
		v.SetString(text)
	}
}
