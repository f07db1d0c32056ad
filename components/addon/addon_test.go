package addon

import (
	"regexp"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// TestEveryImageIsInTheBundle: hosts need no registry for what comes with the cluster.
func TestEveryImageIsInTheBundle(t *testing.T) {
	c, err := spec.Parse("spec.yaml", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  addons: {storage: local-path, ingress: traefik, loadBalancer: {addresses: [192.0.2.9]}, dns: {cache: node}}
`))
	if err != nil {
		t.Fatal(err)
	}
	addons, err := Of(c, 2)
	if err != nil {
		t.Fatal(err)
	}
	r, err := release.For(c.Spec.Kubernetes.Version)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addons {
		var held, asked []string
		for _, component := range r.Components {
			for _, artifact := range component.Artifacts {
				if slices.Contains(a.Images, artifact.Name) {
					held = append(held, artifact.Image.Reference)
				}
			}
		}
		for _, o := range a.Objects {
			text, err := yaml.Marshal(o.(resource.Manifest).Object.Object)
			if err != nil {
				t.Fatal(err)
			}
			if o.Key().Name == "CustomResourceDefinition.apiextensions.k8s.io//"+o.(resource.Manifest).Object.GetName() {
				continue
			}
			for _, m := range regexp.MustCompile(`image: (\S+)`).FindAllSubmatch(text, -1) {
				asked = append(asked, string(m[1]))
			}
		}
		slices.Sort(held)
		slices.Sort(asked)
		if !slices.Equal(held, slices.Compact(asked)) || len(held) == 0 {
			t.Errorf("%s asks for %v, and the bundle has %v", a.Title, asked, held)
		}
	}
}
