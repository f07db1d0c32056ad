package kube

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/components/resource"
)

// TestARefusalShowsNoSecretValue: the API quotes what it refuses.
func TestARefusalShowsNoSecretValue(t *testing.T) {
	refused := apierrors.NewInvalid(schema.GroupKind{Kind: "ConfigMap"}, "web", field.ErrorList{
		field.Invalid(field.NewPath("metadata", "labels"), "geheim 4", "a label has no space"),
	})
	for private, shown := range map[bool]bool{true: false, false: true} {
		err := Discreet(resource.Manifest{Private: private}, refused)
		if err == nil || !strings.Contains(err.Error(), "metadata.labels") || strings.Contains(err.Error(), "geheim") != shown {
			t.Errorf("private %t: %v", private, err)
		}
	}
}

// TestAPlanSaysWhatTheAPIWouldRefuse, of an object that is missing and of a kind that nobody defines.
func TestAPlanSaysWhatTheAPIWouldRefuse(t *testing.T) {
	s, c := connect(t)
	s.refusal = apierrors.NewInvalid(schema.GroupKind{Kind: "ConfigMap"}, "x", field.ErrorList{field.Invalid(field.NewPath("dta"), "a", "no such field")})
	if f := factOf(t, c, configMap(t, "a")); f.Exists || !f.Rejected || !strings.HasPrefix(f.Detail, Refuses) || !strings.Contains(f.Detail, "no such field") {
		t.Errorf("fact %+v", f)
	}
	m, err := resource.ManifestOf(object{"apiVersion": "example.com/v1", "kind": "Shop", "metadata": object{"name": "a"}})
	if err != nil {
		t.Fatal(err)
	}
	if f := factOf(t, c, m); f.Detail != "unknown kind Shop.example.com, so this will fail unless its CRD is installed first" ||
		f.Remedy().String() != "if another add-on creates the kind, name that add-on in the after field of this one" {
		t.Errorf("fact %+v", f)
	}
	definition, err := resource.ManifestOf(object{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": object{"name": "shops"},
		"spec": object{"group": "example.com", "names": object{"kind": "Shop"}}})
	if err != nil {
		t.Fatal(err)
	}
	facts, err := c.Facts(t.Context(), []resource.Resource{definition, m})
	if f := facts[m.Key()]; err != nil || f.Detail != "" {
		t.Errorf("its definition comes before it: %+v, error %v", f, err)
	}
}
