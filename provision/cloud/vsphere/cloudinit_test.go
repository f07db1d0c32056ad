package vsphere

import (
	"encoding/base64"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
)

func TestCloudInitAcceptsGuestinfo(t *testing.T) {
	vm := run(t, load(t, "", "")).Find(t, MachineType, "vsphere-cp-2").Inputs
	guestinfo := func(key string) string {
		data, err := base64.StdEncoding.DecodeString(vm["extraConfig"].(map[string]any)["guestinfo."+key].(string))
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	if err := apicheck.UserData(t, guestinfo("userdata")); err != nil {
		t.Error(err)
	}
	mac := vm["networkInterfaces"].([]any)[0].(map[string]any)["macAddress"].(string)
	for _, c := range []struct{ distro, renderer, gateway string }{
		{"ubuntu", "netplan", "gateway4: "}, {"debian", "eni", "gateway "}, {"rhel", "network-manager", "gateway="},
	} {
		files := strings.ToLower(apicheck.RenderNetwork(t, c.distro, c.renderer, guestinfo("metadata")))
		for _, want := range []string{mac, "192.0.2.66/24", c.gateway + "192.0.2.1", "192.0.2.2"} {
			if !strings.Contains(files, want) {
				t.Errorf("%s lacks %q:\n%s", c.renderer, want, files)
			}
		}
	}
}
