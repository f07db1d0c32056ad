package phases_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/apply"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/gate"
	"clusterctl/phases/plan"
	"clusterctl/provision/host"
	"clusterctl/provision/host/hosttest"
)

// fakeEtcd is a member list whose members come, or do not, once they were added.
type fakeEtcd struct {
	mu     sync.Mutex
	list   etcdapi.Members
	absent map[string]bool // peer URLs whose process never comes
	slow   int             // so many promotions are too early
	young  int             // so many additions are
	lost   error           // of a promotion and a removal: they are made, and their answer is this
	log    []string
	ids    uint64
}

var _ apply.EtcdAPI = (*fakeEtcd)(nil)

func (f *fakeEtcd) List(context.Context, time.Duration) (etcdapi.Members, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.list), nil
}

func (f *fakeEtcd) Agreed(ctx context.Context, patience time.Duration) (etcdapi.Members, error) {
	return f.List(ctx, patience)
}

func (f *fakeEtcd) Add(_ context.Context, url string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if l, ok := f.list.Learner(); ok {
		return fmt.Errorf("%s is a learner still", l.Title())
	}
	if f.young--; f.young >= 0 {
		return etcdapi.ErrDisconnected
	}
	f.ids++
	f.log = append(f.log, "add "+url)
	e := etcdapi.Entry{ID: 100 + f.ids, PeerURL: url}
	if !f.absent[url] {
		e.Started, e.Alive, e.Index = true, true, 10
	}
	f.list = append(f.list, e)
	return nil
}

func (f *fakeEtcd) Promote(_ context.Context, id uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.slow--; f.slow >= 0 {
		return etcdapi.ErrNotReady
	}
	f.log = append(f.log, "promote")
	for i := range f.list {
		if f.list[i].ID == id {
			f.list[i].Voter = true
		}
	}
	return f.lost
}

func (f *fakeEtcd) Remove(_ context.Context, id uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log = append(f.log, "remove")
	f.list = f.list.Without(id)
	return f.lost
}

func (f *fakeEtcd) Update(context.Context, uint64, string) error { return errors.New("not asked for") }

func (f *fakeEtcd) Lead(_ context.Context, to uint64) error {
	f.log = append(f.log, fmt.Sprintf("lead %d", to))
	return nil
}

func (f *fakeEtcd) Corrupt(context.Context) ([]uint64, error) { return nil, nil }

// joining is a cluster of one control plane whose spec has three, with fake hosts that reach each
// other.
func joining(t *testing.T) (*stage, *fakeEtcd) {
	t.Helper()
	s := newStage(t)
	c := s.env.Cluster
	c.Identity.EtcdMembers = c.Identity.EtcdMembers[:1]
	etcd := &fakeEtcd{absent: map[string]bool{}}
	etcd.list = etcdapi.Members{{ID: 1, Name: "cp-1", PeerURL: c.Identity.EtcdMembers[0].PeerURL, Voter: true, Started: true, Alive: true, Leader: true, Index: 10}}
	s.env.EtcdAPI = etcd
	ports := &peers{open: map[string]bool{components.HostPort("192.0.2.11", components.EtcdPeerPort): true}}
	for _, f := range s.fakes {
		f.HandleDial(ports.dial)
		f.HandleStream(ports.listen, "sh", "-c", gate.ListenScript)
		f.Handle(hosttest.Print("etcd: listen tcp 192.0.2.12:2380: address already in use\n"), "journalctl")
	}
	return s, etcd
}

// peers is what listens on the hosts' peer ports.
type peers struct {
	mu   sync.Mutex
	open map[string]bool // by address
}

func (p *peers) set(addr string, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[addr] = open
}

func (p *peers) dial(_ context.Context, _, addr string) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.open[addr] {
		return nil, errRefused
	}
	conn, _ := net.Pipe()
	return conn, nil
}

// errRefused is what sshd says of a port without a listener, and of one that a firewall rejects.
var errRefused = errors.New("ssh: rejected: connect failed (Connection refused)")

