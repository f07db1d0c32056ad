// Package lock keeps two changing runs on one cluster apart, also when they come from two
// machines: a lock of the kernel on the control planes, held through an open session.
//
// A run needs a majority of the control planes, taken in the order of the inventory: any two
// majorities share a host, so two runs exclude each other also when each reaches other hosts or
// the first control plane is gone. The lock ends with its holder: a killed process or a cut
// connection ends the session's input, and a host that hears nothing for [Options.Lease] gives the
// holder up. Before that, after [Options.Silence], the holder knows that it is cut off and stops.
// All of this counts time that passes; clocks of machines are not compared.
package lock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Any, as Options.Need, takes the lock where it can be had: for work that ends with the cluster,
// which must continue when its control planes are gone.
const Any = -1

// Options are the lock's place and times. The zero value is what clusters use.
type Options struct {
	File    string        // on the hosts; default /run/clusterctl.lock
	Renew   time.Duration // how often the holder shows that it is there; default 10 s
	Silence time.Duration // a host that does not answer for so long is lost; default 30 s
	Lease   time.Duration // a holder that is silent for so long is given up; default 60 s
	Need    int           // hosts that must be held; default: the majority

	// Reconnect is how long a run tries to resume the lock on a host whose connection has ended. Default: not at all.
	Reconnect time.Duration

	// Notice tells a person what is waited for. nil: nobody listens.
	Notice func(host, text string)

	// Progress returns a short line that each renewal stores for OwnerOn. Pause is called after RequestPause. Both may be nil.
	Progress func() []byte
	Pause    func(note string)
}

func (o Options) withDefaults(hosts int) Options {
	if o.File == "" {
		o.File = "/run/clusterctl.lock"
	}
	if o.Renew == 0 {
		o.Renew = 10 * time.Second
	}
	if o.Silence == 0 {
		o.Silence = 30 * time.Second
	}
	if o.Lease == 0 {
		o.Lease = 60 * time.Second
	}
	if o.Need == 0 {
		o.Need = hosts/2 + 1
	}
	if o.Progress == nil {
		o.Progress = func() []byte { return []byte("held") }
	}
	if o.Pause == nil {
		o.Pause = func(string) {}
	}
	if o.Notice == nil {
		o.Notice = func(string, string) {}
	}
	return o
}

// Held is a lock that is held.
type Held struct {
	need    int
	holds   []*hold
	hosts   []host.Host
	who     string
	options Options
	cancel  context.CancelCauseFunc

	mu       sync.Mutex
	alive    int
	released bool
}

// LostError says that a lock that was held is held no more.
type LostError struct{ Err error }

// Error says what became of the lock, and what to do next.
func (e *LostError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *LostError) Explain() remedy.Problems {
	if errors.Is(e.Err, errTaken) {
		return remedy.Problems{remedy.Problemf("%v and stopped", e.Err).
			With(remedy.Do("make sure that no other run is changing the cluster").Then("then run the same command again to continue"))}
	}
	again := remedy.Do("when the connection is restored, run the same command again to continue")
	if errors.Is(e.Err, errNotReacquired) {
		return remedy.Problems{remedy.Problemf("the run stopped because %v", e.Err).With(again)}
	}
	return remedy.Problems{remedy.Problemf("the connection to the control plane was lost, so the run stopped: %v; losing this connection does not stop the cluster", e.Err).With(again)}
}

// ExitCode is what the program ends with, whatever else went wrong over a link that is gone.
func (e *LostError) ExitCode() int {
	if errors.Is(e.Err, errTaken) {
		return 1
	}
	return 4
}

func (e *LostError) Unwrap() error { return e.Err }

// Take takes the lock on the hosts, in their order, or gives a *state.LockedError at once when
// another run holds it on one of them. One of this machine that is over holds it until its host gives it up,
// which is waited for. Hosts that cannot be reached do not count. The context it gives is cancelled, with a *LostError as its cause, when the lock is lost.
func Take(ctx context.Context, hosts []host.Host, who state.Holder, o Options) (context.Context, *Held, error) {
	o = o.withDefaults(len(hosts))
	o.Silence, o.Lease = timescale.Of(ctx, o.Silence), timescale.Of(ctx, o.Lease)
	text, err := json.Marshal(who)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot lock: %w", err)
	}
	work, cancel := context.WithCancelCause(ctx)
	held := &Held{cancel: cancel, who: string(text), options: o}
	if err := held.acquire(ctx, hosts, o.Need); err != nil {
		held.Release()
		return nil, nil, err
	}
	return work, held, nil
}

// lost is told of every host that is held no more.
func (h *Held) lost(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.alive--
	if h.alive < h.need && !h.released {
		h.cancel(&LostError{err})
	}
}

// Confirm has the hosts answer again. When it returns, either enough of them have, or the context that Take gave is over.
// What fails over a link that has fallen silent fails before the silence is long enough to be told from a slow host.
func (h *Held) Confirm(ctx context.Context) {
	answers := make(chan bool, len(h.holds))
	for _, one := range h.holds {
		go func() { answers <- one.answers(ctx) }()
	}
	for good, all := 0, 0; good < h.need; all++ {
		if all == len(h.holds) {
			<-ctx.Done() // too few are left
			return
		}
		if <-answers {
			good++
		}
	}
}

// Release gives the lock back. It may be called more than once.
func (h *Held) Release() {
	h.mu.Lock()
	h.released = true
	h.mu.Unlock()
	var all sync.WaitGroup
	for _, one := range h.holds {
		all.Go(one.release)
	}
	all.Wait()
	h.cancel(nil)
}

// Blame gives the loss of the lock as the cause of err where a run ended because of it. ctx is
// the one that Take gave.
func Blame(ctx context.Context, err error) error {
	lost, ok := errors.AsType[*LostError](context.Cause(ctx))
	if _, blamed := errors.AsType[*LostError](err); err == nil || !ok || blamed {
		return err
	}
	if errors.Is(err, context.Canceled) {
		return lost
	}
	return errors.Join(lost, err)
}
