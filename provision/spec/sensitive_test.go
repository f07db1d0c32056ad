package spec

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestSensitiveFieldsAreMarkedOrDeclaredHarmless(t *testing.T) {
	text, err := os.ReadFile("testdata/harmless.txt")
	if err != nil {
		t.Fatal(err)
	}
	harmless, exists := map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if owner, fields, ok := strings.Cut(line, ":"); ok && !strings.HasPrefix(line, "#") {
			for name := range strings.FieldsSeq(fields) {
				harmless[owner+"."+name] = true
			}
		}
	}
	eachTextField(reflect.TypeFor[Cluster](), "", func(_ string, owner reflect.Type, f reflect.StructField) {
		name, mark := owner.Name()+"."+f.Name, Sensitivity(f.Tag.Get("sensitive"))
		marked := slices.Contains([]Sensitivity{FreeText, FreeTextFile, SecretSource}, mark)
		if !exists[name] && (marked == harmless[name] || !marked && mark != "") {
			t.Errorf("%s needs either a valid sensitive tag or an entry in testdata/harmless.txt", name)
		}
		exists[name] = true
	})
	for name := range harmless {
		if !exists[name] {
			t.Errorf("testdata/harmless.txt lists %s, which is not a text field", name)
		}
	}
}

func TestSecretEntriesAreNotQuotedByValidation(t *testing.T) {
	_, err := Parse("cluster.yaml", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  host:
    containerdDropIns: [{name: a, secret: true, content: "version = 3\nlogin = swordfish\n"}]
    staticPods: [{name: a, secret: true, content: "apiVersion: v1\nkind: Pod\nswordfish: 1\n"}]
`))
	if err == nil || strings.Contains(err.Error(), "swordfish") || strings.Count(err.Error(), "the entry is secret") != 2 {
		t.Errorf("got %v", err)
	}
}
