package spec

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// eachField visits every field with a format string that sets it, such as "{spec: {access: [{role: %s}]}}".
func eachField(t reflect.Type, path, format string, visit func(owner reflect.Type, f fieldInfo, path, format string)) {
	for _, f := range fieldsOf(t) {
		path, format := strings.TrimPrefix(path+"."+f.name, "."), fmt.Sprintf(format, "{"+f.name+": %s}")
		owner := t
		if len(f.index) > 1 {
			owner = t.FieldByIndex(f.index[:len(f.index)-1]).Type
		}
		visit(owner, f, path, format)
		if f.typ.Kind() == reflect.Slice {
			path, format = path+"[0]", fmt.Sprintf(format, "[%s]")
		}
		if below := elem(f.typ); below != nil {
			eachField(below, path, format, visit)
		}
	}
}

func TestScopeOfEveryListAndSelectorIsDeclared(t *testing.T) {
	text, err := os.ReadFile("testdata/may-be-empty.txt")
	if err != nil {
		t.Fatal(err)
	}
	mayBeEmpty := strings.Fields(regexp.MustCompile(`#.*`).ReplaceAllString(string(text), ""))
	selector, seen := regexp.MustCompile(`(?i)selector|namespace`), map[string]bool{}
	eachField(reflect.TypeFor[Cluster](), "", "%s", func(owner reflect.Type, f fieldInfo, _, _ string) {
		name := owner.Name() + "." + f.name
		if kind := f.typ.Kind(); seen[name] || kind != reflect.Slice && kind != reflect.Map && (kind != reflect.Pointer || f.typ.Elem().Kind() != reflect.Struct) && !selector.MatchString(f.name) {
			return
		}
		seen[name] = true
		if slices.Contains(mayBeEmpty, name) == (f.omitted != "") {
			t.Errorf("%s needs either an omitted tag or an entry in testdata/may-be-empty.txt", name)
		}
	})
	for _, name := range mayBeEmpty {
		if !seen[name] {
			t.Errorf("testdata/may-be-empty.txt lists %s, which is not a list or selector", name)
		}
	}
}

func TestScopeMustNotBeEmpty(t *testing.T) {
	empty := map[reflect.Kind][]string{reflect.Slice: {"[]"}, reflect.Map: {"{}"}, reflect.String: {`""`, `" "`}}
	eachField(reflect.TypeFor[Cluster](), "", "%s", func(_ reflect.Type, f fieldInfo, path, format string) {
		if f.omitted == "" {
			return
		}
		for _, value := range append([]string{"", "null", "~"}, empty[f.typ.Kind()]...) {
			_, err := Parse("c.yaml", fmt.Appendf(nil, format, value))
			if err == nil || !strings.Contains(err.Error(), path+": must not be empty") {
				t.Errorf("%s: %s: got %v", path, value, err)
			}
		}
	})
}

func TestScopeOfARoleWithoutItsLastNamespace(t *testing.T) {
	const team = `apiVersion: clusterctl/v1alpha1
kind: Cluster
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  access:
    - role: admin
      groups: [shop-team]
      namespaces:
        # - shop
`
	base := filepath.Join(t.TempDir(), "base.yaml")
	if err := os.WriteFile(base, []byte(team), 0o600); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{"c.yaml": team, base: "extends: " + base + "\n"} {
		_, err := Parse("c.yaml", []byte(text+"metadata: {name: dev}\n"))
		want := file + ":10: spec.access[0].namespaces: must not be empty; fill it in, or omit the field to grant the role in the whole cluster; to revoke the role, remove the entry"
		if invalid, ok := errors.AsType[*Error](err); !ok || invalid.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	_, err := Parse("c.yaml", []byte(team+"  state: {ageRecipients: []}\nmetadata: {name: dev}\n"))
	if Inspectable(err) == nil {
		t.Errorf("an empty scope prevents backups: %v", err)
	}
}
