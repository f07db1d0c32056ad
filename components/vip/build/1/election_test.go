package main

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/klog/v2"
)

func TestMain(m *testing.M) {
	klog.SetLogger(klog.Logger{})
	os.Exit(m.Run())
}

var admissions = map[string]admission{
	"writes succeed":           {},
	"1 s webhook":              {delay: time.Second},
	"3 s webhook":              {delay: 3 * time.Second},
	"10 s webhook":             {delay: 10 * time.Second},
	"30 s webhook":             {delay: 30 * time.Second},
	"webhook times out, fails": {delay: 10 * time.Second, refused: true},
	"writes are refused":       {refused: true},
}

// simulate runs a subtest on an empty segment.
func simulate(t *testing.T, name string, test func(*testing.T, *segment)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &segment{}
			s.Lock()
			defer s.Unlock()
			defer s.run(2 * maxReadTimeout) // Stopping hosts try to release the Lease.
			defer func() {
				for _, h := range s.hosts {
					h.stop()
				}
			}()
			test(t, s)
		})
	})
}

// elect starts three hosts and returns the holder.
func elect(t *testing.T, s *segment) *fakeHost {
	t.Helper()
	for range 3 {
		s.join(t)
	}
	return moves(t, s, nil, 3*time.Second)
}

// moves requires that a host other than from gets the address in time, and that two hosts never have it.
func moves(t *testing.T, s *segment, from *fakeHost, within time.Duration) *fakeHost {
	t.Helper()
	got := s.run(within)
	if got.holder == nil || got.holder == from || got.doubled > 0 {
		t.Fatalf("the address did not move cleanly within %s: vacant for %s, on two hosts for %s", within, got.vacant, got.doubled)
	}
	return got.holder
}

// stays requires that only one host has the address, without a gap, for longer than two of the slowest writes.
func stays(t *testing.T, s *segment, on *fakeHost) {
	t.Helper()
	if got := s.run(70 * time.Second); got != (history{holder: on}) {
		t.Fatalf("the address did not stay on %s: vacant for %s, on two hosts for %s", on.name, got.vacant, got.doubled)
	}
}

func TestAddressStaysAndFailsOverWhateverHappensToWrites(t *testing.T) {
	for fault, tt := range map[string]struct {
		inject func(*fakeHost)
		within time.Duration // while writes succeed
	}{
		"partition":           {func(h *fakeHost) { h.partitioned = true }, 6 * time.Second},
		"no quorum":           {func(h *fakeHost) { h.isolated = true }, 6 * time.Second},
		"freeze":              {func(h *fakeHost) { h.frozen = true }, 6 * time.Second},
		"API server shutdown": {func(h *fakeHost) { h.unready = true }, time.Second},
		"service stop":        {func(h *fakeHost) { h.stop() }, time.Second},
	} {
		for name, writes := range admissions {
			simulate(t, fault+"/"+name, func(t *testing.T, s *segment) {
				holder, within := elect(t, s), tt.within
				if s.writes = writes; writes != (admission{}) {
					within = 8 * time.Second
				}
				stays(t, s, holder)
				for range 2 {
					previous := holder
					tt.inject(previous)
					holder = moves(t, s, previous, within)
					previous.partitioned, previous.isolated, previous.frozen, previous.unready = false, false, false, false
					stays(t, s, holder)
				}
				s.writes = admission{}
				stays(t, s, holder)
				if got := versionOf(s.lease).holder; got != holder.name {
					t.Errorf("the Lease names %q, but %s has the address", got, holder.name)
				}
			})
		}
	}
}

func TestAddressIsAssignedWithoutALease(t *testing.T) {
	simulate(t, "writes are refused", func(t *testing.T, s *segment) {
		s.writes.refused = true
		holder := elect(t, s)
		if holder != s.hosts[0] {
			t.Errorf("%s has the address, want the host with the lowest MAC address", holder.name)
		}
		s.join(t)
		stays(t, s, holder)
	})
}

func TestAddressStaysIfOnlyItsHolderCannotWrite(t *testing.T) {
	simulate(t, "writes are refused", func(t *testing.T, s *segment) {
		holder := elect(t, s)
		holder.cannotWrite = true
		stays(t, s, holder)
	})
}

func TestAddressIsRemovedWithoutQuorum(t *testing.T) {
	for name, writes := range admissions {
		simulate(t, name, func(t *testing.T, s *segment) {
			elect(t, s)
			s.writes = writes
			for _, h := range s.hosts {
				h.isolated = true
			}
			s.run(leaseDuration)
			if got := s.run(time.Minute); got.vacant != time.Minute {
				t.Fatalf("the address was vacant for only %s of a minute", got.vacant)
			}
			for _, h := range s.hosts {
				h.isolated = false
			}
			stays(t, s, moves(t, s, nil, 10*time.Second))
		})
	}
}

func TestCandidateReturnsFromAPartitionDuringItsClaim(t *testing.T) {
	simulate(t, "writes are refused", func(t *testing.T, s *segment) {
		s.writes.refused = true
		candidate := s.join(t)
		s.join(t)
		s.run(writeGrace + claimDuration/2)
		candidate.partitioned = true
		holder := moves(t, s, candidate, 10*time.Second)
		candidate.partitioned = false
		stays(t, s, holder)
	})
}

func TestARPProxyDoesNotPreventFailover(t *testing.T) {
	simulate(t, "writes succeed", func(t *testing.T, s *segment) {
		holder := elect(t, s)
		s.proxied, holder.partitioned = true, true
		stays(t, s, moves(t, s, holder, 11*time.Second))
	})
}

func TestPreviousVersionCoexists(t *testing.T) {
	simulate(t, "failover in both directions", func(t *testing.T, s *segment) {
		previous := s.joinPrevious(t)
		moves(t, s, nil, time.Second)
		current := s.join(t)
		stays(t, s, previous)
		previous.partitioned = true
		moves(t, s, previous, 7*time.Second)
		previous.partitioned = false
		stays(t, s, current)
		current.partitioned = true
		moves(t, s, current, 7*time.Second)
		current.partitioned = false
		stays(t, s, previous)
	})
	for _, name := range []string{"3 s webhook", "30 s webhook", "writes are refused"} {
		simulate(t, name, func(t *testing.T, s *segment) {
			previous := s.joinPrevious(t)
			moves(t, s, nil, time.Second)
			current := s.join(t)
			s.writes = admissions[name]
			moves(t, s, previous, 8*time.Second)
			stays(t, s, current)
			// The previous version may win the Lease back. The current one yields to its first announcement.
			s.writes = admission{}
			if got := s.run(time.Minute); got.holder == nil || got.vacant > 0 || got.doubled > 5*packetDelay {
				t.Errorf("after writes recovered, the address was vacant for %s and on two hosts for %s", got.vacant, got.doubled)
			}
		})
	}
}
