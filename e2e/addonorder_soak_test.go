//go:build soak

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

const addonOrderSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: cn-order}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.30.0/24}}
  controlPlane: {replicas: 1, schedulable: true}
  addons:
    metrics: none
    charts:
    - {name: shop, chart: ./shop, after: [crds]}
    manifests:
    - {name: pools, path: pools.yaml, after: [shop]}
    - {name: crds, path: crds.yaml}
`

func exampleCRD(kind, scope string) string {
	return fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.example.com}
spec:
  group: example.com
  scope: %[3]s
  names: {kind: %[2]s, plural: %[1]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`, strings.ToLower(kind)+"s", kind, scope)
}

// TestAddonOrderOnACluster installs a chart and manifests that use each other's CRDs.
func TestAddonOrderOnACluster(t *testing.T) {
	c := harness.NewCluster(t, "cn-order", addonOrderSpec)
	write := func(name, text string) {
		path := filepath.Join(filepath.Dir(c.Spec), name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	object := func(kind string) string {
		return "apiVersion: example.com/v1\nkind: " + kind + "\nmetadata: {name: one}\n"
	}
	write("crds.yaml", exampleCRD("Shop", "Namespaced"))
	write("shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
	write("shop/templates/shop.yaml", object("Shop"))
	write("shop/templates/crd.yaml", exampleCRD("Pool", "Cluster"))
	write("pools.yaml", object("Pool"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "shops.example.com/one", "pools.example.com/one")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")

	// The test stands in for an operator that creates a CRD some time after its chart is upgraded.
	write("shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.1.0\n")
	write("pools.yaml", object("Pool")+"---\n"+object("Peer"))
	up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	up.Prints(t, time.Minute, "kind Peer for add-on pools")
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "--filename=-"}, Stdin: exampleCRD("Peer", "Namespaced")}.Run(t).Exits(t, 0)
	up.Wait(t).Exits(t, 0)
	c.Kubectl(t, "get", "peers.example.com/one", "pools.example.com/one")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")

	c.Edit(t, "path: crds.yaml", "path: crds.yaml, after: [pools]")
	c.CLI(t, "plan", c.Spec).Says(t, "spec.addons.manifests[0].after", "forms a cycle: pools after shop after crds after pools")
}
