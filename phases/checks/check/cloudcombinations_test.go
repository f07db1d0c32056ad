package check_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// combination is one choice of each cloud feature.
type combination struct {
	provider, cni, kubeProxy string
	storage, nat, mirror     bool // mirror also sets apiProxy
}

func combinations() (out []combination) {
	for _, provider := range []string{"aws", "gcp", "vsphere"} {
		for _, cni := range []string{"flannel", "cilium", "calico", "none"} {
			for _, kubeProxy := range []string{"nftables", "iptables", "ipvs", "none"} {
				for _, storage := range []bool{false, true} {
					out = append(out, combination{provider, cni, kubeProxy, storage, true, false})
					if provider != "vsphere" {
						out = append(out, combination{provider, cni, kubeProxy, storage, false, false}, combination{provider, cni, kubeProxy, storage, false, true})
					}
				}
			}
		}
	}
	return out
}

func (c combination) parse() (*spec.Cluster, error) {
	settings, storage, registry := "access: {sshFrom: [198.51.100.0/24]}, tags: {team: shop}", "", "docker.io"
	if !c.nat {
		settings += ", network: {nat: none}"
	}
	if c.mirror {
		registry, settings = "*", settings+", apiProxy: 'http://proxy.example.com:3128'"
	}
	if c.storage {
		storage = "storage: cloud"
	}
	switch c.provider {
	case "aws":
		settings += ", region: eu-central-1, zones: [eu-central-1a]"
		if c.nat {
			settings += ", cloudController: {endpoints: [{service: ec2, url: 'https://ec2.example.com', caPath: ca.pem}]}"
		}
	case "gcp":
		settings += ", project: my-project, region: europe-west3, zones: [europe-west3-a], cloudController: {}"
	default:
		settings = "server: v.example.com, caPath: ca.pem, datacenter: d, cluster: c, datastore: s, network: n, template: t, addresses: {hostCIDR: 192.0.2.64/26, subnet: 192.0.2.0/24, gateway: 192.0.2.1}"
		if c.storage {
			storage += ", cloudStorage: {credentials: {username: csi@vsphere.local, passwordVariable: P}}"
		}
	}
	return spec.Parse("spec.yaml", fmt.Appendf(nil, `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  controlPlane: {replicas: 1}
  provider: {%s: {%s}}
  network: {cni: %s, kubeProxy: %s}
  addons: {%s}
  registries: [{name: '%s', servers: [{url: 'https://mirror.example.com'}]}]
`, c.provider, settings, c.cni, c.kubeProxy, storage, registry))
}

// planText returns the files and objects in the plan of a first up, the values of the CNI's chart, the health checks and the warnings.
func planText(t *testing.T, model *cluster.Model) string {
	t.Helper()
	s := model.Spec
	if err := addon.SetCredentials(model.Addons, s, components.Texts{{Path: "ca.pem"}: []byte("private CA")}); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	for step := range engine.Each(phasetest.PlanOf(t, model, phases.Up(), nil)) {
		switch r := step.Want.(type) {
		case resource.File:
			text.Write(r.Content)
		case resource.Manifest:
			if err := encoder.Encode(r.Object); err != nil {
				t.Fatal(err)
			}
		}
	}
	if s.Spec.Network.IsPreset() {
		values, err := network.PresetValues(s, nil)
		if err != nil || encoder.Encode(values) != nil {
			t.Fatalf("chart values: %v", err)
		}
	}
	for _, c := range gate.Verify(phasetest.StageOf(t, model).Env) {
		text.WriteString(c.Name)
	}
	for _, f := range check.CloudSettings(s) {
		text.WriteString(f.Text())
	}
	return text.String()
}

func TestCloudFeaturesWorkInEveryCombination(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	for _, c := range combinations() {
		aws, gcp, vsphere := c.provider == "aws", c.provider == "gcp", c.provider == "vsphere"
		needsImages := c.storage || gcp || c.cni == "cilium" || c.cni == "calico"
		invalid := !c.nat && !c.mirror && needsImages || c.kubeProxy == "none" && c.cni == "calico"
		s, err := c.parse()
		if (err != nil) != invalid {
			t.Errorf("%+v: validation returned %v", c, err)
		}
		if err != nil {
			continue
		}
		text := planText(t, phasetest.ValueOf(t, s, phasetest.HostsOf(t, s), secrets))
		proxied := 0 // the cloud controller, and the CSI controller
		for _, consumer := range []bool{c.mirror, c.mirror && c.storage} {
			if consumer {
				proxied++
			}
		}
		if got := strings.Count(text, "http://proxy.example.com:3128"); got != proxied {
			t.Errorf("%+v: %d programs use the API proxy, want %d", c, got, proxied)
		}
		tunnel := map[string]string{"flannel": "flannel.1", "cilium": "cilium_vxlan", "calico": "vxlan.calico", "none": "unknown"}[c.cni]
		for property, want := range map[string]bool{
			"--guard=169.254.169.254":                               gcp,
			`"hostLegacyRouting":true`:                              gcp && c.cni == "cilium",
			`"kubeProxyReplacementHealthzBindAddr":"0.0.0.0:10256"`: c.cni == "cilium" && c.kubeProxy == "none",
			"make the replacement of kube-proxy serve that port":    gcp && c.cni != "cilium" && c.kubeProxy == "none",
			"OriginalName=" + tunnel:                                vsphere && c.cni != "none",
			`"mtuIfacePattern":"^nic0$"`:                            vsphere && c.cni == "calico",
			`"path":"/healthz","port":19808`:                        c.storage,
			"CSI driver reaches Compute Engine":                     c.storage && gcp && c.cni != "none",
			`"ca.pem":"private CA"`:                                 c.storage && aws && c.nat,
			`"ca.pem":"cHJpdmF0ZSBDQQ=="`:                           c.storage && vsphere,
			"create a VPC endpoint for EC2 with private DNS":        c.storage && aws && !c.nat && !c.mirror,
			"--extra-tags=team=shop,clusterctl/cluster=dev":         c.storage && aws,
			"--extra-labels=team=shop,clusterctl-cluster=dev":       c.storage && gcp,
		} {
			if strings.Contains(text, property) != want {
				t.Errorf("%+v: the plan has %s: %v, want %v", c, property, !want, want)
			}
		}
	}
}

