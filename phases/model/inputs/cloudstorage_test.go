package inputs

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestVSphereDriverPasswordIsRequired(t *testing.T) {
	s, err := spec.Load("../../../examples/vsphere.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const want = "spec.addons.cloudStorage.credentials: environment variable VSPHERE_CSI_PASSWORD is not set"
	if _, err := textsOf(s, func(string) string { return "" }, false, nil); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("without the password: %v", err)
	}
	texts, err := textsOf(s, func(string) string { return "secret" }, false, nil)
	if got := string(texts[s.Spec.Addons.CloudStorage.Credentials.Password()]); err != nil || got != "secret" {
		t.Errorf("password %q, error %v", got, err)
	}
}
