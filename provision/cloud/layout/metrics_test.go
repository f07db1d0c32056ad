package layout

import (
	"testing"

	"clusterctl/provision/spec"
)

func TestExposedMetricsIncludeTheNodeExporter(t *testing.T) {
	for _, row := range []struct {
		exposed bool
		custom  []string
		want    int // from two roles to three
	}{{false, nil, 0}, {true, nil, 6}, {true, []string{"tcp/9100"}, 6}} {
		s, err := spec.Parse("dev.yaml", spec.Example("aws"))
		if err != nil {
			t.Fatal(err)
		}
		s.Spec.ControlPlane.ExposeMetrics = row.exposed
		got := 0
		for _, r := range Rules(s, spec.CloudAccess{NodeToNodePorts: row.custom}, true) {
			if r.First == 9100 {
				got++
			}
		}
		if got != row.want {
			t.Errorf("%+v: %d rules for port 9100", row, got)
		}
	}
}
