package addon

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"clusterctl/components/addon/source"
	"clusterctl/provision/spec"
)

func TestCloudControllerAddonOrder(t *testing.T) {
	const deployment = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: NAME}}"
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"secret": "{apiVersion: v1, kind: Secret, metadata: {name: token}}",
		"crd":    "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: shops.example.com}}",
		"agent":  "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}}",
		"app":    deployment, "controller": deployment,
	} {
		files[name+".yaml"] = &fstest.MapFile{Data: []byte("---\n" + strings.ReplaceAll(text, "NAME", name) + "\n")}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	// < precedes each entry of "after", and ! marks an add-on that precedes the bundled ones.
	for name, c := range map[string]struct{ agent, listed, want string }{
		"workloads and CRDs follow":    {"", "app crd controller", "controller! app crd"},
		"credentials stay ahead":       {"", "app secret controller", "secret! controller! app"},
		"dependencies move too":        {"", "app controller<crd crd", "crd! controller! app"},
		"configuration with after":     {"", "app secret<app controller", "controller! app secret<app"},
		"the network follows":          {"default/agent", "app agent controller", "controller! agent app"},
		"the controller needs the CNI": {"default/agent", "app controller<agent agent", "agent! controller! app"},
	} {
		s := &spec.Cluster{}
		s.Spec.Provider.SSH = &spec.SSHProvider{CloudController: &spec.SSHCloudController{Addon: "controller"}}
		s.Spec.Network.DaemonSet = c.agent
		for word := range strings.FieldsSeq(c.listed) {
			names := strings.Split(word, "<")
			s.Spec.Addons.Manifests = append(s.Spec.Addons.Manifests, spec.Manifests{Name: names[0], After: names[1:], Path: names[0] + ".yaml", Namespace: "default"})
		}
		own, err := Own(t.Context(), s, source.Reader{Dir: dir}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var order []string
		for _, a := range own {
			if a.First {
				a.Title += "!"
			}
			order = append(order, strings.Join(append([]string{a.Title}, a.After...), "<"))
		}
		if got := strings.Join(order, " "); got != c.want {
			t.Errorf("%s: got the order %q, want %q", name, got, c.want)
		}
	}
}
