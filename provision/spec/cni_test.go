package spec_test

import (
	"strings"
	"testing"
)

func TestCNIPresetsAreValidated(t *testing.T) {
	for lines, want := range map[string]string{
		"network: {cni: cilium, kubeProxy: none, chart: {repo: 'oci://mirror.example.com/charts', version: 1.19.6}}": "",
		"network: {cni: calico}\n  addons: {manifests: [{name: a, path: a.yaml, after: [calico]}]}":                  "",

		"network: {chart: {version: 1.20.0}}":                                      "spec.network.chart: applies only to cilium and calico, but the CNI is flannel",
		"network: {cni: cilium, chart: {version: latest}}":                         "spec.network.chart.version: must be an exact version",
		"network: {cni: cilium, chart: {repo: mirror}}":                            "spec.network.chart.repo: ",
		"network: {cni: cilium, chart: {after: [nope]}}":                           `spec.network.chart.after[0]: unknown add-on "nope"`,
		"network: {cni: cilium, chart: {secretValues: {a: 'b c'}}}":                "spec.network.chart.secretValues[a]: must be set to the name of an environment variable",
		"network: {cni: cilium, networkPolicies: ignore}":                          "spec.network.networkPolicies: cannot be ignore, because cilium enforces NetworkPolicies",
		"network: {cni: cilium, daemonSet: kube-system/cilium}":                    "spec.network.daemonSet: applies only to a custom CNI",
		"network: {cni: calico, kubeProxy: none}":                                  "spec.network.kubeProxy: cannot be none with the calico preset",
		"network: {ports: [udp/4789]}":                                             "spec.network.ports: does not apply to flannel",
		"network: {cni: none, ports: [ipip]}":                                      "spec.network.ports[0]: must be tcp/PORT or udp/PORT",
		"network: {cni: cilium}\n  addons: {charts: [{name: cilium, chart: ./c}]}": "spec.addons.charts[0].name: add-on name cilium is already used by spec.network.cni",
	} {
		got := strings.Join(problemsOf(t, local("  "+lines+"\n")), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got problems %q, want %q", lines, got, want)
		}
	}
}
