package check

import (
	"strings"
	"testing"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
)

func TestDeletingADataDiskNeedsPermission(t *testing.T) {
	h := inventory.Host{Name: "db-1", DataDisks: []inventory.DataDisk{{Name: "db", MountPath: "/mnt/db", SizeGiB: 500}}}
	in := removalInput()
	c := in.Cluster
	want := func(blocks bool, advice string) {
		t.Helper()
		found := lostDataDisks(in)
		if len(found) != 1 || found[0].Blocks() != blocks || !strings.Contains(found[0].Message, "db (500 GiB at /mnt/db)") || found[0].Remedy.String() != advice {
			t.Fatalf("findings %v", found)
		}
		if allowed := finding.Ignore(found, []string{"local-volumes"}); len(allowed) != 1 || allowed[0].Blocks() {
			t.Errorf("with permission: %v", allowed)
		}
	}
	const advice = "copy what you need from the disk; to accept the data loss instead, add --allow-remove db-1"
	c.Leaving = []cluster.Leaver{{Host: h}}
	want(true, "copy what you need from the disk; to accept the data loss instead, add db-1 to spec.allowRemove, or run: clusterctl up dev.yaml --allow-remove db-1")
	in.AllowRemove = []string{h.Name}
	want(false, "")
	in.AllowRemove = nil
	c.Leaving, c.Inventory.Hosts = nil, []inventory.Host{h}
	if found := lostDataDisks(in); found != nil {
		t.Errorf("for a host that stays: %v", found)
	}
	c.Replace = cluster.Replacement{Host: h.Name, Force: true, CanDeleteMachine: true}
	want(true, advice)
	c.Hosts = map[string]cluster.HostStatus{h.Name: {Condition: cluster.NotCreated}}
	want(true, advice) // A standby host or a failed login is no lost disk.
	c.Replace.Gone = true
	want(false, "to keep the data, take a snapshot of the disk in the cloud first")
}
