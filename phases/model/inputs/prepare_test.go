package inputs_test

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// TestAClusterIsKnownWithoutItsBundle: a second machine looks at hosts and takes things off them.
func TestAClusterIsKnownWithoutItsBundle(t *testing.T) {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""))
	p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev"), Now: phasetest.Noon, Rand: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	if wants, err := engine.Wants(p.Cluster, phases.Up()); err != nil || len(wants) == 0 {
		t.Errorf("%d resources, %v", len(wants), err)
	}
	for _, h := range inv.Hosts {
		if units := cluster.Units(p.Cluster, h); !slices.Contains(units, "kubelet.service") || !slices.Contains(units, "containerd.service") {
			t.Errorf("%s runs %v", h.Name, units)
		}
	}
}

// TestTheIdentityFollowsTheSpecsNewName, and its cluster's where a backup brought that of another one, and stays what it is else.
// The hosts of that one are no hosts that leave.
func TestTheIdentityFollowsTheSpecsNewName(t *testing.T) {
	dir := t.TempDir()
	st := state.Open(filepath.Join(dir, "a.yaml"), "dev")
	var ids []state.Identity
	for i, name := range []string{"a.yaml", "b.yaml"} {
		s, err := spec.Parse(filepath.Join(dir, name), []byte(phasetest.SSHSpec("v1.37.4", 1, 1-i, "")))
		if err != nil {
			t.Fatal(err)
		}
		s.Metadata.Name = strings.TrimSuffix(name, ".yaml")
		p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: phasetest.HostsOf(t, s), State: st, Now: phasetest.Noon, Rand: rand.Reader})
		if err == nil {
			err = p.Save(st)
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Cluster.Leaving) > 0 {
			t.Errorf("%s: %+v leave", name, p.Cluster.Leaving)
		}
		id, _, err := st.Identity()
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	if ids[1].SpecPath != filepath.Join(dir, "b.yaml") || ids[1].Name != "b" || ids[1].EtcdClusterID != ids[0].EtcdClusterID || ids[1].ClusterUID != ids[0].ClusterUID {
		t.Errorf("identities %+v", ids)
	}
}

// nextRun is what a run knows that stores its state and ends before etcd starts. All hosts answer, and hold no data.
func nextRun(t *testing.T, st *state.Dir, text string, see func(cluster.Snapshot)) (*cluster.Model, resource.Facts) {
	t.Helper()
	s, inv := phasetest.Parse(t, text)
	p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: st, Now: phasetest.Noon, Rand: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	out := cluster.Snapshot{Facts: resource.Facts{}, Reports: map[string]observe.Report{}, Away: map[string]error{}}
	for _, h := range p.Cluster.Known().Hosts {
		out.Reports[h.Name], out.Facts[resource.Aside{Host: h.Name}.Key()] = observe.Report{}, resource.Gone()
	}
	see(out)
	p.Cluster = phasetest.Resolve(t, p.Cluster, out)
	if err := p.Save(st); err != nil {
		t.Fatal(err)
	}
	return p.Cluster, p.Cluster.Facts
}

func TestFoundersFollowTheSpecUntilEtcdHasStarted(t *testing.T) {
	nothing := func(cluster.Snapshot) {}
	for name, c := range map[string]struct {
		see     func(cluster.Snapshot)
		founds  int
		refuses string
	}{
		"nobody has data": {nothing, 1, ""},
		"one that left has data": {func(out cluster.Snapshot) {
			out.Facts[resource.Aside{Host: "cp-3"}.Key()] = resource.Present("data of an earlier life")
		}, 3, ""},
		"one that left is unreachable": {func(out cluster.Snapshot) { delete(out.Reports, "cp-3") }, 3, "cp-3"},
	} {
		st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
		nextRun(t, st, phasetest.SSHSpec("v1.37.4", 3, 1, ""), nothing)
		last, _ := nextRun(t, st, phasetest.SSHSpec("v1.37.4", 1, 1, ""), c.see)
		id, _, err := st.Identity()
		if err != nil || len(id.EtcdMembers) != c.founds || id.EtcdClusterID != state.EtcdClusterID(id.EtcdToken, id.EtcdMembers) {
			t.Errorf("%s: %+v, %v", name, id, err)
		}
		refused := cluster.Refusals(last)
		if (len(refused) > 0) != (c.refuses != "") || len(refused) > 0 && (refused[0].Host != c.refuses ||
			!strings.HasPrefix(refused[0].Remedy.String(), "make the host reachable, so that it can be checked for etcd data")) {
			t.Errorf("%s: refused %+v", name, refused)
		}
	}
}

