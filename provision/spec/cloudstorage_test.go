package spec

import (
	"strings"
	"testing"
)

func TestCloudStorageValidation(t *testing.T) {
	const vsphere = "vsphere: {server: v, datacenter: d, cluster: c, datastore: s, network: n, template: t, addresses: {hostCIDR: 192.0.2.64/26, subnet: 192.0.2.0/24, gateway: 192.0.2.1}}"
	const access = ", access: {sshFrom: [198.51.100.0/24]}"
	const amazon, google = "aws: {region: eu-central-1, zones: [eu-central-1a]" + access, "gcp: {project: my-project, region: europe-west3, zones: [europe-west3-a]" + access
	const n4 = ", pools: [{name: b, machineType: n4-standard-2}]}"
	for _, c := range []struct{ provider, addons, taints, diskType, problem string }{
		{provider: amazon + "}", diskType: "gp3"},
		{provider: google + "}", diskType: "pd-balanced"},
		{provider: google + ", workers: {machineType: c3-standard-4}" + n4, diskType: Hyperdisk},
		{provider: google + n4, taints: "{key: batch, effect: NoSchedule}", diskType: "pd-balanced"},
		{provider: google + n4, problem: `n2-standard-2 cannot attach "hyperdisk-balanced" volumes, only pd-balanced, pd-ssd, pd-standard; choose a type that all nodes without taints support, or taint the pools of this machine type`},
		{provider: amazon + "}", addons: "type: pd-ssd", problem: "must be gp3 or gp2"},
		{provider: amazon + "}", addons: "storagePolicy: gold", problem: "is supported only on vSphere"},
		{provider: amazon + "}", addons: "registry: 'https://mirror'", problem: "must be a registry host"},
		{provider: amazon + ", network: {nat: none}}", problem: "cloudStorage.registry: is required with network.nat: none"},
		{provider: amazon + ", network: {nat: none}}", addons: "registry: 'mirror.example.com:5000/k8s'", diskType: "gp3"},
		{provider: amazon + "}", addons: "driverVersion: a b", problem: "must be an image tag"},
		{provider: amazon + "}", addons: "registry: mirror/k8s.io", problem: "must be a registry host"},
		{provider: amazon + "}", addons: "registry: localhost/k8s", diskType: "gp3"},
		{provider: google + ", network: {nat: none}, cloudController: {}}", addons: "registry: r.example.com", problem: "cloudController.image: is required with network.nat: none"},
		{provider: google + ", network: {nat: none}, cloudController: {image: r.example.com/ccm}}", addons: "registry: r.example.com", diskType: "pd-balanced"},
		{provider: vsphere, problem: "cloudStorage.credentials: is required on vSphere"},
		{provider: vsphere, addons: "credentials: {username: csi, passwordVariable: P}", problem: "must include the domain"},
		{provider: vsphere, addons: "credentials: {username: csi@vsphere.local, passwordVariable: P}"},
		{provider: "local: {}", problem: "requires the provider aws, gcp or vsphere"},
	} {
		s, err := Parse("spec.yaml", []byte("apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: dev}\nspec:\n  kubernetes: {version: v1.37.4}\n"+
			"  controlPlane: {replicas: 1}\n  workers: [{name: a, replicas: 1}, {name: b, replicas: 1, taints: ["+c.taints+"]}]\n"+
			"  provider: {"+c.provider+"}\n  addons: {storage: cloud, cloudStorage: {"+c.addons+"}}\n"))
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s with %q: got %v, want %q", c.provider, c.addons, err, c.problem)
		} else if c.diskType != "" && s.VolumeType() != c.diskType {
			t.Errorf("%s: disk type %s, want %s", c.provider, s.VolumeType(), c.diskType)
		}
	}
}
