//go:build soak

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/release"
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

func exampleObject(kind string) string {
	return "apiVersion: example.com/v1\nkind: " + kind + "\nmetadata: {name: one}\n"
}

// TestAddonOrderOnACluster installs a chart and manifests that use each other's CRDs.
func TestAddonOrderOnACluster(t *testing.T) {
	c := harness.NewCluster(t, "cn-order", addonOrderSpec)
	writeBesideSpec(t, c, "crds.yaml", exampleCRD("Shop", "Namespaced"))
	writeBesideSpec(t, c, "shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
	writeBesideSpec(t, c, "shop/templates/shop.yaml", exampleObject("Shop"))
	writeBesideSpec(t, c, "shop/templates/crd.yaml", exampleCRD("Pool", "Cluster"))
	writeBesideSpec(t, c, "pools.yaml", exampleObject("Pool"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "shops.example.com/one", "pools.example.com/one")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")

	// The test stands in for an operator that creates a CRD some time after its chart is upgraded.
	writeBesideSpec(t, c, "shop/templates/settings.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\n")
	writeBesideSpec(t, c, "pools.yaml", exampleObject("Pool")+"---\n"+exampleObject("Peer"))
	up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	up.Prints(t, time.Minute, "kind Peer for add-on pools")
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "--filename=-"}, Stdin: exampleCRD("Peer", "Namespaced")}.Run(t).Exits(t, 0)
	up.Wait(t).Exits(t, 0)
	c.Kubectl(t, "get", "peers.example.com/one", "pools.example.com/one")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")

	c.Edit(t, "path: crds.yaml", "path: crds.yaml, after: [pools]")
	c.CLI(t, "plan", c.Spec).Says(t, "spec.addons.manifests[0].after", "forms a cycle: pools after shop after crds after pools")
}

const networkOrderSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: cn-first}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.31.0/24}}
  controlPlane: {replicas: 1, schedulable: true}
  network: {cni: none, daemonSet: kube-system/agent}
  addons:
    metrics: none
    manifests:
    - {name: policies, path: policies.yaml}
    - {name: keys, path: keys.yaml, namespace: kube-system}
    charts:
    - {name: agent, chart: ./agent, namespace: kube-system}
`

var standInAgent = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers:
      - {name: agent, image: "` + release.NewFormat().ImageName(release.PauseImage) + `", imagePullPolicy: Never, envFrom: [{secretRef: {name: keys}}]}
`

// TestAddonOrderPutsTheNetworkFirst lists a manifest with one of the CNI's kinds, and a Secret, before the CNI's chart.
func TestAddonOrderPutsTheNetworkFirst(t *testing.T) {
	c := harness.NewCluster(t, "cn-first", networkOrderSpec)
	writeBesideSpec(t, c, "policies.yaml", exampleObject("Rule"))
	writeBesideSpec(t, c, "keys.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: keys}\n")
	writeBesideSpec(t, c, "agent/Chart.yaml", "apiVersion: v2\nname: agent\nversion: 1.0.0\n")
	writeBesideSpec(t, c, "agent/templates/agent.yaml", standInAgent)
	up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	up.Prints(t, 3*time.Minute, "kind Rule for add-on policies")

	// The test does the agent's work: it configures the node and creates the CRD.
	c.Kubectl(t, "--namespace=kube-system", "get", "daemonset/agent", "secret/keys")
	c.ShellInput(t, "cn-first-cp-1", "mkdir -p "+components.CNIConfDir+" && cat >"+components.CNIConfDir+"/10-agent.conflist",
		`{"cniVersion": "1.0.0", "name": "agent", "plugins": [{"type": "bridge", "isGateway": true, "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}`)
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "--filename=-"}, Stdin: exampleCRD("Rule", "Namespaced")}.Run(t).Exits(t, 0)
	up.Wait(t).Exits(t, 0)
	c.Kubectl(t, "get", "rules.example.com/one")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
}
