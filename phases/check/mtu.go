package check

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"clusterctl/components/flannel"
	"clusterctl/phases/finding"
	"clusterctl/phases/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

func setsMTU(in Input) bool { return in.Cluster.Spec.Spec.Network.MTU > 0 }

// clusterInterface returns the interface that has a host's cluster address, if the host was observed.
func clusterInterface(in Input, h inventory.Host) (observe.Net, bool) {
	for _, n := range in.Observed.Reports[h.Name].Nets {
		if n.Prefix.Addr() == h.Address {
			return n, true
		}
	}
	return observe.Net{}, false
}

// podMTU refuses a pod MTU whose encapsulated packets do not fit a node's interface.
func podMTU(ctx context.Context, in Input) ([]finding.Finding, error) {
	nodes, want, overhead := in.Cluster.Inventory.Nodes(), in.Cluster.Spec.Spec.Network.MTU, flannel.Overhead
	if in.Cluster.Spec.IsIPv6() {
		overhead += 20 // the larger outer header
	}
	found := make([][]finding.Finding, len(nodes))
	err := fanout.Each(ctx, in.Parallel, nodes, func(i int, h inventory.Host) error {
		device, seen := clusterInterface(in, h)
		handle, err := in.Hosts.Get(h.Name)
		if !seen || err != nil {
			return err
		}
		out, err := handle.Run(ctx, host.Cmd{Args: []string{"cat", "/sys/class/net/" + device.Interface + "/mtu"}})
		if err != nil {
			return err
		}
		have, err := strconv.Atoi(strings.TrimSpace(string(out.Stdout)))
		if err == nil && want > have-overhead {
			found[i] = append(found[i], finding.Refusal(h.Name,
				fmt.Sprintf("spec.network.mtu must be at most %d, but is %d; interface %s has MTU %d, and VXLAN needs %d bytes of each packet", have-overhead, want, device.Interface, have, overhead), ""))
		}
		return err
	})
	return slices.Concat(found...), err
}
