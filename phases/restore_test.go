package phases_test

import (
	"crypto/rand"
	"errors"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/restore"
)

// restoring is a cluster of three control planes that runs and gets the data of a backup.
func restoring(t *testing.T) (*cluster.Model, resource.Facts) {
	t.Helper()
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 1, ""), phasetest.NewSecrets(t))
	facts := resource.Facts{}
	for _, p := range phasetest.PlanOf(t, c, phases.Up(), nil) {
		for s := range engine.Each([]engine.Planned{p}) {
			plan.Model(facts, s)
		}
	}
	c.Restore = &cluster.Restore{Backup: cluster.Backup{SHA256: "5a", Size: 1 << 20}, Restore: state.Restore{ID: "now", SHA256: "5a"}}
	for _, h := range c.Inventory.ControlPlanes() {
		for _, unit := range append(slices.Clone(cluster.Controllers), "kube-apiserver", "etcd") {
			if _, runs := facts[resource.Key{Host: h.Name, Kind: resource.KindUnit, Name: unit + ".service"}]; runs {
				facts[resource.NoUnit{Host: h.Name, Name: unit + ".service"}.Key()] = resource.Fact{Exists: true, Active: true, Detail: "it runs"}
			}
		}
	}
	return c, facts
}

// TestNothingStopsBeforeTheBackupIsProvenEverywhere, no member stops while somebody writes, no data is exchanged before
// all members have stopped, and all that stopped starts again.
func TestNothingStopsBeforeTheBackupIsProvenEverywhere(t *testing.T) {
	c, facts := restoring(t)
	order := []string{"restored", "stop writers", "stop etcd", "data", "start etcd", "start writers"}
	counts := make([]int, len(order))
	at := 0
	for s := range engine.Each(phasetest.PlanOf(t, c, restore.Runbook(), facts)) {
		what := string(s.Key.Kind)
		if s.Key.Kind == resource.KindUnit || s.Key.Kind == resource.KindNoUnit {
			what = string(s.Verb) + " writers"
			if s.Key.Name == "etcd.service" {
				what = string(s.Verb) + " etcd"
			}
		}
		i := slices.Index(order, what)
		if i < 0 {
			continue
		}
		if i < at {
			t.Errorf("%s %s on %s comes after: %s", s.Verb, s.Want.Title(), s.Key.Host, order[at])
		}
		at = max(at, i)
		counts[i]++
	}
	if want := []int{3, 9, 3, 3, 3, 9}; !slices.Equal(counts, want) {
		t.Errorf("%v of %v, want %v", counts, order, want)
	}
}

func TestNoWorkerStepRunsWhileARestoreHasTheControlPlaneStopped(t *testing.T) {
	c, facts := restoring(t)
	worker, stopped := c.Inventory.Workers()[0].Name, false
	maps.DeleteFunc(facts, func(k resource.Key, _ resource.Fact) bool { return k.Host == worker && k.Kind == resource.KindImage })
	for s := range engine.Each(phasetest.PlanOf(t, c, restore.Runbook(), facts)) {
		if stopped = stopped || s.Verb == plan.Stop; stopped && s.Key.Host == worker {
			t.Errorf("%s %s on %s", s.Verb, s.Want.Title(), worker)
		}
	}
	if !stopped {
		t.Error("the plan stops nothing")
	}
}

// Hosts are probed for what a runbook wants before their versions are known. Anything that it wants only afterwards would
// look absent and be installed again.
func TestRunbooksProbeEverythingThatTheyPlan(t *testing.T) {
	for name, runbook := range map[string][]engine.Phase{"up": phases.Up(), "restore": restore.Runbook()} {
		c, _ := restoring(t)
		before, err := engine.Wants(c, runbook)
		if err != nil {
			t.Fatal(err)
		}
		c.Running = cluster.Versions{"cp-1": {"kube-apiserver": "v1.37.4"}}
		after, err := engine.Wants(c, runbook)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range after {
			if !slices.ContainsFunc(before, func(probed resource.Resource) bool { return probed.Key() == r.Key() }) {
				t.Errorf("%s plans %s without probing it", name, r.Key())
			}
		}
	}
}

// TestARestoreThatTouchedNothingIsForgotten, also after a second try: etcd serves, and each of its hosts has the former data. One
// that has other data by now, or that nobody can ask, is reason enough to continue.
func TestARestoreThatTouchedNothingIsForgotten(t *testing.T) {
	for name, other := range map[string]*observe.Report{"": nil, "cp-2": {Evidence: observe.Evidence{EtcdClusterID: "5a"}}, "cp-3": {}} {
		st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
		s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 3, 0, ""))
		var p inputs.Prepared
		var ids []state.Identity
		prepare := func(b *cluster.Backup) {
			var err error
			if p, err = inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: st, Now: phasetest.Noon, Rand: rand.Reader, Backup: b}); err != nil {
				t.Fatal(err)
			}
		}
		save := func() {
			err := p.Save(st)
			id, _, unread := st.Identity()
			if err := errors.Join(err, unread); err != nil {
				t.Fatal(err)
			}
			ids = append(ids, id)
		}
		for _, b := range []*cluster.Backup{nil, {SHA256: "10", Begun: phasetest.Noon}, {SHA256: "09", Begun: phasetest.Noon.Add(time.Minute)}} {
			prepare(b)
			save()
		}
		prepare(nil)
		seen := cluster.Snapshot{Facts: resource.Facts{}, Reports: map[string]observe.Report{}}
		for i, h := range inv.Hosts {
			seen.Members = append(seen.Members, etcdapi.Entry{ID: uint64(i + 1), Name: h.Name, Endpoint: h.Name, PeerURL: cluster.PeerURL(h), Voter: true, Started: true, Alive: true})
			seen.Reports[h.Name] = observe.Report{Evidence: observe.Evidence{EtcdClusterID: ids[0].EtcdClusterID}}
		}
		if other != nil {
			seen.Reports[name] = *other
		}
		p.Cluster = phasetest.Resolve(t, p.Cluster, seen)
		refused := finding.Verdict(pending.Judge(pending.List(pending.Records{Restore: p.Cluster.Begun}), command.Up, ""))
		save()
		ids[0].EtcdRan = true
		if back := reflect.DeepEqual(ids[3], ids[0]); back != (other == nil) || back != (refused == nil) {
			t.Errorf("%s has other data: refused %v, identity %+v, before the restore %+v", name, refused, ids[3], ids[0])
		}
	}
}

// TestALaterRestoreContinuesAboveAnEarlierOne, whichever backup it takes; one that is continued keeps its own place.
func TestALaterRestoreContinuesAboveAnEarlierOne(t *testing.T) {
	st := state.Open(filepath.Join(t.TempDir(), "spec.yaml"), "dev")
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 3, 0, ""))
	restore := func(sha string, begun time.Time) int64 {
		backup := &cluster.Backup{SHA256: sha, Begun: begun}
		p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: st, Now: phasetest.Noon, Rand: rand.Reader, Backup: backup})
		if err == nil {
			err = p.Save(st)
		}
		if err != nil {
			t.Fatal(err)
		}
		_, made, _ := p.Cluster.RestoredOn(inv.Hosts[0])
		return made.Revision
	}
	first, again, second := restore("10", phasetest.Noon), restore("10", phasetest.Noon.Add(time.Second)), restore("09", phasetest.Noon.Add(time.Minute))
	if first != phasetest.Noon.UnixMicro() || again != first || second != first+60_000_000 {
		t.Errorf("revisions %d, %d and %d", first, again, second)
	}
}
