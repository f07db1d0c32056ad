package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/provision/spec"
)

func TestPresetConflictsAreNamed(t *testing.T) {
	const pool = "{cni: calico, chart: {values: {installation: {calicoNetwork: {ipPools: [{cidr: 10.244.0.0/16, "
	for network, want := range map[string]string{
		pool + "blockSize: 26}]}}}}}":                                                              "ipPools[0].encapsulation: is IPIP",
		pool + "encapsulation: VXLAN}]}}}}}":                                                       "",
		pool + "blockSize: 26}], bgp: Enabled}}}}}":                                                "",
		"{cni: cilium, chart: {values: {gatewayAPI: {enabled: true}}}}":                            "requires spec.network.kubeProxy: none",
		"{cni: cilium, chart: {values: {gatewayAPI: {enabled: true}, nodePort: {enabled: true}}}}": "requires spec.network.kubeProxy: none",
		"{cni: cilium, chart: {values: {k8sServiceHost: localhost, k8sServicePort: 7445}}}":        "remove k8sServiceHost and k8sServicePort from the values",
		"{cni: cilium, chart: {values: {k8sServiceHost: localhost}}}":                              "",
		"{cni: cilium, chart: {values: {k8sServiceHost: api.example, k8sServicePort: 443}}}":       "",
		"{cni: cilium, kubeProxy: none, chart: {values: {gatewayAPI: {enabled: true}}}}":           "",
	} {
		path := filepath.Join(t.TempDir(), "spec.yaml")
		if err := os.WriteFile(path, []byte(phasetest.SSHSpec("v1.37.4", 1, 0, "  network: "+network+"\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := spec.Load(path)
		if err != nil {
			t.Fatal(err)
		}
		addPresetWarnings(c)
		if len(c.Warnings) > 0 != (want != "") || want != "" && (c.Warnings[0].Line != 6 || !strings.Contains(c.Warnings[0].String(), want)) {
			t.Errorf("%s: %+v, want %q", network, c.Warnings, want)
		}
	}
}
