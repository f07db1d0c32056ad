package gate_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/engine/gate"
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

func TestPortOfTyphaMayBeClosedWhereItDoesNotRun(t *testing.T) {
	for _, listens := range []bool{false, true} {
		s := phasetest.NewStage(t)
		c := s.Env.Cluster
		c.Spec.Spec.Network.CNI, c.Running = "calico", phasetest.Runs(c)
		for _, f := range s.Fakes {
			f.HandleDial(func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED })
			f.Handle(map[bool]hosttest.Handler{false: f.Exit(1, ""), true: hosttest.Print("")}[listens], "sh", "-c")
		}
		h, _ := c.Inventory.Get("worker-1")
		failing := strings.Join(slices.Collect(maps.Keys(gate.FailingPorts(t.Context(), s.Env, h))), "\n")
		if strings.Contains(failing, "port 5473") != listens || !strings.Contains(failing, "port 10250") {
			t.Errorf("Typha listens: %t; the failing tests are:\n%s", listens, failing)
		}
	}
}
