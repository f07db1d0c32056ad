package disruption

import (
	"context"
	"errors"
	"slices"

	"clusterctl/provision/inventory"
)

// Window is the scheduler of every rollout. It starts the first worker that fits as soon as another one ends. Other hosts go
// alone, and no worker overtakes them.
type Window struct {
	// Room returns a test of whether the limits let a worker start beside those in progress.
	Room func(inProgress []inventory.Host) func(next inventory.Host) bool
	// Canaries makes the first worker go alone, and the first worker of each other pool go before the rest of its pool.
	Canaries bool
	// Skipped reports whether the update has left a host out. Such a host is not a canary. It may be nil.
	Skipped func(host string) bool

	// Guard keeps a host in the queue while its workloads cannot spare it. It may be nil.
	Guard *Guard
	Nodes map[string]Node // the disruptions that the updates ask the Guard for, by host
}

// schedule is the state of one rollout.
type schedule struct {
	Window
	hosts      []inventory.Host
	queue      []int // indexes of the hosts that wait, in ascending order
	inProgress []inventory.Host

	tested map[string]bool // the pools of which a worker has passed
	ended  int             // the number of hosts that are done
	tried  map[int]int     // the value of ended when a host last started
}

// Roll updates hosts. An update that returns ErrPostponed gives up its place and is repeated later. After a failure, Roll
// starts no further host and waits for those in progress.
func (w Window) Roll(ctx context.Context, hosts []inventory.Host, update func(inventory.Host) error) error {
	type result struct {
		index int
		err   error
	}
	s := &schedule{Window: w, hosts: hosts, tested: map[string]bool{}, tried: map[int]int{}}
	for i := range hosts {
		s.queue = append(s.queue, i)
	}
	results := make(chan result)
	var errs []error
	for alone := false; ; {
		for len(errs) == 0 && ctx.Err() == nil {
			i, ok := s.start()
			if !ok {
				break
			}
			alone = len(s.inProgress) == 1
			go func() { results <- result{i, update(hosts[i])} }()
		}
		if len(s.inProgress) == 0 {
			break
		}
		r := <-results
		s.inProgress = slices.DeleteFunc(s.inProgress, func(h inventory.Host) bool { return h.Name == hosts[r.index].Name })
		switch {
		case r.err == nil:
			s.finish(hosts[r.index])
		case errors.Is(r.err, ErrPostponed) && !alone: // Without another host, nothing would change before the next attempt.
			at, _ := slices.BinarySearch(s.queue, r.index)
			s.queue = slices.Insert(s.queue, at, r.index)
		default:
			errs = append(errs, r.err)
		}
	}
	if causes := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return errors.Is(err, errStopped) }); len(causes) > 0 {
		errs = causes
	}
	if len(errs) == 0 && len(s.queue) > 0 {
		return context.Cause(ctx)
	}
	return errors.Join(errs...)
}

// start moves the next host from the queue into the window, and returns its index.
func (s *schedule) start() (index int, ok bool) {
	at := s.next()
	if at < 0 {
		return 0, false
	}
	index = s.queue[at]
	s.queue, s.inProgress = slices.Delete(s.queue, at, at+1), append(s.inProgress, s.hosts[index])
	s.tried[index] = s.ended
	return index, true
}

// next returns the position in the queue of the first host that can start, or -1.
func (s *schedule) next() int {
	switch {
	case len(s.queue) == 0:
		return -1
	case len(s.inProgress) == 0:
		return 0
	case s.inProgress[0].Role != inventory.Worker, s.Canaries && len(s.tested) == 0:
		return -1
	}
	var started []Node
	awaitsCanary := map[string]bool{}
	for _, h := range s.inProgress {
		if n, guarded := s.Nodes[h.Name]; guarded {
			started = append(started, n)
		}
		awaitsCanary[h.Pool] = s.Canaries && !s.tested[h.Pool]
	}
	fits, spared := s.Room(s.inProgress), s.Guard.spares(started)
	for at, i := range s.queue {
		h := &s.hosts[i]
		if h.Role != inventory.Worker {
			break
		}
		if ended, postponed := s.tried[i]; postponed && ended == s.ended {
			continue
		}
		if !awaitsCanary[h.Pool] && fits(*h) && spared(s.Nodes[h.Name]) {
			return at
		}
	}
	return -1
}

func (s *schedule) finish(h inventory.Host) {
	s.ended++
	if s.Skipped != nil && s.Skipped(h.Name) {
		return
	}
	s.Guard.pass(h.Name)
	if h.Role == inventory.Worker {
		s.tested[h.Pool] = true
	}
}
