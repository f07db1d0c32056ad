package addon

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

func TestLocalPathVolumesAreRelabeledForConfinedPods(t *testing.T) {
	objects, err := embedded("local-path.yaml")
	if err != nil {
		t.Fatal(err)
	}
	original := Addon{Images: []string{"local-path-image"}, Objects: objects}
	confined, err := ForConfinedPods(original)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"defaultVolumeType: local", "type: spc_t"} {
		if !strings.Contains(objectsText(t, confined), part) || strings.Contains(objectsText(t, original), part) {
			t.Errorf("want %q only for confined pods", part)
		}
	}
}

func objectsText(t *testing.T, a Addon) string {
	t.Helper()
	var out strings.Builder
	for _, o := range a.Objects {
		m, _ := o.(resource.Manifest)
		text, err := yaml.Marshal(m.Object.Object)
		if err != nil {
			t.Fatal(err)
		}
		out.Write(text)
	}
	return out.String()
}

func TestBundledPodsWithHostPathsAreUnconfined(t *testing.T) {
	for _, cloud := range []string{"aws", "gcp", "vsphere"} {
		c, err := spec.Load("../../examples/" + cloud + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		addons, err := Of(c, 3)
		if err != nil {
			t.Fatal(err)
		}
		for _, a := range addons {
			confined, err := ForConfinedPods(a)
			if text := objectsText(t, confined); err != nil || strings.Contains(text, "hostPath:") != strings.Contains(text, "type: spc_t") {
				t.Errorf("%s, %s: want spc_t exactly for pods with a hostPath volume (error %v)", cloud, a.Title, err)
			}
		}
	}
}
