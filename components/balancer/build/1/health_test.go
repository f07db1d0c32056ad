package main

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// play records a check of each member every second. A letter is the first one of a verdict.
func play(p *pool, from int, histories ...string) {
	for second := range histories[0] {
		at := time.Unix(int64(from+second), 0)
		for i, history := range histories {
			p.record(p.members[i], result{verdict: verdict(strings.IndexByte("rnsu", history[second])), began: at, ended: at})
		}
	}
}

func connect(p *pool, m *member) *link {
	client, server := net.Pipe()
	l := &link{client: client, server: server}
	p.attach(m, l)
	return l
}

func TestFailoverCutsConnectionsOnlyIfAnotherBackendServes(t *testing.T) {
	for name, c := range map[string]struct {
		own, other string
		cut        bool
	}{
		"stuck":                  {"rrssss", "rrrrrr", true},
		"unreachable":            {"rruuuu", "rrrrrr", true},
		"passes now and then":    {"rrsrsrs", "rrrrrrr", true},
		"isolated leader":        {"rrssss", "rrssrr", true},
		"short fault":            {"rrsssrrsss", "rrrrrrrrrr", false},
		"graceful shutdown":      {"rrnnnnnnuu", "rrrrrrrrrr", false},
		"all are bad":            {"rrssssssss", "rruuuuuuuu", false},
		"end of a common outage": {"rrssssssrr", "rrsssssrrr", false},
	} {
		p := newPool("Ab")
		l := connect(p, p.members[0])
		if play(p, 0, c.own, c.other); l.cut != c.cut {
			t.Errorf("%s: cut = %t", name, l.cut)
		}
	}
}

func TestFailoverReturnsOnlyAfterAProbation(t *testing.T) {
	p, passes := newPool("Ab"), strings.Repeat("r", 20)
	connect(p, p.members[0])
	play(p, 0, "rrssss", "rrrrrr")
	for i, want := range []string{"b a", "a b"} {
		if play(p, 6+20*i, passes, passes); names(p.candidates()) != want {
			t.Errorf("after %d s: candidates %s, want %s", 20*(i+1), names(p.candidates()), want)
		}
	}
}

func TestMembersThatMissedARestoreGetNoClients(t *testing.T) {
	for backends, want := range map[string]string{"Abc": "", "abC": "c", "abc": "c"} {
		p := newPool(backends)
		l := connect(p, p.members[0])
		for i, r := range []result{{clusterID: 1, revision: 900}, {clusterID: 1, revision: 901}, {clusterID: 2, revision: 1e15}} {
			p.record(p.members[i], r)
		}
		if got := names(p.candidates()); got != want || !l.cut {
			t.Errorf("%s: candidates %q, want %q; cut = %t", backends, got, want, l.cut)
		}
	}
}

func TestChecksAreFrequentOnlyWhileClientsNeedAnotherBackend(t *testing.T) {
	for history, want := range map[string][2]time.Duration{
		"rrr":         {apiServerPace.inUse, apiServerPace.unused},
		"rrs":         {quickPause, quickPause},
		"rrsssssssss": {apiServerPace.inUse, apiServerPace.inUse},
	} {
		p := newPool("ab")
		connect(p, p.members[0])
		play(p, 0, history, history)
		for i, m := range p.members {
			if got := p.pause(m, apiServerPace, time.Unix(int64(len(history)), 0)); got != want[i] {
				t.Errorf("%s: %s is checked every %v, want %v", history, m.Name, got, want[i])
			}
		}
	}
}

func TestNewConnectionWaitsForACheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &balancer{log: slog.New(slog.DiscardHandler)}
		b.pool.members = newPool("Ab").members
		var restarted atomic.Bool
		for _, m := range b.pool.members {
			go b.watch(t.Context(), m, newChecker(config{}, func(context.Context, *http.Client, string) result {
				if m.Prefer && restarted.Load() {
					return result{verdict: notReady}
				}
				return result{}
			}), apiServerPace)
		}
		<-time.After(10 * time.Second)
		if restarted.Store(true); names(b.pool.choose()) != "b a" {
			t.Error("a client goes to a server that has restarted since its last check")
		}
	})
}

// cutsWithin checks each etcd member on the balancer's schedule, and reports whether the first one loses its connection.
func cutsWithin(period time.Duration, latency func(member int, at time.Duration) time.Duration) bool {
	p, start := newPool("Abc"), time.Unix(1, 0)
	l, began, ends := connect(p, p.members[0]), make([]time.Duration, 3), make([]time.Duration, 3)
	for i := range ends {
		ends[i] = min(latency(i, 0), checkTimeout)
	}
	for slices.Min(ends) < period {
		i := slices.Index(ends, slices.Min(ends))
		r := result{began: start.Add(began[i]), ended: start.Add(ends[i]), clusterID: 1}
		if ends[i]-began[i] == checkTimeout {
			r.verdict = stuck
		}
		p.record(p.members[i], r)
		began[i] = ends[i] + p.pause(p.members[i], etcdPace, r.ended)
		ends[i] = began[i] + min(latency(i, began[i]), checkTimeout)
	}
	return l.cut
}

func TestFailoverComparesMembersOverAWindow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	between := func(least, most time.Duration) func(int, time.Duration) time.Duration {
		return func(int, time.Duration) time.Duration { return least + time.Duration(random.Int64N(int64(most-least))) }
	}
	stalls := func(members int, stall, work, otherwise time.Duration) func(int, time.Duration) time.Duration {
		return func(member int, at time.Duration) time.Duration {
			if into := at % (stall + work); member < members && into >= work {
				return otherwise + stall + work - into
			}
			return otherwise
		}
	}
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		latency func(int, time.Duration) time.Duration
		cut     bool
	}{
		"all are slow":                    {between(500*ms, 2500*ms), false},
		"all are slower":                  {between(1000*ms, 3000*ms), false},
		"all stall together":              {stalls(3, 3500*ms, 1000*ms, ms), false},
		"one stalls most of the time":     {stalls(1, 3500*ms, 1000*ms, ms), true},
		"one stalls now and then":         {stalls(1, 1500*ms, 10000*ms, ms), false},
		"one hangs while others are slow": {stalls(1, time.Hour, 5000*ms, 800*ms), true},
	} {
		if got := cutsWithin(time.Minute, c.latency); got != c.cut {
			t.Errorf("%s: cut = %t", name, got)
		}
	}
}
