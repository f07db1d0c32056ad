//go:build e2e

package phases_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
)

// TestNoMemberIsLostWithTheOperatorsLink breaks the operator's link to the only voter at each change by which a second control
// plane joins, and in the way back. Whatever the run makes of it, members keep their data and their quorum, and the
// next run finishes.
func TestNoMemberIsLostWithTheOperatorsLink(t *testing.T) {
	for i, c := range []struct {
		fault
		fails bool // the new member's unit says that it did not start: it is taken out again
	}{
		{fault: fault{method: "MemberAdd"}},
		{fault: fault{method: "MemberAdd", answered: true}},
		{fault: fault{method: "MemberPromote"}},
		{fault: fault{method: "MemberPromote", answered: true}},
		{fault: fault{method: "MemberPromote", silent: true}},
		{fault: fault{method: "MemberPromote", answered: true, silent: true}},
		{fault: fault{method: "MemberRemove"}, fails: true},
		{fault: fault{method: "MemberRemove", answered: true}, fails: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			m := newEtcdHosts(t, byte(100+i))
			if err := m.up(1); err != nil {
				t.Fatal(err)
			}
			m.look(2)
			if c.fails {
				mark(t, m.hosts["cp-2"], true)
			}
			m.hosts["cp-1"].link.set(c.fault)
			err := m.up(2)
			t.Logf("the run ends with: %v", err)
			if !m.hosts["cp-1"].link.broken {
				t.Fatal("the link did not break")
			}
			m.whole(t)

			m.hosts["cp-1"].link.set(fault{})
			if c.fails {
				mark(t, m.hosts["cp-2"], false)
			}
			if err := m.up(2); err != nil {
				t.Fatalf("the next run: %v", err)
			}
			if list := m.whole(t); len(list.Voters()) != 2 || list.Alive() != 2 {
				t.Errorf("after the next run the members are %+v", list)
			}
		})
	}
}

// TestAChangeWhoseAnswerIsLostIsMadeOnce asks cp-1 first, whose link breaks.
func TestAChangeWhoseAnswerIsLostIsMadeOnce(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 110)
	if err := m.up(3); err != nil {
		t.Fatal(err)
	}
	id := func(name string) uint64 {
		e, _ := m.whole(t).Find(name, "")
		return e.ID
	}
	first, second, third, moved := id("cp-1"), id("cp-2"), id("cp-3"), "https://"+m.hosts["cp-2"].address+":12380"
	lead := func(to uint64) func(etcdapi.Membership) error {
		return func(api etcdapi.Membership) error { return api.Lead(t.Context(), to) }
	}
	update := func(api etcdapi.Membership) error { return api.Update(t.Context(), second, moved) }
	remove := func(api etcdapi.Membership) error { return api.Remove(t.Context(), third) }
	for _, c := range []struct {
		fault
		change func(etcdapi.Membership) error
		fails  bool
		made   func(etcdapi.Members) bool
	}{
		{change: lead(first), made: leads("cp-1")},
		{fault: fault{method: "MoveLeader"}, change: lead(second), fails: true, made: leads("cp-1")},
		{fault: fault{method: "MoveLeader", answered: true}, change: lead(second), made: leads("cp-2")},
		{fault: fault{method: "MemberUpdate"}, change: update, made: isAt(moved)},
		{fault: fault{method: "MemberUpdate", answered: true}, change: update, made: isAt(moved)},
		{fault: fault{method: "MemberRemove", answered: true}, change: remove, made: func(l etcdapi.Members) bool { return len(l) == 2 }},
	} {
		err := etcdapi.ErrDisconnected
		for errors.Is(err, etcdapi.ErrDisconnected) { // members were not connected for long enough
			m.hosts["cp-1"].link.set(c.fault)
			env, _ := m.look(3)
			err = c.change(env.Etcd())
		}
		list, unknown := m.members()
		if (err != nil) != c.fails || unknown != nil || !c.made(list) || m.hosts["cp-1"].link.broken != (c.method != "") {
			t.Errorf("%+v: error %v, members %+v, %v", c.fault, err, list, unknown)
		}
	}
}

func leads(name string) func(etcdapi.Members) bool {
	return func(l etcdapi.Members) bool {
		m, _ := l.Leader()
		return m.Name == name
	}
}

func isAt(peerURL string) func(etcdapi.Members) bool {
	return func(l etcdapi.Members) bool {
		return slices.ContainsFunc(l, func(m etcdapi.Entry) bool { return m.PeerURL == peerURL })
	}
}

