package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

func names(members []*member) string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name)
	}
	return strings.Join(list, " ")
}

// newPool makes backends a, b, c, ...; an upper-case letter is a preferred one.
func newPool(letters string) *pool {
	p := &pool{}
	var backends []backend
	for _, l := range letters {
		name := strings.ToLower(string(l))
		backends = append(backends, backend{Name: name, Address: name + ":6443", Prefer: name != string(l)})
	}
	p.set(backends)
	for i, m := range p.members {
		m.lot = i
	}
	return p
}

func TestCandidatesAreReadyOnesFirstThenAllInOrder(t *testing.T) {
	tests := []struct {
		backends, ready string
		want            string
	}{
		{backends: "abc", want: "a b c"},
		{backends: "abC", want: "c a b"},
		{backends: "abc", ready: "b", want: "b a c"},
		{backends: "abC", ready: "b", want: "b c a"},
		{backends: "abC", ready: "abc", want: "c a b"},
	}
	for _, test := range tests {
		t.Run(fmt.Sprintf("%s/%s", test.backends, test.ready), func(t *testing.T) {
			p := newPool(test.backends)
			for _, m := range p.members {
				if strings.Contains(test.ready, m.Name) {
					p.record(m, result{})
				}
			}
			if got := names(p.candidates()); got != test.want {
				t.Errorf("candidates = %s, want %s", got, test.want)
			}
		})
	}
}

func TestAServerThatStillStartsComesAfterThoseThatWereReady(t *testing.T) {
	p := newPool("abC") // c is on this host and starts
	now := time.Unix(0, 0)
	late := errors.New("deadline exceeded")
	for _, step := range []struct {
		verdicts [3]verdict
		want     string
	}{
		{[3]verdict{ready, ready, unreachable}, "a b c"},
		{[3]verdict{ready, ready, notReady}, "a b c"},
		{[3]verdict{notReady, notReady, notReady}, "a b c"},
		{[3]verdict{unreachable, notReady, notReady}, "b c a"},
	} {
		for i, v := range step.verdicts {
			p.record(p.members[i], result{verdict: v, err: late, began: now, ended: now})
		}
		if got := names(p.candidates()); got != step.want {
			t.Errorf("after %v: candidates = %s, want %s", step.verdicts, got, step.want)
		}
	}
}

func TestReadinessFallsAtOnceAndRisesAfterTwo(t *testing.T) {
	p := newPool("a")
	m := p.members[0]
	now := time.Unix(0, 0)
	for i, step := range []struct {
		v    verdict
		want bool
	}{
		{ready, false}, {ready, true}, {ready, true}, {notReady, false}, {ready, false}, {notReady, false}, {ready, false}, {ready, true}, {unreachable, false},
	} {
		p.record(m, result{verdict: step.v, began: now, ended: now})
		if m.ready != step.want {
			t.Errorf("after check %d: ready = %t, want %t", i, m.ready, step.want)
		}
	}
}

func TestSetKeepsWhatStaysAndCutsWhatGoes(t *testing.T) {
	p := newPool("ab")
	a, b := p.members[0], p.members[1]
	a.ready = true
	links := map[*member]*link{}
	for _, m := range p.members {
		client, server := net.Pipe()
		links[m] = &link{client: client, server: server}
		p.attach(m, links[m])
	}
	p.set([]backend{{Name: "c", Address: "c:6443"}, {Name: "a", Address: "a:6443", Prefer: true}})
	if got := names(p.current()); got != "c a" {
		t.Errorf("members = %s", got)
	}
	if !slices.Contains(p.current(), a) || !a.ready || !a.Prefer || links[a].cut {
		t.Error("the backend that stays lost its state or connection")
	}
	if !links[b].cut || p.attach(b, links[b]) {
		t.Error("the removed backend still has connections")
	}
}
