package kubernetes

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestLongNodeNameGetsShortHostnameLabel(t *testing.T) {
	n := node(t, inventory.Worker, func(s *spec.Cluster) { s.Spec.Kubernetes.KubeletArgs = map[string]string{"node-labels": "rack=7"} })
	long := strings.Repeat("a", 64)
	for name, labels := range map[string]string{"node1.internal": "rack=7", long: "kubernetes.io/hostname=" + spec.ShortHostName(long) + ",rack=7"} {
		n.Host.Name = name
		if args := KubeletArgs(n); !slices.Contains(args, "--node-labels="+labels) || !slices.Contains(args, "--hostname-override="+name) {
			t.Errorf("arguments: %v", args)
		}
	}
}
