package check

import (
	"testing"

	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestUnlistedNodeOfAReturnedHostIsCleanedUp(t *testing.T) {
	c := &cluster.Model{}
	c.Spec, c.Uncleaned = &spec.Cluster{Path: "dev.yaml"}, []inventory.Host{{Name: "w-1"}}
	const want = "clean up the host and delete the node: clusterctl up dev.yaml --allow-remove w-1; to keep its volumes, add it to the spec again"
	if got := UnlistedNode(c, "w-1").Remedy; got.String() != want {
		t.Errorf("remedy %q", got)
	}
}