// TestAControlPlaneBecomesAWorkerInTwoRuns: the one that it leaves in, and the one that it comes back in.
func TestAControlPlaneBecomesAWorkerInTwoRuns(t *testing.T) {
	st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
	text := phasetest.SSHSpec("v1.37.4", 3, 1, "")
	nextRun(t, st, text, func(cluster.Snapshot) {})
	const moves = "      - {name: cp-3, address: 192.0.2.13}\n"
	text = strings.Replace(strings.Replace(text, moves, "", 1), "{name: cp-2, address: 192.0.2.12}\n", "{name: cp-4, address: 192.0.2.14}\n"+"      - {name: cp-5, address: 192.0.2.15}\n", 1) + moves
	c, _ := nextRun(t, st, text, func(cluster.Snapshot) {})
	err := finding.Verdict(cluster.Refusals(c))
	if err == nil || !strings.Contains(err.Error(), "cp-3: a control plane cannot be converted to a worker in place; remove cp-3 from the spec for now, and add it as a worker after the next run; then remove it from the cluster: clusterctl up spec.yaml --allow-remove cp-3") {
		t.Errorf("error %v", err)
	}
}

// TestKeysOfAnotherClusterAreNotUsed: somebody put a part of another state here.
func TestKeysOfAnotherClusterAreNotUsed(t *testing.T) {
	st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
	text := phasetest.SSHSpec("v1.37.4", 1, 0, "")
	nextRun(t, st, text, func(cluster.Snapshot) {})
	id, _, err := st.Identity()
	if err != nil {
		t.Fatal(err)
	}
	id.ClusterUID = "of-another-one"
	if err := st.SaveIdentity(id); err != nil {
		t.Fatal(err)
	}
	s, inv := phasetest.Parse(t, text)
	_, err = inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: st, Now: phasetest.Noon, Rand: rand.Reader})
	if err == nil || !strings.Contains(err.Error(), "is missing the cluster's keys (cluster UID of-another-one); restore the keys from a backup of the cluster state") {
		t.Errorf("error %v", err)
	}
}

// TestAHostMayBeRenamedBeforeEtcdHasStarted: it leaves under its old name, and there is no member list to ask.
func TestAHostMayBeRenamedBeforeEtcdHasStarted(t *testing.T) {
	st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
	text := phasetest.SSHSpec("v1.37.4", 3, 1, "")
	nextRun(t, st, text, func(cluster.Snapshot) {})
	for _, see := range []func(cluster.Snapshot){func(cluster.Snapshot) {}, func(out cluster.Snapshot) { // that run was cut off when cp-9 was there
		delete(out.Reports, "cp-1")
		out.Away["cp-1"] = &cluster.SucceededError{By: "cp-9"}
	}} {
		c, facts := nextRun(t, st, strings.Replace(text, "name: cp-1,", "name: cp-9,", 1), see)
		if c.Identity.EtcdMembers[0].Name != "cp-9" {
			t.Errorf("the cluster is founded by %+v", c.Identity.EtcdMembers)
		}
		for _, s := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), facts)) {
			if s.Key.Kind == resource.KindNoMember || s.Key.Kind == resource.KindMember {
				t.Errorf("%s %s", s.Verb, s.Key)
			}
		}
	}
}

