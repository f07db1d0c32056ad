package phases_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/workflows/replace"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// TestPodsLeaveAHostThatTheirLikesCanTake: without workers the other control planes take pods, and a host that left
// gets no new ones.
func TestPodsLeaveAHostThatTheirLikesCanTake(t *testing.T) {
	for _, open := range []bool{true, false} {
		s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 3, 0, ""))
		s.Spec.ControlPlane.Schedulable = &open
		before := inv.Hosts
		inv.Hosts = inv.Hosts[:1]
		c := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t))
		c.Leaving = cluster.Leavers(inv, before)
		found := false
		for _, step := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), nil)) {
			found = found || step.Key == resource.NoPods{Node: "cp-2"}.Key()
		}
		if found != open {
			t.Errorf("control planes take pods %v: drained %v", open, found)
		}
	}
}

// TestWhoIsAtTheAddressOfAHostThatLeaves: a machine that does not say which host it is may be one that stays.
func TestWhoIsAtTheAddressOfAHostThatLeaves(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 0, ""), phasetest.NewSecrets(t))
	stays := c.Inventory.Hosts[1]
	leaves := stays
	leaves.Name = "cp-9"
	ca := string(c.Secrets.Trusted(pki.ClusterCA))
	for _, before := range []inventory.Inventory{{}, c.Inventory} {
		c.Before = before
		maybe := ""
		if len(before.Hosts) > 0 {
			maybe = stays.Name
		}
		for host, want := range map[string]string{"": maybe, leaves.Name: "", stays.Name: stays.Name, "cp-7": "cp-7"} {
			seen := observe.Evidence{CA: ca}
			if host != "" {
				seen.Identity = linux.IdentityFile{UID: c.Secrets.ClusterUID(), Host: host}
			}
			by, _ := errors.AsType[*cluster.SucceededError](c.Succeeded(leaves, seen))
			if by == nil && want != "" || by != nil && by.By != want {
				t.Errorf("%d hosts were known, the machine says %q: it is %v, want %q", len(before.Hosts), host, by, want)
			}
		}
	}
}

// TestAFormerControlPlaneIsEmptiedBeforeItIsAWorker: it was away when it left, and has its API server and keys.
func TestAFormerControlPlaneIsEmptiedBeforeItIsAWorker(t *testing.T) {
	key := resource.NoFile{Host: "worker-2", Path: components.ServiceKeyPath}
	for _, c := range []struct {
		key         resource.Fact
		ready       bool // it is a node again
		first, next string
	}{
		{resource.Gone(), true, "", ""},
		{resource.Present(""), true, "delete :no-pods:worker-2", "delete worker-2:vacant:host"},
		{resource.Present(""), false, "delete worker-2:vacant:host", "create worker-2:record:" + resource.RecordPath},
	} {
		value := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 2, ""), phasetest.NewSecrets(t))
		facts := phasetest.Installed(t, value)
		facts[key.Key()] = c.key
		facts[resource.Node{Host: "worker-2"}.Key()] = resource.Fact{Exists: c.ready, Digest: "old"}
		facts[resource.Scheduling{Host: "worker-2"}.Key()] = resource.Fact{Exists: c.ready, Active: c.ready}
		ours := observe.Evidence{Identity: linux.IdentityFile{UID: value.Secrets.ClusterUID(), Host: "worker-2"}}
		value = phasetest.Resolve(t, value, cluster.Snapshot{Facts: facts, Reports: map[string]observe.Report{"worker-2": {Evidence: ours}}})
		var order []string
		for _, s := range describe(phasetest.StepsOf(phasetest.PlanOf(t, value, phases.Up(), value.Facts))) {
			if strings.Contains(s, "worker-2") {
				order = append(order, s)
			}
		}
		if c.first == "" {
			if slices.Contains(order, "delete worker-2:vacant:host") {
				t.Errorf("a worker is emptied: %q", order)
			}
			continue
		}
		if len(order) < 9 || order[0] != c.first || order[1] != c.next {
			t.Errorf("ready %v: the first steps are %q, want %q", c.ready, order[:min(len(order), 4)], c.first)
		}
		without, err := engine.Plan(value.Excluding("worker-2"), phases.Up(), value.Facts)
		if err != nil || slices.ContainsFunc(describe(phasetest.StepsOf(without)), func(s string) bool { return strings.Contains(s, "worker-2") }) {
			t.Errorf("a run that skips it does %q, error %v", describe(phasetest.StepsOf(without)), err)
		}
	}
}

func TestANodeOfARemovedHostIsEvacuatedWhileThereIsAnotherWorker(t *testing.T) {
	for name, c := range map[string]struct {
		from, to string
		want     []string
	}{
		"nobody goes":        {three, three, nil},
		"a worker goes":      {three, phasetest.Hosts([]int{1, 2, 3}, []int{2}), []string{"worker-1"}},
		"a control plane":    {three, phasetest.Hosts([]int{2, 3, 4}, []int{1, 2}), []string{"cp-1"}},
		"the only one moves": {one, phasetest.Hosts([]int{1}, []int{2}), []string{"worker-1"}},
	} {
		before := phasetest.ClusterOf(t, c.from, phasetest.NewSecrets(t))
		m, facts := phasetest.ClusterOf(t, c.to, before.Secrets), phasetest.Installed(t, before)
		m.Before, m.Leaving = before.Inventory, cluster.Leavers(m.Inventory, before.Inventory.Hosts)
		m = phasetest.Resolve(t, m, cluster.Snapshot{Facts: facts})
		if got := check.Evacuated(phasetest.PlanOf(t, m, phases.Up(), facts)); !slices.Equal(got, c.want) {
			t.Errorf("%s: nodes %v, want %v", name, got, c.want)
		}
		for _, node := range c.want {
			facts[resource.NoPods{Node: node}.Key()] = resource.Gone() // or its kubelet is dead
		}
		planned := phasetest.PlanOf(t, m, phases.Up(), facts)
		if nodes, emptied := check.Evacuated(planned), check.Emptied(planned); len(nodes) > 0 || !slices.Equal(emptied, c.want) {
			t.Errorf("%s, without a kubelet: drained %v, emptied %v, want %v", name, nodes, emptied, c.want)
		}
	}
}

func TestDrainNeedsNoLoginAndCountsStandbyHosts(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 2, ""), phasetest.NewSecrets(t))
	h, _ := c.Inventory.Get("worker-1")
	c.Replace = cluster.Replacement{Host: h.Name, CanDeleteMachine: true, Failed: true}
	for _, ready := range []bool{true, false} {
		c.Hosts = map[string]cluster.HostStatus{h.Name: {Condition: cluster.NotCreated, NodeReady: ready}, "worker-2": {Condition: cluster.Standby, Scope: cluster.Excluded}}
		replaced := check.Evacuated(phasetest.PlanOf(t, c, replace.RetireRunbook(), nil))
		if removed := c.DrainsBeforeRemoval(cluster.Leaver{Host: h, Away: true}); removed != ready || slices.Contains(replaced, h.Name) != ready {
			t.Errorf("Ready %v: a removal drains: %v, a replacement drains %v", ready, removed, replaced)
		}
	}
}
