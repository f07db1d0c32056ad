package addon

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"sigs.k8s.io/yaml"

	"clusterctl/components/addon/source"
	"clusterctl/provision/spec"
)

func TestAddonInstallOrder(t *testing.T) {
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"secret.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: keys}}",
		"policy.yaml": "{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: deny}}",
		"app.yaml":    "{apiVersion: apps/v1, kind: Deployment, metadata: {name: app}}",
		"agent.yaml":  "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: kube-system}}",
		"crd.yaml":    "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: shops.example.com}}",

		"cilium/Chart.yaml": "{apiVersion: v2, name: cilium, version: 1.18.4}",
		"shop/Chart.yaml":   "{apiVersion: v2, name: shop, version: 1.0.0}",
	} {
		files[name] = &fstest.MapFile{Data: []byte("---\n" + text + "\n")}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	// In want, * marks an overtaken add-on, and < precedes each add-on that it waits for.
	for name, c := range map[string]struct{ agent, manifests, charts, want string }{
		"as listed":              {"", "{name: policy}, {name: app}", "{name: shop}, {name: cilium}", "policy app shop cilium"},
		"across both lists":      {"", "{name: app, after: [shop]}, {name: crd}", "{name: shop, after: [crd]}", "crd shop<crd app<shop"},
		"network chart":          {"net/cilium", "{name: policy}", "{name: shop}, {name: cilium}", "cilium policy* shop*"},
		"network manifest":       {"kube-system/agent", "{name: app}, {name: agent}, {name: policy}", "", "agent app* policy"},
		"network release":        {"default/shop", "{name: app}", "{name: shop}", "shop app*"},
		"prerequisites stay":     {"net/cilium", "{name: crd}, {name: policy}, {name: secret}", "{name: cilium}", "crd secret cilium policy*"},
		"network has after":      {"net/cilium", "{name: policy}, {name: app}", "{name: cilium, after: [app]}", "app cilium policy*"},
		"CRDs after the network": {"net/cilium", "{name: crd, after: [cilium]}", "{name: cilium}", "cilium crd<cilium"},
		"network not in spec":    {"net/other", "{name: app}", "{name: cilium}", "app cilium"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &spec.Cluster{}
			s.Spec.Network.DaemonSet = c.agent
			addons := &s.Spec.Addons
			if err := yaml.Unmarshal([]byte("manifests: ["+c.manifests+"]\ncharts: ["+c.charts+"]"), addons); err != nil {
				t.Fatal(err)
			}
			for i, m := range addons.Manifests {
				addons.Manifests[i].Path, addons.Manifests[i].Namespace = m.Name+".yaml", "default"
			}
			for i, chart := range addons.Charts {
				addons.Charts[i].Chart, addons.Charts[i].Namespace = "./"+chart.Name, "default"
			}
			own, err := Own(t.Context(), s, source.Reader{Dir: dir, Kubernetes: "v1.37.4"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			var order []string
			for _, a := range own {
				if a.Overtaken {
					a.Title += "*"
				}
				order = append(order, strings.Join(append([]string{a.Title}, a.After...), "<"))
			}
			if got := strings.Join(order, " "); got != c.want {
				t.Errorf("got order %q, want %q", got, c.want)
			}
		})
	}
}