// listen plays the script that listens until its input ends.
func (p *peers) listen(_ context.Context, c host.Cmd) (host.Result, error) {
	addr := c.Args[len(c.Args)-1]
	p.set(addr, true)
	defer p.set(addr, false)
	fmt.Fprintf(c.Stdout, "Listening on %s as 3.\n", addr)
	_, err := io.Copy(io.Discard, c.Stdin)
	return host.Result{}, err
}

// join walks the phase etcd without the gates of members, which ask a real etcd.
func join(t *testing.T, s *stage, etcd *fakeEtcd) error {
	t.Helper()
	c := s.env.Cluster
	c.Etcd.Members = slices.Clone(etcd.list)
	i := slices.IndexFunc(phases.Up(), func(p engine.Phase) bool { return p.Name == "etcd" })
	phase := phases.Up()[i]
	phase.Gates = nil
	waves := phase.Waves
	phase.Waves = func(c *cluster.Model) ([]engine.Wave, error) {
		all, err := waves(c)
		for i := range all { // made-up programs have no bytes
			all[i].Resources = slices.DeleteFunc(slices.Clone(all[i].Resources), func(r resource.Resource) bool { return r.Key().Kind == resource.KindArtifact })
		}
		return all[1:], err // the first is the members that are there
	}
	return s.run(t.Context(), planOf(t, c, []engine.Phase{phase}, nil))
}

func TestMembersJoinOneAfterTheOtherAsLearners(t *testing.T) {
	s, etcd := joining(t)
	etcd.slow, etcd.young = 3, 40
	synctest.Test(t, func(t *testing.T) {
		if err := join(t, s, etcd); err != nil {
			t.Fatal(err)
		}
	})
	want := []string{"add https://192.0.2.12:2380", "promote", "add https://192.0.2.13:2380", "promote"}
	if !slices.Equal(etcd.log, want) || etcd.list.Alive() != 3 {
		t.Errorf("done %q, want %q; members %+v", etcd.log, want, etcd.list)
	}
}

// TestALargeDatabaseHasTimeToReachANewMember: only then the list knows that it has started.
func TestALargeDatabaseHasTimeToReachANewMember(t *testing.T) {
	s, etcd := joining(t)
	etcd.list[0].Bytes, etcd.absent["https://192.0.2.12:2380"] = 8<<30, true
	synctest.Test(t, func(t *testing.T) {
		time.AfterFunc(20*time.Minute, func() {
			etcd.mu.Lock()
			defer etcd.mu.Unlock()
			etcd.list[1].Started, etcd.list[1].Alive, etcd.list[1].Index = true, true, 10
		})
		if err := join(t, s, etcd); err != nil || etcd.list.Alive() != 3 {
			t.Errorf("error %v, members %+v", err, etcd.list)
		}
	})
}

// TestMoreTimeForAStartRestartsNoMember: clusters from before get the file alone.
func TestMoreTimeForAStartRestartsNoMember(t *testing.T) {
	c := clusterOf(t, sshSpec("v1.37.3", 1, 0, ""), newSecrets(t))
	facts := installed(t, c)
	delete(facts, resource.Key{Host: "cp-1", Kind: resource.KindFile, Name: "/etc/systemd/system/etcd.service.d/patience.conf"})
	if steps := stepsOf(planOf(t, c, phases.Up(), facts)); len(steps) != 1 || steps[0].Verb != plan.Create {
		t.Errorf("steps %+v", steps)
	}
}

// TestAVoterThatIsAwayKeepsOthersFromJoining: etcd says so, and the run ends with its words.
func TestAVoterThatIsAwayKeepsOthersFromJoining(t *testing.T) {
	s, etcd := joining(t)
	etcd.young = 1 << 20
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if err := join(t, s, etcd); !errors.Is(err, etcdapi.ErrDisconnected) || !strings.Contains(err.Error(), "; retry when all etcd members are healthy") || time.Since(began) > time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
	if len(etcd.log) != 0 {
		t.Errorf("done %q", etcd.log)
	}
}

