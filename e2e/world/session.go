package world

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Session is the network as one run of clusterctl sees it.
type Session struct {
	*World
	// Before is called before each change of a host, of etcd's members or of an API object. It may be nil.
	Before func(host, change string)
	// Cut ends all connections, as the death of the process does.
	Cut func()
	// Slow has the time that each command needs to start, by machine.
	Slow map[string]time.Duration

	locks   int // sessions that hold the lock of a host
	alive   context.Context
	console bool // it needs no login, and its changes are not judged
}

// Connect begins a run.
func (w *World) Connect() *Session {
	alive, cut := context.WithCancel(context.Background())
	return &Session{World: w, alive: alive, Cut: cut}
}

// Console returns a test's own access to a machine.
func (w *World) Console(name string) host.Host {
	s := w.Connect()
	s.console = true
	return shell{machine: w.byName[name], session: s}
}

// Open returns the machine at a host's address.
func (s *Session) Open(h inventory.Host) host.Host {
	return shell{machine: s.byAddress[h.Address], session: s, ssh: h.SSH}
}

// LastDrop returns the zero time, because the world has no tunnels.
func (s *Session) LastDrop() time.Time { return time.Time{} }

// DialContext connects from the operator's machine.
func (s *Session) DialContext(_ context.Context, network, address string) (net.Conn, error) {
	defer s.enter()()
	if to, err := netip.ParseAddrPort(address); err == nil && s.byAddress[to.Addr()] != nil {
		return shell{machine: s.byAddress[to.Addr()], session: s}.connect(network, to)
	}
	return nil, syscall.EHOSTUNREACH
}

// change makes one change of a request that a run has sent to a machine, and records the invariants that it breaks.
func (s *Session) change(m *machine, sent time.Time, what string, do func() error) error {
	if s.console {
		return do()
	}
	if s.Before != nil {
		s.outside(func() { s.Before(m.name, what) })
	}
	if err := (shell{machine: m, session: s}).reachable(); err != nil {
		return err
	}
	s.settle()
	s.judgeStarts()
	s.judge(nil)
	last := s.serial
	err := do()
	s.settle()
	made := &step{host: m.name, what: what}
	for _, u := range m.units {
		if u.process != nil && u.process.pid > last {
			s.starting = append(s.starting, start{u.process, made})
		}
	}
	if !s.faulted.Before(sent) { // No check can see a fault that follows its request.
		made = nil
	}
	s.judge(made)
	return err
}

// shell is a login to a machine.
type shell struct {
	*machine
	session *Session
	sent    time.Time // of the command or upload in progress
	ssh     inventory.SSH
}

func (h shell) Name() string { return h.name }
func (h shell) Close() error { return nil }

func (h shell) reachable() error {
	failure := &host.UnreachableError{Host: h.name, Addr: h.address.String() + ":22"}
	switch {
	case h.session.alive.Err() != nil || !h.on():
		failure.Err, failure.Cause = syscall.EHOSTUNREACH, host.NoAnswer
	case h.lockedOut && !h.session.console:
		failure.Err, failure.Cause = syscall.ECONNREFUSED, host.PortRefused
	case !h.authorized():
		failure.Err, failure.Cause = host.ErrKeysRefused, host.LoginRefused
	default:
		return nil
	}
	return failure
}

// change requires that the run has the cluster lock to itself.
func (h shell) change(what string, do func() error) error {
	if h.session.console {
		return do()
	}
	return h.session.change(h.machine, h.sent, what, func() error {
		// A fault can end the lock while a request is on its way.
		if !h.session.holdsLock() && h.faulted.Before(h.sent) || h.changer != h.session && h.changer.holdsLock() {
			h.violations = append(h.violations, history.Violation{Text: fmt.Sprintf("a run changes a host without the lock: %.80s on %s", what, h.name)})
		}
		h.changer = h.session
		return h.recordingRestarts(do)
	})
}

func (s *Session) holdsLock() bool { return s != nil && s.alive.Err() == nil && s.locks > 0 }

func (h shell) Put(ctx context.Context, files ...host.File) error {
	h.session.delay(ctx, 0)
	defer h.enter()()
	h.usage.Commands++
	h.sent = time.Now()
	for _, f := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := h.change("write "+f.Path, func() error {
			content, err := f.Open()
			if err != nil {
				return err
			}
			h.put(f.Path, file{mode: f.Mode, owner: f.Owner, text: string(must(io.ReadAll(content)))})
			return content.Close()
		})
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (h shell) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	defer h.enter()()
	to, err := netip.ParseAddrPort(address)
	if err = cmp.Or(err, ctx.Err(), h.reachable()); err != nil {
		return nil, err
	}
	return h.connect(network, to)
}

func (h shell) Run(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	var printed bytes.Buffer
	h.sent = time.Now()
	c := &command{shell: h, ctx: ctx, args: cmd.Args, in: cmp.Or[io.Reader](cmd.Stdin, &bytes.Buffer{}), stream: cmp.Or[io.Writer](cmd.Stdout, &printed)}
	h.session.delay(ctx, h.session.Slow[h.name])
	leave := h.enter()
	h.usage.Commands++
	err := cmp.Or(ctx.Err(), h.reachable())
	if err == nil {
		err = c.run()
	}
	leave()
	_, _ = c.out.WriteTo(c.stream)
	if err != nil && !host.IsTransport(err) && ctx.Err() == nil {
		code, _ := errors.AsType[exitCode](err)
		err = &host.ExitError{Host: h.name, Args: cmd.Args, Code: max(int(code), 1), Stderr: err.Error()}
	}
	return host.Result{Stdout: printed.Bytes()}, err
}