// TestAHostThatLeavesIsReachedAsTheOthersAreNow: another person runs this, or the login was changed with the hosts.
func TestAHostThatLeavesIsReachedAsTheOthersAreNow(t *testing.T) {
	spec := func(user, lines string) string {
		return strings.Replace(phasetest.SSHSpec("v1.37.4", 1, 2, ""), "ssh: {}", "ssh: {user: "+user+"}", 1) + lines
	}
	const own = "      - {name: worker-3, address: 198.18.0.3, user: carl}\n"
	for name, c := range map[string]struct{ before, now, leaves, user string }{
		"another person":       {spec("alice", ""), spec("bob", ""), "worker-2", "bob"},
		"the same":             {spec("alice", ""), spec("alice", ""), "worker-2", "alice"},
		"a login of its own":   {spec("alice", own), spec("bob", own), "worker-3", "carl"},
		"its address is taken": {spec("alice", own), strings.NewReplacer("worker-3", "worker-4", "carl", "dora").Replace(spec("bob", own)), "worker-3", "dora"},
	} {
		st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
		nextRun(t, st, c.before, func(cluster.Snapshot) {})
		var kept []string
		for line := range strings.Lines(c.now) {
			if !strings.Contains(line, "name: "+c.leaves+",") {
				kept = append(kept, line)
			}
		}
		last, _ := nextRun(t, st, strings.Join(kept, ""), func(cluster.Snapshot) {})
		if h := last.Leaving[0].Host; h.Name != c.leaves || h.SSH.User != c.user || !strings.HasPrefix(h.SSH.Address, "198.18.0.") {
			t.Errorf("%s: %s is reached by %+v, want %s", name, h.Name, h.SSH, c.user)
		}
	}
}

// TestAnEmptyClusterIsNotFoundedOverOneThatRuns: all control planes came back with new disks, and a worker runs pods.
func TestAnEmptyClusterIsNotFoundedOverOneThatRuns(t *testing.T) {
	st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
	text := phasetest.SSHSpec("v1.37.4", 3, 1, "")
	if first, _ := nextRun(t, st, text, func(cluster.Snapshot) {}); len(cluster.Refusals(first)) > 0 {
		t.Errorf("a first up is refused: %+v", cluster.Refusals(first))
	}
	s, inv := phasetest.Parse(t, text)
	c := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t))
	c.Running = cluster.Versions{"worker-1": {"kubelet": "v1.37.4"}}
	blank := cluster.HostStatus{EtcdData: cluster.NoData}
	c.Hosts = map[string]cluster.HostStatus{"cp-1": blank, "cp-2": blank, "cp-3": blank}
	if got := cluster.Refusals(c); len(got) != 1 || !strings.Contains(got[0].Remedy.String(), "restore a backup: clusterctl etcd restore spec.yaml --from FILE; if you have no recent backup, see docs/guides/disaster-recovery.md") {
		t.Errorf("refused %+v", got)
	}
	c.Etcd.Unchecked = []string{"cp-4"}
	if got := cluster.Refusals(c); len(got) != 1 || !strings.Contains(got[0].Remedy.String(), "make cp-4 reachable and retry; if that is impossible, restore a backup: clusterctl etcd restore spec.yaml --from FILE") {
		t.Errorf("refused %+v", got)
	}
	c.Hosts["cp-2"], c.Etcd.Unchecked = cluster.HostStatus{EtcdData: cluster.HasData}, nil
	if got := cluster.Refusals(c); len(got) > 0 {
		t.Errorf("with the data of one left: refused %+v", got)
	}
}