func TestAMemberThatNeverComesIsTakenOutAgainWithItsLastLines(t *testing.T) {
	s, etcd := joining(t)
	const url = "https://192.0.2.12:2380"
	etcd.absent[url] = true
	synctest.Test(t, func(t *testing.T) {
		err := join(t, s, etcd)
		if err == nil || !strings.Contains(err.Error(), `cp-2: timed out after 2m0s waiting for "etcd member caught up"`) || !strings.Contains(err.Error(), "address already in use") {
			t.Errorf("error %v names neither the host nor what its member said", err)
		}
	})
	if want := []string{"add " + url, "remove"}; !slices.Equal(etcd.log, want) || len(etcd.list) != 1 {
		t.Errorf("done %q, want %q; members %+v", etcd.log, want, etcd.list)
	}
	if !slices.Contains(s.log, "done cp-2 rename "+resource.Aside{Host: "cp-2"}.Title()) {
		t.Errorf("what the member wrote is still there: %q", s.log)
	}
	if paths := s.fakes["cp-3"].Paths(); len(paths) != 0 {
		t.Errorf("the next one was begun: %v", paths)
	}
	etcd.absent, etcd.log = map[string]bool{}, nil
	synctest.Test(t, func(t *testing.T) {
		if err := join(t, s, etcd); err != nil || etcd.list.Alive() != 3 {
			t.Errorf("the next run: %v, members %+v", err, etcd.list)
		}
	})
}

// TestTheWayBackStopsAtItsFirstError: what follows counts on it. A member that votes by then is none to take out.
func TestTheWayBackStopsAtItsFirstError(t *testing.T) {
	aside := "done cp-2 rename " + resource.Aside{Host: "cp-2"}.Title()
	for name, never := range map[string]bool{"it votes by then": false, "the answer to its removal is lost": true} {
		s, etcd := joining(t)
		etcd.lost = errors.New("the link broke")
		etcd.absent["https://192.0.2.12:2380"] = never
		synctest.Test(t, func(t *testing.T) {
			if err := join(t, s, etcd); err == nil || !strings.Contains(err.Error(), "roll back: cannot delete etcd member cp-2") {
				t.Errorf("%s: error %v", name, err)
			}
		})
		before := slices.Index(s.log, aside) // old data was renamed before the member was added
		if _, there := etcd.list.Find("", "https://192.0.2.12:2380"); there == never || slices.Contains(s.log[before+1:], aside) {
			t.Errorf("%s: members %+v, done %q", name, etcd.list, s.log)
		}
	}
}

func TestAPeerPortThatIsBlockedStopsBeforeTheMemberIsAdded(t *testing.T) {
	drops := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	rejects := func(context.Context, string, string) (net.Conn, error) { return nil, errRefused }
	for name, c := range map[string]struct {
		from string // the host behind the firewall
		dial func(context.Context, string, string) (net.Conn, error)
		says string
	}{
		"member drops":    {"cp-2", drops, "192.0.2.11:2380 is unreachable from cp-2: no response within 5s"},
		"member rejects":  {"cp-2", rejects, "192.0.2.11:2380 is unreachable from cp-2"},
		"newcomer drops":  {"cp-1", drops, "192.0.2.12:2380 is unreachable from cp-1: no response within 5s"},
		"newcomer reject": {"cp-1", rejects, "192.0.2.12:2380 is unreachable from cp-1"},
	} {
		s, etcd := joining(t)
		s.fakes[c.from].HandleDial(c.dial)
		synctest.Test(t, func(t *testing.T) {
			err := join(t, s, etcd)
			if err == nil || !strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), "open TCP port 2380") {
				t.Errorf("%s: error %v", name, err)
			}
		})
		if len(etcd.log) != 0 {
			t.Errorf("%s: done %q", name, etcd.log)
		}
	}
}

