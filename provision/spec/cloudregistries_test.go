package spec

import (
	"strings"
	"testing"
)

func TestIsolatedCloudNeedsAMirrorOfEachRegistry(t *testing.T) {
	const access = "network: {nat: none}, access: {sshFrom: [198.51.100.0/24]}"
	const amazon, google = "aws: {region: eu-central-1, zones: [eu-central-1a], " + access, "gcp: {project: my-project, region: europe-west3, zones: [europe-west3-a], " + access
	const noCNI = "needs images from quay.io, which hosts cannot reach with network.nat: none; add a mirror of quay.io to spec.registries, or set spec.host.imageProxy"
	for _, c := range []struct{ provider, feature, mirror, problem string }{
		{amazon, "network: {cni: cilium}", "docker.io", noCNI},
		{google, "network: {cni: calico}", "docker.io", noCNI},
		{amazon, "network: {cni: cilium}", "quay.io", ""},
		{amazon, "network: {cni: cilium, chart: {values: {image: {repository: r.example.com/cilium}}}}", "docker.io", ""},
		{google + ", cloudController: {}", "network: {}", "docker.io", "cloudController.image: is required"},
		{google + ", cloudController: {}", "addons: {storage: cloud}", "registry.k8s.io", ""},
		{amazon, "addons: {storage: cloud}", "registry.k8s.io", "cloudStorage.registry: is required"},
		{amazon, "addons: {storage: cloud}", "*", ""},
	} {
		_, err := Parse("spec.yaml", []byte("apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: dev}\nspec:\n  kubernetes: {version: v1.37.4}\n"+
			"  controlPlane: {replicas: 1}\n  provider: {"+c.provider+"}}\n  "+c.feature+"\n  registries: [{name: '"+c.mirror+"', servers: [{url: 'https://mirror.example.com'}]}]\n"))
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s with a mirror of %s: got %v, want %q", c.feature, c.mirror, err, c.problem)
		}
	}
}
