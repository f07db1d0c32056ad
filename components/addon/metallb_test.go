package addon

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

func TestMetalLBDefinitionsMatchItsModule(t *testing.T) {
	const name = "metallb-crds.yaml.gz"
	cmd := exec.Command("go", "mod", "download", "-json", "go.universe.tf/metallb")
	cmd.Dir = "../metallb/build/0.16"
	out, err := cmd.Output()
	var module struct{ Dir string }
	if err := errors.Join(err, json.Unmarshal(out, &module)); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	files, err := filepath.Glob(filepath.Join(module.Dir, "config/crd/bases/*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no definitions in %s: %v", module.Dir, err)
	}
	want := []byte("# From config/crd/bases of go.universe.tf/metallb, under the Apache License 2.0.\n")
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		want = append(append(want, "---\n"...), text...)
	}
	if *update {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, err := z.Write(want)
		if err := errors.Join(err, z.Close(), os.WriteFile(name, packed.Bytes(), 0o644)); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got, err := read(name); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s differs from the module (error %v): go test ./components/addon -update", name, err)
	}
}

func TestIngressUsesTheLoadBalancer(t *testing.T) {
	c, err := spec.Parse("spec.yaml", spec.Example("ssh"))
	if err != nil {
		t.Fatal(err)
	}
	c.Spec.Addons.Ingress = "traefik"
	c.Spec.Addons.LoadBalancer = &spec.LoadBalancerAddon{Addresses: []string{"192.0.2.240/28", "192.0.2.99"}}
	addons, err := Of(c, 2)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][]byte{}
	for _, a := range addons {
		for _, o := range a.Objects {
			if got[o.Key().Name], err = o.(resource.Manifest).Object.MarshalJSON(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, want := range map[string]string{
		"Service/kube-system/traefik":                          `"type":"LoadBalancer"`,
		"IPAddressPool.metallb.io/metallb-system/clusterctl":   `"addresses":["192.0.2.240-192.0.2.255","192.0.2.99-192.0.2.99"]`,
		"L2Advertisement.metallb.io/metallb-system/clusterctl": `"ipAddressPools":["clusterctl"]`,
	} {
		if !strings.Contains(string(got[name]), want) {
			t.Errorf("%s lacks %s: %s", name, want, got[name])
		}
	}
}
