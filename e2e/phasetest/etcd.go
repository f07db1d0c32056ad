package phasetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/phases/clients/etcdapi"
)

// FakeEtcd is a member list whose members come, or do not, once they were added.
type FakeEtcd struct {
	Mutex   sync.Mutex
	Members etcdapi.Members
	Absent  map[string]bool // peer URLs whose process never comes
	Slow    int             // so many promotions are too early
	Young   int             // so many additions are
	Lost    error           // of a promotion and a removal: they are made, and their answer is this
	Log     []string
	ids     uint64
}

var _ etcdapi.Membership = (*FakeEtcd)(nil)

func (f *FakeEtcd) List(context.Context, time.Duration) (etcdapi.Members, error) {
	f.Mutex.Lock()
	defer f.Mutex.Unlock()
	return slices.Clone(f.Members), nil
}

func (f *FakeEtcd) Agreed(ctx context.Context, patience time.Duration) (etcdapi.Members, error) {
	return f.List(ctx, patience)
}

func (f *FakeEtcd) Add(_ context.Context, url string) error {
	f.Mutex.Lock()
	defer f.Mutex.Unlock()
	if l, ok := f.Members.Learner(); ok {
		return fmt.Errorf("%s is a learner still", l.Title())
	}
	if f.Young--; f.Young >= 0 {
		return etcdapi.ErrDisconnected
	}
	f.ids++
	f.Log = append(f.Log, "add "+url)
	e := etcdapi.Entry{ID: 100 + f.ids, PeerURL: url}
	if !f.Absent[url] {
		e.Started, e.Alive, e.Index = true, true, 10
	}
	f.Members = append(f.Members, e)
	return nil
}

func (f *FakeEtcd) Promote(_ context.Context, id uint64) error {
	f.Mutex.Lock()
	defer f.Mutex.Unlock()
	if f.Slow--; f.Slow >= 0 {
		return etcdapi.ErrNotReady
	}
	f.Log = append(f.Log, "promote")
	for i := range f.Members {
		if f.Members[i].ID == id {
			f.Members[i].Voter = true
		}
	}
	return f.Lost
}

func (f *FakeEtcd) Remove(_ context.Context, id uint64) error {
	f.Mutex.Lock()
	defer f.Mutex.Unlock()
	f.Log = append(f.Log, "remove")
	f.Members = f.Members.Without(id)
	return f.Lost
}

func (f *FakeEtcd) Update(context.Context, uint64, string) error { return errors.New("not asked for") }

func (f *FakeEtcd) Lead(_ context.Context, to uint64) error {
	f.Log = append(f.Log, fmt.Sprintf("lead %d", to))
	return nil
}

func (f *FakeEtcd) Corrupt(context.Context) ([]uint64, error) { return nil, nil }

func (f *FakeEtcd) DisarmCorrupt(context.Context, uint64) error {
	return errors.New("no alarm is raised")
}
