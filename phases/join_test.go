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
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/host"
)

// joining is a cluster of one control plane whose spec has three, with fake hosts that reach each
// other.
func joining(t *testing.T) (*phasetest.Stage, *phasetest.FakeEtcd) {
	t.Helper()
	s := phasetest.NewStage(t)
	c := s.Env.Cluster
	c.Identity.EtcdMembers = c.Identity.EtcdMembers[:1]
	etcd := &phasetest.FakeEtcd{Absent: map[string]bool{}}
	etcd.Members = etcdapi.Members{{ID: 1, Name: "cp-1", PeerURL: c.Identity.EtcdMembers[0].PeerURL, Voter: true, Started: true, Alive: true, Leader: true, Index: 10}}
	s.Env.EtcdAPI = etcd
	ports := &peers{open: map[string]bool{components.HostPort("192.0.2.11", components.EtcdPeerPort): true}}
	for _, f := range s.Fakes {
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
func join(t *testing.T, s *phasetest.Stage, etcd *phasetest.FakeEtcd) error {
	t.Helper()
	c := s.Env.Cluster
	c.Etcd.Members = slices.Clone(etcd.Members)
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
	return s.Run(t.Context(), phasetest.PlanOf(t, c, []engine.Phase{phase}, nil))
}

func TestMembersJoinOneAfterTheOtherAsLearners(t *testing.T) {
	s, etcd := joining(t)
	etcd.Slow, etcd.Young = 3, 40
	synctest.Test(t, func(t *testing.T) {
		if err := join(t, s, etcd); err != nil {
			t.Fatal(err)
		}
	})
	want := []string{"add https://192.0.2.12:2380", "promote", "add https://192.0.2.13:2380", "promote"}
	if !slices.Equal(etcd.Log, want) || etcd.Members.Alive() != 3 {
		t.Errorf("done %q, want %q; members %+v", etcd.Log, want, etcd.Members)
	}
}

// TestALargeDatabaseHasTimeToReachANewMember: only then the list knows that it has started.
func TestALargeDatabaseHasTimeToReachANewMember(t *testing.T) {
	s, etcd := joining(t)
	etcd.Members[0].Bytes, etcd.Absent["https://192.0.2.12:2380"] = 8<<30, true
	synctest.Test(t, func(t *testing.T) {
		time.AfterFunc(20*time.Minute, func() {
			etcd.Mutex.Lock()
			defer etcd.Mutex.Unlock()
			etcd.Members[1].Started, etcd.Members[1].Alive, etcd.Members[1].Index = true, true, 10
		})
		if err := join(t, s, etcd); err != nil || etcd.Members.Alive() != 3 {
			t.Errorf("error %v, members %+v", err, etcd.Members)
		}
	})
}

// TestMoreTimeForAStartRestartsNoMember: clusters from before get the file alone.
func TestMoreTimeForAStartRestartsNoMember(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 0, ""), phasetest.NewSecrets(t))
	facts := phasetest.Installed(t, c)
	delete(facts, resource.Key{Host: "cp-1", Kind: resource.KindFile, Name: "/etc/systemd/system/etcd.service.d/patience.conf"})
	if steps := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), facts)); len(steps) != 1 || steps[0].Verb != plan.Create {
		t.Errorf("steps %+v", steps)
	}
}

// TestAVoterThatIsAwayKeepsOthersFromJoining: etcd says so, and the run ends with its words.
func TestAVoterThatIsAwayKeepsOthersFromJoining(t *testing.T) {
	s, etcd := joining(t)
	etcd.Young = 1 << 20
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if err := join(t, s, etcd); !errors.Is(err, etcdapi.ErrDisconnected) || !strings.Contains(err.Error(), "; retry when all etcd members are healthy") || time.Since(began) > time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
	if len(etcd.Log) != 0 {
		t.Errorf("done %q", etcd.Log)
	}
}

func TestAMemberThatNeverComesIsTakenOutAgainWithItsLastLines(t *testing.T) {
	s, etcd := joining(t)
	const url = "https://192.0.2.12:2380"
	etcd.Absent[url] = true
	synctest.Test(t, func(t *testing.T) {
		err := join(t, s, etcd)
		if err == nil || !strings.Contains(err.Error(), `cp-2: timed out after 2m0s waiting for "etcd member caught up"`) || !strings.Contains(err.Error(), "address already in use") {
			t.Errorf("error %v names neither the host nor what its member said", err)
		}
	})
	if want := []string{"add " + url, "remove"}; !slices.Equal(etcd.Log, want) || len(etcd.Members) != 1 {
		t.Errorf("done %q, want %q; members %+v", etcd.Log, want, etcd.Members)
	}
	if !slices.Contains(s.Log, "done cp-2 rename "+resource.Aside{Host: "cp-2"}.Title()) {
		t.Errorf("what the member wrote is still there: %q", s.Log)
	}
	if paths := s.Fakes["cp-3"].Paths(); len(paths) != 0 {
		t.Errorf("the next one was begun: %v", paths)
	}
	etcd.Absent, etcd.Log = map[string]bool{}, nil
	synctest.Test(t, func(t *testing.T) {
		if err := join(t, s, etcd); err != nil || etcd.Members.Alive() != 3 {
			t.Errorf("the next run: %v, members %+v", err, etcd.Members)
		}
	})
}

