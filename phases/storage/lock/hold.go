package lock

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

//go:embed hold.sh
var holdScript string

const (
	codeLocked     = 75  // hold.sh: somebody else holds it
	codeNoProgram  = 127 // the shell's: command not found
	releasePatient = 5 * time.Second
	graceOver      = 5 * time.Second // beyond the lease, for a host to give a holder up
)

// hold is the lock on one host: a session that runs as long as it is held.
type hold struct {
	host      string
	said      *answers
	poke      chan struct{} // has a line sent now
	end       func()        // ends the session's input
	kill      context.CancelFunc
	pause     func(note string) // passes on a request to pause
	over      chan struct{}     // closed when the session is over; err is set by then
	err       error
	suspended atomic.Bool // the connection has ended, and the lock is being resumed
}

// takeOne takes the lock on one host. The session outlives ctx: a run that is cancelled keeps its
// lock until it has stopped.
func takeOne(ctx context.Context, h host.Host, who string, o Options) (*hold, error) {
	session, kill := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	one := &hold{
		host: h.Name(), said: newAnswers(), poke: make(chan struct{}, 1),
		end: sync.OnceFunc(func() { close(ended) }), kill: kill, over: make(chan struct{}),
	}
	var paused sync.Once
	one.pause = func(note string) {
		paused.Do(func() {
			o.Pause(note)
			one.renew() // The progress then confirms the request.
		})
	}
	args := []string{"sh", "-c", holdScript, "clusterctl-lock", o.File, who, strconv.FormatFloat(o.Lease.Seconds(), 'f', -1, 64)}
	go func() {
		defer close(one.over)
		run := func(ctx context.Context, mode ...string) error {
			_, err := h.Run(ctx, host.Cmd{Args: slices.Concat(args, mode), Stdin: pulse{time.NewTicker(o.Renew), one.poke, ended, o.Progress}, Stdout: one, Root: true})
			return err
		}
		if o.Reconnect == 0 {
			one.err = run(session)
			return
		}
		for one.err = run(session, "keep"); one.suspend(session, ended); {
			one.err = run(session, "resume")
		}
	}()
	select {
	case <-one.said.locked:
		return one, nil
	case <-one.over:
		one.end()
		return nil, one.refused()
	case <-ctx.Done():
		one.release()
		return nil, ctx.Err()
	}
}

// takeNext is takeOne, but waits for a run that is over: its link was cut, and the host has not noticed yet.
func takeNext(ctx context.Context, h host.Host, who string, o Options) (*hold, error) {
	given := time.Now().Add(o.Lease + graceOver)
	again := time.NewTicker(graceOver / 10)
	defer again.Stop()
	for told := false; ; told = true {
		one, err := takeOne(ctx, h, who, o)
		locked, ok := errors.AsType[*state.LockedError](err)
		if !ok || !locked.Holder.Over() || time.Now().After(given) {
			return one, err
		}
		if !told {
			o.Notice(h.Name(), fmt.Sprintf("waiting for the cluster lock, which expires within %s; its holder, process %d, has disconnected", o.Lease, locked.Holder.PID))
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-again.C:
		}
	}
}

// refused is why a session ended that never held the lock.
func (h *hold) refused() error {
	exit, ok := errors.AsType[*host.ExitError](h.err)
	switch {
	case ok && exit.Code == codeLocked:
		var who state.Holder
		_ = json.NewDecoder(bytes.NewReader(h.said.first())).Decode(&who) // zero while it is being written
		return &state.LockedError{Path: h.host, OnHost: true, Holder: who}
	case ok && exit.Code == codeNoProgram:
		return remedy.With(fmt.Errorf("cannot acquire the lock on %s: the flock or timeout command is missing on the host: %s", h.host, exit.Said()), remedy.Do("install util-linux and coreutils on the host"))
	case ok:
		return fmt.Errorf("cannot acquire the lock on %s: exit code %d: %s", h.host, exit.Code, exit.Said())
	case h.err == nil:
		return fmt.Errorf("cannot acquire the lock on %s: the session closed without output", h.host)
	}
	return h.err
}

// watch tells when the lock on this host is lost.
func (h *hold) watch(o Options, lost func(error)) {
	silence := time.NewTimer(o.Silence)
	defer silence.Stop()
	for heard := time.Now(); ; {
		select {
		case <-h.said.next():
			heard = time.Now()
			silence.Reset(o.Silence)
		case <-silence.C:
			if h.suspended.Load() && time.Since(heard) < o.Reconnect {
				silence.Reset(o.Silence)
				continue
			}
			h.kill()
			lost(fmt.Errorf("%s: no response for %v", h.host, o.Silence))
			return
		case <-h.over:
			h.end()
			lost(h.gone())
			return
		}
	}
}

// gone is why a session ended that held the lock.
func (h *hold) gone() error {
	if _, ended := errors.AsType[*host.ExitError](h.err); ended || h.err == nil {
		return fmt.Errorf("%w on %s", errTaken, h.host)
	}
	return h.err
}

var errTaken = errors.New("this run lost its cluster lock")

// answers has the host answer again; it is false when the lock there is lost instead.
func (h *hold) answers(ctx context.Context) bool {
	next := h.said.next()
	h.renew()
	select {
	case <-next:
		return true
	case <-h.over:
	case <-ctx.Done():
	}
	return false
}

// renew has a line sent now.
func (h *hold) renew() {
	select {
	case h.poke <- struct{}{}:
	default: // a line is on its way
	}
}

// release ends the session and waits for that, but not for a host that does not answer.
func (h *hold) release() {
	defer h.kill()
	h.end()
	patience := time.NewTimer(releasePatient)
	defer patience.Stop()
	select {
	case <-h.over:
	case <-patience.C:
	}
}

// pulse is the session's input: a line each time and when it is poked, and the end when it is released.
type pulse struct {
	tick  *time.Ticker
	poked <-chan struct{}
	ended <-chan struct{}
	line  func() []byte
}

// Read waits for the next line.
func (p pulse) Read(b []byte) (int, error) {
	select {
	case <-p.ended:
		p.tick.Stop()
		return 0, io.EOF
	case <-p.tick.C:
	case <-p.poked:
	}
	n := copy(b[:len(b)-1], p.line())
	b[n] = '\n'
	return n + 1, nil
}

// answers is the session's output.
type answers struct {
	locked chan struct{} // closed when the lock is held

	mu    sync.Mutex
	text  []byte        // what was said at first
	heard chan struct{} // closed when something is said
}

// firstLines is more than a holder's text takes.
const firstLines = 4 << 10

func newAnswers() *answers {
	return &answers{locked: make(chan struct{}), heard: make(chan struct{})}
}

// Write takes what the session says.
func (a *answers) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.text) < firstLines {
		before := bytes.Contains(a.text, []byte("\n"))
		a.text = append(a.text, p...)
		if !before && bytes.HasPrefix(a.text, []byte("locked\n")) {
			close(a.locked)
		}
	}
	close(a.heard)
	a.heard = make(chan struct{})
	return len(p), nil
}

// next is closed when something is said from now on.
func (a *answers) next() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.heard
}

func (a *answers) first() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return bytes.Clone(a.text)
}
