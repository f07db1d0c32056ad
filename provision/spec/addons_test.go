package spec_test

import (
	"testing"

	"clusterctl/provision/spec"
)

func TestAddons(t *testing.T) {
	addons := func(text string) string { return local("  addons:\n" + text) }
	check(t, cases{
		"unknown storage": {addons("    storage: ceph\n"), []string{"10: spec.addons.storage: must be \"local-path\", \"cloud\" or \"none\", got \"ceph\""}},
		"registry without version": {addons("    charts: [{name: a, chart: 'oci://registry.example.com:5000/a'}]\n"),
			[]string{`10: spec.addons.charts[0].chart: a remote chart needs a version`}},
		"repository without version": {addons("    charts: [{name: a, chart: a, repo: 'https://example.com'}]\n"),
			[]string{`10: spec.addons.charts[0].chart: a remote chart needs a version`}},
		"version range": {addons("    charts: [{name: a, chart: a, repo: 'https://example.com', version: 1.x}]\n"),
			[]string{`10: spec.addons.charts[0].version: must be an exact version such as 1.4.2, got "1.x"`}},
		"repository alias": {addons("    charts: [{name: a, chart: b/a, repo: 'https://example.com', version: 1.0.0}]\n"),
			[]string{`10: spec.addons.charts[0].chart: must be a chart name without "/" or ":" when repo is set, got "b/a"`}},
		"version of a local chart": {addons("    charts: [{name: a, chart: a, version: 1.0.0}]\n"),
			[]string{`10: spec.addons.charts[0].version: can be used only with "repo" or with an untagged oci:// chart`}},
		"CA of a local chart": {addons("    charts: [{name: a, chart: a, caPath: ca.crt}]\n"),
			[]string{"10: spec.addons.charts[0].caPath: cannot be used with a local chart"}},
		"two levels": {addons("    charts: [{name: a, chart: a, podSecurity: baseline}, {name: b, chart: b, podSecurity: privileged}]\n"),
			[]string{`10: spec.addons.charts[1].podSecurity: conflicts with an earlier add-on, which sets level "baseline" for namespace default; use the same level for all add-ons in that namespace`}},
		"one name twice": {addons("    manifests: [{name: a, path: a}]\n    charts: [{name: a, chart: a}]\n"),
			[]string{"11: spec.addons.charts[0].name: add-on name a is already used by spec.addons.manifests[0].name on line 10"}},
		"a secret in the place of its variable": {addons("    charts: [{name: a, chart: a, secretValues: {auth.password: 'hunter-2'}}]\n"),
			[]string{"10: spec.addons.charts[0].secretValues[auth.password]: must be set to the name of an environment variable; specify the variable's name, not its value"}},
		"zone without a server": {addons("    dns: {zones: {corp.example: []}}\n"), []string{"10: spec.addons.dns.zones[corp.example]: must list at least one server"}},
		"zone of the cluster": {addons("    dns: {zones: {cluster.local: [192.0.2.53]}}\n"),
			[]string{"10: spec.addons.dns.zones[cluster.local]: is inside the cluster domain; use a zone outside cluster.local"}},
		"server that is no address": {addons("    dns: {zones: {corp.example: [ns1]}}\n"),
			[]string{`10: spec.addons.dns.zones[corp.example][0]: must be an IP address, with or without port, got "ns1"`}},
		"values that are none": {addons("    charts: [{name: a, chart: a, values: [1]}]\n"),
			[]string{"10: spec.addons.charts[0].values: expected a mapping, found a list"}},
	})
}

// TestValuesOfAChartAreThoseOfTheFile: what is in them is the chart's, with its types.
func TestValuesOfAChartAreThoseOfTheFile(t *testing.T) {
	c, err := spec.Parse("f", []byte(local("  addons:\n    charts:\n    - name: web\n      chart: charts/web\n      values: {replicas: 2, image: {tag: '1.10'}, hosts: [a, b]}\n")))
	if err != nil {
		t.Fatal(err)
	}
	chart := c.Spec.Addons.Charts[0]
	image, _ := chart.Values["image"].(map[string]any)
	if hosts, _ := chart.Values["hosts"].([]any); chart.Namespace != "default" || chart.Values["replicas"] != 2 || image["tag"] != "1.10" || len(hosts) != 2 {
		t.Errorf("chart %+v", chart)
	}
}

func TestMetricsAndPoliciesComeWithACluster(t *testing.T) {
	c, err := spec.Parse("f", []byte(local("")))
	if err != nil {
		t.Fatal(err)
	}
	if a := c.Spec.Addons; a.Metrics != "metrics-server" || a.Storage != "none" || a.Ingress != "none" || !c.Spec.Network.EnforcesPolicies() {
		t.Errorf("addons %+v, network %+v", a, c.Spec.Network)
	}
}

func TestTheDaemonSetOfANetworkIsForOnesOwn(t *testing.T) {
	check(t, cases{
		"beside flannel": {local("  network: {daemonSet: kube-system/cilium}\n"),
			[]string{"9: spec.network.daemonSet: applies only to a custom CNI, but the CNI is flannel; remove this field, or set spec.network.cni: none"}},
		"no namespace": {local("  network: {cni: none, daemonSet: cilium}\n"), []string{`9: spec.network.daemonSet: must be a namespace and a name, such as kube-system/cilium, got "cilium"`}},
		"good":         {local("  network: {cni: none, daemonSet: kube-system/cilium}\n"), nil},
	})
}