// TestTheWayBackStopsAtItsFirstError: what follows counts on it. A member that votes by then is none to take out.
func TestTheWayBackStopsAtItsFirstError(t *testing.T) {
	aside := "done cp-2 rename " + resource.Aside{Host: "cp-2"}.Title()
	for name, never := range map[string]bool{"it votes by then": false, "the answer to its removal is lost": true} {
		s, etcd := joining(t)
		etcd.Lost = errors.New("the link broke")
		etcd.Absent["https://192.0.2.12:2380"] = never
		synctest.Test(t, func(t *testing.T) {
			if err := join(t, s, etcd); err == nil || !strings.Contains(err.Error(), "roll back: cannot delete etcd member cp-2") {
				t.Errorf("%s: error %v", name, err)
			}
		})
		before := slices.Index(s.Log, aside) // old data was renamed before the member was added
		if _, there := etcd.Members.Find("", "https://192.0.2.12:2380"); there == never || slices.Contains(s.Log[before+1:], aside) {
			t.Errorf("%s: members %+v, done %q", name, etcd.Members, s.Log)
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
		s.Fakes[c.from].HandleDial(c.dial)
		synctest.Test(t, func(t *testing.T) {
			err := join(t, s, etcd)
			if err == nil || !strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), "open TCP port 2380") {
				t.Errorf("%s: error %v", name, err)
			}
		})
		if len(etcd.Log) != 0 {
			t.Errorf("%s: done %q", name, etcd.Log)
		}
	}
}

// TestOurOwnLinkThatIsCutIsNoFirewallBetweenTheHosts: both look the same to whoever waits for the connection.
func TestOurOwnLinkThatIsCutIsNoFirewallBetweenTheHosts(t *testing.T) {
	s, etcd := joining(t)
	s.Fakes["cp-2"].HandleDial(func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	s.Fakes["cp-2"].Handle(func(ctx context.Context, _ host.Cmd) (host.Result, error) {
		<-ctx.Done()
		return host.Result{}, ctx.Err()
	}, "true")
	synctest.Test(t, func(t *testing.T) {
		err := join(t, s, etcd)
		if err == nil || !strings.Contains(err.Error(), "from cp-2 to cp-1, because clusterctl cannot reach cp-2") || strings.Contains(err.Error(), "firewall") {
			t.Errorf("error %v", err)
		}
	})
}

// TestAHostThatCannotListenSaysWhy: the program is missing, or the address is not the host's.
func TestAHostThatCannotListenSaysWhy(t *testing.T) {
	s, etcd := joining(t)
	s.Fakes["cp-2"].HandleStream(func(_ context.Context, c host.Cmd) (host.Result, error) {
		fmt.Fprintln(c.Stdout, "sh: 3: systemd-socket-activate: not found")
		_, err := io.Copy(io.Discard, c.Stdin)
		return host.Result{}, err
	}, "sh", "-c", gate.ListenScript)
	synctest.Test(t, func(t *testing.T) {
		if err := join(t, s, etcd); err == nil || !strings.Contains(err.Error(), "test listener at 192.0.2.12:2380 on cp-2") || !strings.Contains(err.Error(), "not found") {
			t.Errorf("error %v", err)
		}
	})
	if len(etcd.Log) != 0 {
		t.Errorf("done %q", etcd.Log)
	}
}

func TestALeaderHandsOverBeforeItIsRemoved(t *testing.T) {
	etcd := &phasetest.FakeEtcd{Members: etcdapi.Members{
		{ID: 1, Name: "a", PeerURL: "https://a:2380", Voter: true, Alive: true, Leader: true}, {ID: 2, Name: "b", PeerURL: "https://b:2380", Voter: true},
		{ID: 3, Name: "c", PeerURL: "https://c:2380", Voter: true, Alive: true}, {ID: 4, Name: "d", PeerURL: "https://d:2380", Voter: true, Alive: true},
	}}
	remove := func(name string) error {
		r := resource.NoMember{Name: name}
		return apply.Etcd(t.Context(), etcd, []plan.Step{{Key: r.Key(), Verb: plan.Delete, Want: r}}, func(plan.Step) {})
	}
	if err := remove("a"); err != nil || !slices.Equal(etcd.Log, []string{"lead 3", "remove"}) {
		t.Errorf("done %q, error %v", etcd.Log, err)
	}
	var lost *etcdapi.QuorumError
	if err := remove("c"); !errors.As(err, &lost) || lost.ExitCode() != 3 || len(etcd.Members) != 3 {
		t.Errorf("the quorum is given away: %v", err)
	}
	if err := remove("nobody"); err != nil {
		t.Errorf("a member that is gone: %v", err)
	}
}

// TestALearnerThatVotesByNowStays: another run has completed what was to be taken back.
func TestALearnerThatVotesByNowStays(t *testing.T) {
	etcd := &phasetest.FakeEtcd{Members: etcdapi.Members{{ID: 1, Name: "a", Voter: true, Alive: true}, {ID: 2, Name: "b", Voter: true, Alive: true}}}
	r := resource.NoMember{Name: "b", Learner: true}
	err := apply.Etcd(t.Context(), etcd, []plan.Step{{Key: r.Key(), Verb: plan.Delete, Want: r}}, func(plan.Step) {})
	if err == nil || !strings.Contains(err.Error(), "the plan is out of date, because the member has been promoted from learner to voting member; run \"up\" again to continue") || len(etcd.Members) != 2 {
		t.Errorf("error %v, members %v", err, etcd.Members)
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
