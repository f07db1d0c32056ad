package phases_test

import (
	"slices"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
)

func TestKubeletDirCannotChange(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), phasetest.NewSecrets(t))
	c.Before.Hosts = slices.Clone(c.Inventory.Hosts)
	c.Before.Hosts[1].CustomKubeletDir = "/data/kubelet"
	refused := cluster.Refusals(c)
	if len(refused) != 1 || refused[0].Message != "kubeletDir cannot be changed: the spec has /var/lib/kubelet, but the host uses /data/kubelet" ||
		refused[0].Remedy.String() != "revert the change; to use another directory, remove the host from the cluster and add it again" {
		t.Errorf("refused %+v", refused)
	}
	if got := c.Vacant(c.Inventory.Hosts[1], true).KubeletDir; got != "/data/kubelet" {
		t.Errorf("a removal cleans up %q", got)
	}
	c.Inventory.Hosts[1].CustomKubeletDir = "/data/kubelet"
	if refused := cluster.Refusals(c); len(refused) > 0 {
		t.Errorf("an unchanged directory is refused: %+v", refused)
	}
}