// TestDataThatWasSetAsideBringsTheQuorumBack does what the page that the refusal names says.
func TestDataThatWasSetAsideBringsTheQuorumBack(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 111)
	for _, planes := range []int{1, 2} {
		if err := m.up(planes); err != nil {
			t.Fatal(err)
		}
	}
	lost := m.hosts["cp-2"]
	lost.signal(syscall.SIGKILL)
	if err := os.Rename(lost.data(), lost.data()+".20261201T120000Z"); err != nil {
		t.Fatal(err)
	}
	if err := m.up(2); err == nil || !strings.Contains(err.Error(), "start etcd.service on every other host where it is stopped, then retry; if etcd still has no quorum, remove any lost hosts from the spec and restore the newest data: clusterctl etcd restore ") ||
		!strings.Contains(err.Error(), "; for other options, see docs/guides/disaster-recovery.md") {
		t.Fatalf("error %v", err)
	}
	if err := os.Rename(lost.data()+".20261201T120000Z", lost.data()); err != nil {
		t.Fatal(err)
	}
	if err := m.up(2); err != nil {
		t.Fatal(err)
	}
	if list := m.whole(t); list.Alive() != 2 {
		t.Errorf("members %+v", list)
	}
}

// TestTheFirstStartDecidesWhoFoundsTheCluster: a run that ended before has decided nothing.
func TestTheFirstStartDecidesWhoFoundsTheCluster(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 112)
	m.look(3)
	if err := m.up(1); err != nil {
		t.Fatal(err)
	}
	id := m.founded.EtcdClusterID
	if m.look(2); len(m.whole(t)) != 1 || m.founded.EtcdClusterID != id {
		t.Errorf("etcd cluster %s was decided, and is %s now", id, m.founded.EtcdClusterID)
	}
}

// TestAnAlarmDoesNotHideAMemberThatHangs: every member reports every alarm.
func TestAnAlarmDoesNotHideAMemberThatHangs(t *testing.T) {
	t.Parallel()
	m := newEtcdHosts(t, 113)
	if err := m.up(3); err != nil {
		t.Fatal(err)
	}
	env, _ := m.look(3)
	spare := func(name string) error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		return etcdBefore(t, env, name)(ctx)
	}
	broken, _ := m.whole(t).Find("cp-3", "")
	m.alarm(t, etcdserverpb.AlarmRequest_ACTIVATE, etcdserverpb.AlarmType_NOSPACE, broken.ID)
	for _, name := range phasetest.Planes {
		if err := spare(name); err != nil || leads(name)(m.whole(t)) {
			t.Errorf("%s is restarted while the database is full: %v; members %+v", name, err, m.whole(t))
		}
	}
	m.alarm(t, etcdserverpb.AlarmRequest_ACTIVATE, etcdserverpb.AlarmType_CORRUPT, broken.ID)
	if err := spare("cp-2"); err == nil || !strings.Contains(err.Error(), "member cp-3 has corrupt data (alarm CORRUPT); replace the corrupt member first: clusterctl replace ") {
		t.Errorf("good data is taken away beside corrupt data: %v", err)
	}
	if err := spare("cp-3"); err != nil {
		t.Errorf("the member with corrupt data: %v", err)
	}
	m.alarm(t, etcdserverpb.AlarmRequest_DEACTIVATE, etcdserverpb.AlarmType_CORRUPT, broken.ID)
	m.hosts["cp-3"].signal(syscall.SIGSTOP)
	if err := spare("cp-2"); err == nil || !strings.Contains(err.Error(), "member cp-3: ") {
		t.Errorf("a second member is taken away: %v", err)
	}
}

// etcdBefore is what must hold before the member on a control plane is restarted.
func etcdBefore(t *testing.T, env *engine.Env, name string) func(context.Context) error {
	t.Helper()
	i := slices.IndexFunc(phases.Up(), func(p engine.Phase) bool { return p.Name == "etcd" })
	waves, err := phases.Up()[i].Waves(env.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	h, _ := env.Cluster.Inventory.Get(name)
	return waves[0].Before(env, h)[0].Check
}

// mark has a machine say that etcd.service does not start, or not any more.
func mark(t *testing.T, x *etcdHost, fails bool) {
	t.Helper()
	path := filepath.Join(x.root, "fails")
	err := os.Remove(path)
	if fails {
		err = os.WriteFile(path, nil, 0o600)
	}
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
}
