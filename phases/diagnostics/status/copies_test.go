package status

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/model/observe"
)

func TestNodeThatAnotherMachineWritesIsAProblem(t *testing.T) {
	h := Host{Name: "w-2", Node: NodeReady, vitals: observe.ParseVitals("machine-id aaaa\n")}
	node := func(id string) corev1.Node {
		return corev1.Node{Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{MachineID: id}}}
	}
	const want = "node w-2 has the machine ID bbbb, but its host has aaaa, so a copy of the host probably runs a second kubelet; " +
		"shut down the copy, because it has the original's credentials; to add a host, install its operating system afresh, or clone a machine that has never been in a cluster; " +
		"if you have changed the host's machine ID instead, restart its kubelet"
	if found := otherMachine(h, node("bbbb")); len(found) != 1 || !strings.Contains(found[0].Text(), want) {
		t.Errorf("findings %v", found)
	}
	if found := otherMachine(h, node("aaaa")); len(found) > 0 {
		t.Errorf("findings %v for the host's own ID", found)
	}
	h.Node = NodeNotReady // The Node of a replaced machine keeps its status until the new kubelet starts.
	if found := otherMachine(h, node("bbbb")); len(found) > 0 {
		t.Errorf("findings %v for a node that is not Ready", found)
	}
}

func TestRepeatedLeaseConflictsShowASecondKubelet(t *testing.T) {
	for _, line := range []string{
		`E0109 controller.go:260] "Failed to update lease" err="Operation cannot be fulfilled on leases.coordination.k8s.io"`,
		`{"caller":"lease/controller.go:260","msg":"Failed to update lease","err":"Operation cannot be fulfilled on leases.coordination.k8s.io"}`,
	} {
		for conflicts, want := range map[int]int{0: 0, 2: 0, 6: 1} {
			if found := leaseConflicts("w-2", strings.Repeat(line+"\n", conflicts)); len(found) != want {
				t.Errorf("%d times %s: findings %v", conflicts, line, found)
			}
		}
	}
}
