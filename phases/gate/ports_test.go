package gate_test

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/gate"
	"clusterctl/phases/phasetest"
)

func TestPortsOfEveryRoleAreTestedInBothDirections(t *testing.T) {
	for name, want := range map[string][]string{
		"worker-1": {"in 10250", "out 6443"},
		"cp-2":     {"in 10250", "in 2379", "in 2380", "in 6443", "out 10250", "out 2379", "out 2380", "out 6443"},
	} {
		e := phasetest.NewStage(t).Env // Its hosts accept no connection.
		e.Cluster.Running = phasetest.Runs(e.Cluster)
		h, _ := e.Cluster.Inventory.Get(name)
		got := sets.New[string]()
		for test := range gate.FailingPorts(t.Context(), e, h) {
			var from, port string
			if _, err := fmt.Sscanf(test, "%s cannot reach TCP port %s", &from, &port); err != nil {
				t.Fatal(err)
			}
			got.Insert(map[bool]string{true: "out ", false: "in "}[from == name] + port)
		}
		if !slices.Equal(sets.List(got), want) {
			t.Errorf("%s: got %q, want %q", name, sets.List(got), want)
		}
	}
}
