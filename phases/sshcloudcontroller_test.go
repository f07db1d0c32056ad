package phases_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/kubernetes"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
)

func TestSSHCloudControllerPrecedesClusterDNS(t *testing.T) {
	text := strings.Replace(phasetest.SSHSpec(phasetest.NewVersion, 1, 1, "  addons: {manifests: [{name: controller, path: controller.yaml}]}\n"),
		"{ssh: {", "{ssh: {cloudController: {addon: controller}, ", 1)
	c := phasetest.ClusterOf(t, text, phasetest.NewSecrets(t))
	objects, err := source.Objects("controller.yaml", []byte("---\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: controller, namespace: kube-system}}"))
	if err != nil {
		t.Fatal(err)
	}
	c.Addons = append(c.Addons, addon.Addon{Title: "controller", Own: true, First: true, Objects: objects})
	var deployments []string
	for _, s := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), nil)) {
		if name, ok := strings.CutPrefix(s.Key.Name, "Deployment.apps/kube-system/"); ok {
			deployments = append(deployments, name)
		}
	}
	if want := []string{"controller", "coredns", "metrics-server"}; !slices.Equal(deployments, want) {
		t.Errorf("got the order %v, want %v", deployments, want)
	}
	if args := kubernetes.KubeletArgs(c.Node(c.Inventory.Workers()[0])); !slices.Contains(args, "--cloud-provider=external") {
		t.Errorf("the kubelet has %v", args)
	}
}
