package phases_test

import (
	"slices"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
)

func TestAddonRepairsPrecedeTheNodes(t *testing.T) {
	const config, account, deployment = "ConfigMap/kube-system/coredns", "ServiceAccount/kube-system/coredns", "Deployment.apps/kube-system/coredns"
	edited, deleted := resource.Fact{Exists: true}, resource.Fact{}
	for name, tt := range map[string]struct {
		live map[string]resource.Fact
		want []string
	}{
		"edited":  {map[string]resource.Fact{config: edited}, []string{"objects " + config}},
		"deleted": {map[string]resource.Fact{account: deleted}, []string{"objects " + account}},
		"changed with the workload": {map[string]resource.Fact{account: deleted, config: edited, deployment: edited},
			[]string{"objects " + account, "addons " + config, "addons " + deployment}},
		"not installed": {map[string]resource.Fact{config: deleted, deployment: deleted}, []string{"addons " + config, "addons " + deployment}},
		"rejected":      {map[string]resource.Fact{config: {Exists: true, Rejected: true}}, []string{"addons " + config}},
	} {
		t.Run(name, func(t *testing.T) {
			c := phasetest.ClusterOf(t, phasetest.Hosts([]int{1}, []int{1}), phasetest.NewSecrets(t))
			c.Facts = phasetest.Installed(t, c)
			for object, fact := range tt.live {
				c.Facts[resource.Key{Kind: resource.KindManifest, Name: object}] = fact
			}
			var got []string
			for _, p := range phasetest.PlanOf(t, c, phases.Up(), c.Facts) {
				for step := range engine.Each([]engine.Planned{p}) {
					got = append(got, p.Phase.Name+" "+step.Key.Name)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("steps %q, want %q", got, tt.want)
			}
		})
	}
}
