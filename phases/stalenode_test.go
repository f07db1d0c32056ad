package phases_test

import (
	"maps"
	"os"
	"slices"
	"testing"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/pki"
)

func TestStaleNodeWithAnUnchangedProviderID(t *testing.T) {
	for _, example := range []string{"aws", "gcp", "vsphere", "ssh"} {
		text, err := os.ReadFile("../examples/" + example + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		base := phasetest.ClusterOf(t, string(text), phasetest.NewSecrets(t))
		installed, name := phasetest.Installed(t, base), base.Inventory.Workers()[0].Name
		node, noNode := resource.Node{Host: name}.Key(), resource.NoNode{Name: name}.Key()
		unit := resource.Key{Host: name, Kind: resource.KindUnit, Name: "kubelet.service"}
		certificate := resource.Key{Host: name, Kind: resource.KindFile, Name: components.Certificates[pki.KubeletServing].Path}
		for title, tc := range map[string]struct {
			change    func(*cluster.Snapshot)
			recreated bool
		}{
			"new machine":          {func(*cluster.Snapshot) {}, true},
			"no provider ID":       {func(s *cluster.Snapshot) { s.Facts[node] = installed[node] }, false},
			"unit remains":         {func(s *cluster.Snapshot) { s.Facts[unit] = installed[unit] }, false},
			"certificate remains":  {func(s *cluster.Snapshot) { s.Facts[certificate] = installed[certificate] }, false},
			"kubelet runs":         {func(s *cluster.Snapshot) { s.Reports[name].Running["kubelet"] = phasetest.NewVersion }, false},
			"host is not observed": {func(s *cluster.Snapshot) { delete(s.Reports, name) }, false},
		} {
			t.Run(example+"/"+title, func(t *testing.T) {
				s := cluster.Snapshot{Facts: maps.Clone(installed), Reports: phasetest.ReportsOf(cluster.Versions{name: {}})}
				maps.DeleteFunc(s.Facts, func(k resource.Key, _ resource.Fact) bool { return k.Host == name })
				s.Facts[node] = resource.Fact{Exists: true, HasProviderID: true, Digest: installed[node].Digest}
				s.Facts[noNode] = resource.Present("")
				tc.change(&s)
				c := phasetest.Resolve(t, base, s)
				steps := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), c.Facts))
				index := func(key resource.Key) int {
					return slices.IndexFunc(steps, func(s plan.Step) bool { return s.Key == key })
				}
				deleted := index(noNode)
				if tc.recreated != (deleted >= 0) {
					t.Fatalf("the Node is deleted in step %d, want a deletion: %t", deleted, tc.recreated)
				}
				if tc.recreated && !slices.IsSorted([]int{deleted, index(certificate), index(unit), index(node)}) {
					t.Errorf("want the deletion, the kubelet and the labels in this order, got steps %d, %d and %d", deleted, index(unit), index(node))
				}
			})
		}
	}
}