// TestOurOwnLinkThatIsCutIsNoFirewallBetweenTheHosts: both look the same to whoever waits for the connection.
func TestOurOwnLinkThatIsCutIsNoFirewallBetweenTheHosts(t *testing.T) {
	s, etcd := joining(t)
	s.fakes["cp-2"].HandleDial(func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	s.fakes["cp-2"].Handle(func(ctx context.Context, _ host.Cmd) (host.Result, error) {
		<-ctx.Done()
		return host.Result{}, ctx.Err()
	}, "true")
	synctest.Test(t, func(t *testing.T) {
		err := join(t, s, etcd)
		if err == nil || !strings.Contains(err.Error(), "from cp-2 to cp-1; clusterctl cannot reach cp-2") || strings.Contains(err.Error(), "firewall") {
			t.Errorf("error %v", err)
		}
	})
}

// TestAHostThatCannotListenSaysWhy: the program is missing, or the address is not the host's.
func TestAHostThatCannotListenSaysWhy(t *testing.T) {
	s, etcd := joining(t)
	s.fakes["cp-2"].HandleStream(func(_ context.Context, c host.Cmd) (host.Result, error) {
		fmt.Fprintln(c.Stdout, "sh: 3: systemd-socket-activate: not found")
		_, err := io.Copy(io.Discard, c.Stdin)
		return host.Result{}, err
	}, "sh", "-c", gate.ListenScript)
	synctest.Test(t, func(t *testing.T) {
		if err := join(t, s, etcd); err == nil || !strings.Contains(err.Error(), "test listener at 192.0.2.12:2380 on cp-2") || !strings.Contains(err.Error(), "not found") {
			t.Errorf("error %v", err)
		}
	})
	if len(etcd.log) != 0 {
		t.Errorf("done %q", etcd.log)
	}
}

func TestALeaderHandsOverBeforeItIsRemoved(t *testing.T) {
	etcd := &fakeEtcd{list: etcdapi.Members{
		{ID: 1, Name: "a", PeerURL: "https://a:2380", Voter: true, Alive: true, Leader: true}, {ID: 2, Name: "b", PeerURL: "https://b:2380", Voter: true},
		{ID: 3, Name: "c", PeerURL: "https://c:2380", Voter: true, Alive: true}, {ID: 4, Name: "d", PeerURL: "https://d:2380", Voter: true, Alive: true},
	}}
	remove := func(name string) error {
		r := resource.NoMember{Name: name}
		return apply.Etcd(t.Context(), etcd, []plan.Step{{Key: r.Key(), Verb: plan.Delete, Want: r}}, func(plan.Step) {})
	}
	if err := remove("a"); err != nil || !slices.Equal(etcd.log, []string{"lead 3", "remove"}) {
		t.Errorf("done %q, error %v", etcd.log, err)
	}
	var lost *etcdapi.QuorumError
	if err := remove("c"); !errors.As(err, &lost) || lost.ExitCode() != 3 || len(etcd.list) != 3 {
		t.Errorf("the quorum is given away: %v", err)
	}
	if err := remove("nobody"); err != nil {
		t.Errorf("a member that is gone: %v", err)
	}
}

// TestALearnerThatVotesByNowStays: another run has completed what was to be taken back.
func TestALearnerThatVotesByNowStays(t *testing.T) {
	etcd := &fakeEtcd{list: etcdapi.Members{{ID: 1, Name: "a", Voter: true, Alive: true}, {ID: 2, Name: "b", Voter: true, Alive: true}}}
	r := resource.NoMember{Name: "b", Learner: true}
	err := apply.Etcd(t.Context(), etcd, []plan.Step{{Key: r.Key(), Verb: plan.Delete, Want: r}}, func(plan.Step) {})
	if err == nil || !strings.Contains(err.Error(), "the plan is out of date, because the member has been promoted from learner to voting member; run \"up\" again to continue") || len(etcd.list) != 2 {
		t.Errorf("error %v, members %v", err, etcd.list)
	}
}

func TestOneAddressWithTwoEntriesIsNamed(t *testing.T) {
	list := etcdapi.Members{{ID: 1, Name: "a", PeerURL: "https://192.0.2.11:2380"}, {ID: 2, Name: "b", PeerURL: "https://b.example.test:2380"}}
	resolve := func(name string) []string {
		return map[string][]string{"b.example.test": {"192.0.2.11"}}[name]
	}
	if err := list.Twice(resolve); err == nil || !strings.Contains(err.Error(), "duplicate address") {
		t.Errorf("error %v", err)
	}
	if err := list.Twice(func(string) []string { return nil }); err != nil {
		t.Errorf("error %v", err)
	}
}