func TestCloudIntegrationOfAnExistingClusterChangesWithAnOrdinaryUp(t *testing.T) {
	s, err := combination{"gcp", "cilium", "none", true, true, false}.parse()
	if err != nil {
		t.Fatal(err)
	}
	dir, inv := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev"), phasetest.HostsOf(t, s)
	var request cluster.Request
	prepare := func(revised bool) inputs.Prepared {
		t.Helper()
		p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: dir, Now: phasetest.Noon, Rand: rand.Reader, Request: request})
		if err != nil {
			t.Fatal(err)
		}
		text := planText(t, phasetest.ValueOf(t, p.Cluster.Spec, inv, phasetest.NewSecrets(t)))
		for _, property := range []string{"--guard=", "hostLegacyRouting", "19808", "reaches Compute Engine"} {
			if strings.Contains(text, property) != revised {
				t.Errorf("format %+v: the plan has %s: %v", p.Cluster.Format, property, !revised)
			}
		}
		if strings.Contains(text, "0.0.0.0:10256") == p.Cluster.Format.Lacks(release.CloudIntegration) {
			t.Errorf("format %+v: the CNI's settings do not follow the pending default", p.Cluster.Format)
		}
		if strings.Contains(text, "if no pod needs these credentials, set spec.provider.gcp.metadataAccess: deny") == revised {
			t.Errorf("format %+v: the plan warns: %v", p.Cluster.Format, revised)
		}
		return p
	}
	p := prepare(true)
	p.Cluster.Format = release.Format{Version: release.Format3, Created: release.Format3}
	if err := p.Save(dir); err != nil {
		t.Fatal(err)
	}
	prepare(false)
	request.Defaults = release.AllDefaults
	prepare(true)
	s.Spec.Provider.GCP.MetadataAccess, s.Spec.Addons.CloudStorage.HealthCheck = spec.MetadataAllow, new(false)
	prepare(false)
	request.Defaults, s.Spec.Provider.GCP.MetadataAccess, s.Spec.Addons.CloudStorage.HealthCheck = 0, spec.MetadataDeny, new(true)
	prepare(true)
}

func TestCiliumValuesCannotUndoTheSettingsForGCP(t *testing.T) {
	const health = "kubeProxyReplacementHealthzBindAddr"
	routing := network.Values{"bpf": network.Values{"hostLegacyRouting": false}}
	for _, c := range []struct {
		provider string
		access   string
		values   network.Values
		refused  bool
	}{
		{"gcp", "", routing, true},
		{"gcp", "", network.Values{health: ""}, true},
		{"gcp", "", network.Values{health: "127.0.0.1:10256"}, true},
		{"gcp", "", network.Values{health: "[::]:10256"}, false},
		{"gcp", spec.MetadataAllow, routing, false},
		{"aws", "", network.Values{health: ""}, false},
	} {
		s, err := combination{c.provider, "cilium", "none", false, true, false}.parse()
		if err != nil {
			t.Fatal(err)
		}
		if gcp := s.Spec.Provider.GCP; gcp != nil {
			gcp.MetadataAccess = c.access
		}
		if _, err := network.PresetValues(s, c.values); (err != nil) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestVolumeTagsOmitKeysThatStopTheEBSDriver(t *testing.T) {
	s, err := combination{"aws", "flannel", "nftables", true, true, false}.parse()
	if err != nil {
		t.Fatal(err)
	}
	s.Spec.Provider.AWS.Tags["kubernetes.io/team"], s.Spec.Addons.CloudStorage.DriverVersion = "shop", "v1.64.9"
	text := planText(t, phasetest.ValueOf(t, s, phasetest.HostsOf(t, s), phasetest.NewSecrets(t)))
	for _, want := range []string{"--extra-tags=team=shop,", "aws-ebs-csi-driver:v1.64.9", "kubernetes.io/team; use at most 40 tags, with keys that the driver does not reserve"} {
		if !strings.Contains(text, want) {
			t.Errorf("the plan lacks %q", want)
		}
	}
}
