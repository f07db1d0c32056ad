package main

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// segment is a Lease and the hosts that compete for it.
type segment struct {
	sync.Mutex
	t       *testing.T
	record  resourcelock.LeaderElectionRecord
	version int
	hosts   []*fakeHost
}

type fakeHost struct {
	*segment
	name                         string
	seen                         int
	expires                      time.Time
	partitioned, frozen, unready bool
	stop                         func()
}

func (h *fakeHost) Identity() string   { return h.name }
func (h *fakeHost) Describe() string   { return h.name }
func (h *fakeHost) RecordEvent(string) {}

func (h *fakeHost) Get(context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	h.Lock()
	defer h.Unlock()
	if h.partitioned {
		return nil, nil, context.DeadlineExceeded
	}
	h.seen = h.version
	raw, err := json.Marshal(h.record)
	return new(h.record), raw, err
}

func (h *fakeHost) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return h.Update(ctx, r)
}

func (h *fakeHost) Update(_ context.Context, r resourcelock.LeaderElectionRecord) error {
	h.Lock()
	defer h.Unlock()
	if h.partitioned || h.seen != h.version {
		return errors.New("not written")
	}
	h.version++
	h.record, h.seen = r, h.version
	return nil
}

func (h *fakeHost) Hold(lifetime time.Duration) error {
	h.Lock()
	defer h.Unlock()
	if other := h.holder(); other != nil && other != h {
		h.t.Errorf("%s and %s both hold the address", h.name, other.name)
	}
	h.expires = time.Now().Add(lifetime + expiryDelay)
	return nil
}

func (h *fakeHost) Remove() error {
	h.Lock()
	defer h.Unlock()
	if !h.frozen {
		h.expires = time.Time{}
	}
	return nil
}

func (h *fakeHost) ready(context.Context) error {
	h.Lock()
	defer h.Unlock()
	if h.unready {
		return errors.New("shutting down")
	}
	return nil
}

func (s *segment) holder() *fakeHost {
	for _, h := range s.hosts {
		if h.expires.After(time.Now()) {
			return h
		}
	}
	return nil
}

// holderAfter lets the hosts run for a simulated duration. The caller holds the mutex.
func (s *segment) holderAfter(d time.Duration) *fakeHost {
	s.Unlock()
	<-time.After(d)
	s.Lock()
	return s.holder()
}

func TestAddressMovesAndHasOneHolder(t *testing.T) {
	for name, tt := range map[string]struct {
		fault  func(*fakeHost)
		within time.Duration
	}{
		"partition":           {func(h *fakeHost) { h.partitioned = true }, 7 * time.Second},
		"freeze":              {func(h *fakeHost) { h.partitioned, h.frozen = true, true }, 7 * time.Second},
		"API server shutdown": {func(h *fakeHost) { h.unready = true }, time.Second},
		"service stop":        {func(h *fakeHost) { h.stop() }, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &segment{t: t}
				s.Lock()
				defer s.Unlock()
				for _, name := range []string{"a", "b", "c"} {
					ctx, stop := context.WithCancel(t.Context())
					h := &fakeHost{segment: s, name: name, stop: stop}
					s.hosts = append(s.hosts, h)
					go func() {
						if err := campaign(ctx, h, h, h.ready); err != nil {
							t.Error(err)
						}
					}()
				}
				first := s.holderAfter(2950 * time.Millisecond)
				if first == nil {
					t.Fatal("no host holds the address")
				}
				tt.fault(first)
				second := s.holderAfter(tt.within)
				if second == nil || second == first {
					t.Fatal("the address did not move")
				}
				first.partitioned, first.frozen, first.unready = false, false, false
				if s.holderAfter(time.Minute) != second {
					t.Error("the address moved when its previous holder recovered")
				}
			})
		})
	}
}