// TestAnEmptyClusterIsNotFoundedWhereOneHasRun: its control planes came back with new disks, or others are in their places
// (case 68), and no worker answers. Where etcd never had a quorum, the next run continues.
func TestAnEmptyClusterIsNotFoundedWhereOneHasRun(t *testing.T) {
	text := phasetest.SSHSpec("v1.37.4", 3, 1, "")
	for name, c := range map[string]struct {
		text, says string
		away       []string
	}{
		"new disks":  {text, "etcd data is missing on every control-plane host", []string{"worker-1"}},
		"new places": {phasetest.Hosts([]int{4, 5, 6}, []int{1}), "missing on every control-plane host in the spec; the data might still be on cp-1, cp-2, cp-3 (unreachable, and no longer in the spec)", []string{"worker-1", "cp-1", "cp-2", "cp-3"}},
	} {
		for _, ran := range []bool{false, true} {
			st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
			s, inv := phasetest.Parse(t, text)
			p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: st, Now: phasetest.Noon, Rand: rand.Reader})
			if err == nil {
				err = p.Save(st)
			}
			if err == nil && ran {
				err = p.Left(st)
			}
			if err != nil {
				t.Fatal(err)
			}
			last, _ := nextRun(t, st, c.text, func(out cluster.Snapshot) {
				for _, name := range c.away {
					delete(out.Reports, name)
					delete(out.Facts, resource.Aside{Host: name}.Key())
				}
			})
			got := finding.Verdict(cluster.Refusals(last))
			switch {
			case ran && (got == nil || strings.Contains(got.Error(), "\n") || !strings.Contains(got.Error(), c.says) || !strings.Contains(got.Error(), "clusterctl etcd restore spec.yaml --from FILE")):
				t.Errorf("%s: refused %v", name, got)
			case !ran && got != nil && strings.Contains(got.Error(), "restore"):
				t.Errorf("%s: etcd never ran, and the next run is refused: %v", name, got)
			}
		}
	}
}

// TestMembersThatHaveAllMovedAreNotStarted: none would find another. One that is where it was is found by the others.
func TestMembersThatHaveAllMovedAreNotStarted(t *testing.T) {
	text := phasetest.SSHSpec("v1.37.4", 3, 0, "")
	hold := func(out cluster.Snapshot) {
		for name := range out.Reports {
			out.Facts[resource.Aside{Host: name}.Key()] = resource.Present("data of an earlier life")
		}
	}
	for moved, want := range map[int]string{2: "", 3: "cp-1 (was https://192.0.2.11:2380), cp-2 (was https://192.0.2.12:2380), cp-3 (was https://192.0.2.13:2380); " +
		"rebuild etcd from the newest data: clusterctl etcd restore spec.yaml --from FILE; or change one host back to its previous address, both on the host and in the spec"} {
		st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
		nextRun(t, st, text, hold)
		now := text
		for i := range moved {
			now = strings.Replace(now, fmt.Sprintf("address: 192.0.2.1%d}", i+1), fmt.Sprintf("address: 192.0.2.7%d}", i+1), 1)
		}
		judge := func(by string, c *cluster.Model) {
			if got := finding.Verdict(cluster.Refusals(c)); (got != nil) != (want != "") || got != nil && !strings.HasSuffix(got.Error(), want) {
				t.Errorf("%d moved, by %s: refused %v", moved, by, got)
			}
		}
		c, _ := nextRun(t, st, now, hold)
		judge("the last run", c)
		c, _ = nextRun(t, st, now, hold) // which knows the new addresses by now
		for i := range 3 {
			c.Etcd.Members = append(c.Etcd.Members, etcdapi.Entry{
				ID: uint64(i + 1), Name: fmt.Sprint("cp-", i+1), PeerURL: fmt.Sprintf("https://192.0.2.1%d:2380", i+1), Voter: true, Started: true,
			})
		}
		judge("etcd's list", c)
		c.Etcd.Members[2].Alive = true
		if got := cluster.Refusals(c); len(got) > 0 {
			t.Errorf("%d moved, with a quorum: refused %+v", moved, got)
		}
	}
}
