package csi

import (
	"encoding/base64"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/golden"
	"clusterctl/provision/spec"
)

func example(t *testing.T, name string) *spec.Cluster {
	t.Helper()
	c, err := spec.Load("../../examples/" + name + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func render(t *testing.T, c *spec.Cluster) string {
	t.Helper()
	objects, err := Objects(c)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, o := range objects {
		text, err := yaml.Marshal(o.(resource.Manifest).Object.Object)
		if err != nil {
			t.Fatal(err)
		}
		out.WriteString("---\n" + string(text))
	}
	return out.String()
}

func TestObjectsOfTheExamples(t *testing.T) {
	for _, name := range []string{"aws", "gcp", "vsphere"} {
		golden.Check(t, "testdata/"+name+".yaml", render(t, example(t, name)))
	}
}

func TestRegistryReplacesTheHostOfEveryImage(t *testing.T) {
	for _, name := range []string{"aws", "gcp", "vsphere"} {
		c := example(t, name)
		c.Spec.Addons.CloudStorage.Registry = "mirror.example.com/k8s"
		text := render(t, c)
		if all := strings.Count(text, " image: "); all < 6 || strings.Count(text, " image: mirror.example.com/k8s/") != all || strings.Contains(text, "registry.k8s.io") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestVSphereSecret(t *testing.T) {
	c := example(t, "vsphere")
	v, credentials := c.Spec.Provider.VSphere, c.Spec.Addons.CloudStorage.Credentials
	v.Server, v.CAPath, credentials.Username = "vcenter.example.com:8443", "ca.pem", `CORP\csi`
	secret, err := Secret(c, components.Texts{credentials.Password(): []byte("a\"b\\c;#\n"), {Path: "ca.pem"}: []byte("certificate")})
	if err != nil || !secret.Private || secret.Once {
		t.Fatalf("private %v, once %v, error %v", secret.Private, secret.Once, err)
	}
	for key, want := range map[string]string{"ca.pem": "certificate", vSphereConfig: `[VirtualCenter "vcenter.example.com"]
port = "8443"
datacenters = "dc-1"
user = "CORP\\csi"
password = "a\"b\\c;#"
insecure-flag = false

[Global]
ca-file = "/etc/cloud/ca.pem"
`} {
		if got, _, _ := unstructured.NestedString(secret.Object.Object, "data", key); got != base64.StdEncoding.EncodeToString([]byte(want)) {
			t.Errorf("%s is %s in base64, want:\n%s", key, got, want)
		}
	}
	if secret, err = Secret(c, nil); err != nil || !secret.Once {
		t.Errorf("without the password, the Secret would be overwritten: %v", err)
	}
}

func TestDriverIsRecognizedByOneOfItsObjects(t *testing.T) {
	for name, want := range map[string]string{"aws": ebsName, "gcp": persistentDiskName, "vsphere": vSphereName} {
		objects, err := Objects(example(t, name))
		got := ""
		for _, o := range objects {
			got += DriverOf(o.Key().Name)
		}
		if err != nil || got != want {
			t.Errorf("%s: driver %q, error %v", name, got, err)
		}
	}
}
