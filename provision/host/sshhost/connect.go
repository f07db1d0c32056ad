package sshhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

const (
	maxAttempts  = 10                     // to connect, within Options.ConnectTimeout
	firstBackoff = 250 * time.Millisecond // doubled after each attempt
	maxBackoff   = 4 * time.Second
	noticeAfter  = 2 * time.Second // of waiting for a person, who may not know
	maxLogins    = 3               // connections spent on offering the agent's keys a few at a time
	silentAgain  = 5 * time.Second // for a host that did not answer before: one attempt, in which TCP asks three times (RFC 6298)
)

// transientError marks what may go away by itself, so that connecting again makes sense.
type transientError struct{ err error }

func (e *transientError) Error() string { return e.err.Error() }
func (e *transientError) Unwrap() error { return e.err }

// attempt is one connecting that several callers may wait for.
type attempt struct {
	done    chan struct{}
	cancel  context.CancelFunc
	waiters int
	link    *link
	err     error
	last    *host.UnreachableError // why it is still trying; guarded by the host's mu
}

// anyLink is for what needs no room on a connection.
func anyLink(*link) bool { return true }

// connected gives a live connection that fits, and makes one when there is none. Callers at the same
// moment share one attempt, which continues as long as one of them waits. fits is called with h.mu held.
func (h *Host) connected(ctx context.Context, fits func(*link) bool) (*link, error) {
	for {
		h.mu.Lock()
		h.links = slices.DeleteFunc(h.links, (*link).isGone)
		if i := slices.IndexFunc(h.links, fits); i >= 0 {
			defer h.mu.Unlock()
			return h.links[i], nil
		}
		a := h.pending
		if a == nil {
			shared, cancel := context.WithCancel(context.WithoutCancel(ctx))
			a = &attempt{done: make(chan struct{}), cancel: cancel}
			h.pending = a
			go h.connect(shared, a)
		}
		a.waiters++
		h.mu.Unlock()

		select {
		case <-a.done:
			if a.err != nil || h.fitsNow(a.link, fits) {
				return a.link, a.err
			}
		case <-ctx.Done():
			last := h.retrying()
			if h.abandon(a); last != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return nil, last
			}
			return nil, ctx.Err()
		}
	}
}

// fitsNow tells whether a new connection fits. One that died at once is handed out: its user sees why.
func (h *Host) fitsNow(l *link, fits func(*link) bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return fits(l) || l.isGone()
}

// retrying returns the last failure of the pending attempt, which may be that of a bastion. It is nil if there is none.
func (h *Host) retrying() *host.UnreachableError {
	if h.jump != nil {
		if last := h.jump.retrying(); last != nil {
			return h.unreachable(h.throughJump(last))
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pending == nil {
		return nil
	}
	return h.pending.last
}

func (h *Host) abandon(a *attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.waiters--
	if a.waiters == 0 {
		a.cancel()
		if h.pending == a {
			h.pending = nil
		}
	}
}

// connect runs one attempt and leaves its connection for those who wait.
func (h *Host) connect(ctx context.Context, a *attempt) {
	defer a.cancel()
	l, err := h.connectRetrying(ctx, a)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pending == a {
		h.pending = nil
		if l != nil {
			h.links = append(h.links, l)
		}
	} else if l != nil {
		l.end(net.ErrClosed)
	}
	a.link, a.err = l, err
	close(a.done)
}

// connectRetrying connects; what is marked transient is tried again within the deadline, which is short where a host
// was silent before. A login that waits for a person has a limit of its own.
func (h *Host) connectRetrying(ctx context.Context, a *attempt) (*link, error) {
	if earlier, silent := h.o.silent.Load(h.name); silent && h.o.Brief {
		return nil, new(earlier.(host.UnreachableError))
	}
	timeout := h.o.ConnectTimeout
	_, silent := h.o.silent.LoadAndDelete(h.name)
	if silent && h.ssh.Proxy == nil {
		timeout = min(timeout, silentAgain)
	}
	if h.o.Brief && h.ssh.Proxy == nil {
		timeout = min(timeout, h.o.ConnectTimeout/4)
	}
	began := time.Now()
	deadline := began.Add(timeout)
	wait := firstBackoff
	for n := 1; ; n++ {
		l, err := h.connectOnce(ctx, min(h.o.DialTimeout, time.Until(deadline)))
		if err == nil {
			h.log.Debug("connected", "address", h.addr, "attempt", n)
			return l, nil
		}
		failed := h.unreachable(err)
		if silent && failed.Cause != host.NoAnswer { // it begins to answer
			silent, deadline = false, time.Now().Add(h.o.ConnectTimeout)
		}
		var t *transientError
		if !errors.As(err, &t) || n == maxAttempts || silent || time.Until(deadline) <= wait {
			if failed.Cause == host.NoAnswer {
				h.o.silent.Store(h.name, *failed)
			}
			return nil, failed
		}
		if proxy, ok := errors.AsType[*proxyError](err); ok && n == 1 {
			h.o.Notice(h.name, proxy.text+"; trying again")
		} else if !ok && time.Since(began) >= time.Second {
			if _, shown := h.o.noticed.LoadOrStore(failed.Cause, true); !shown { // One host stands for all with that cause.
				h.o.Notice(h.name, fmt.Sprintf("cannot connect to %s: %v; trying again", h.addr, err))
			}
		}
		h.mu.Lock()
		a.last = failed
		h.mu.Unlock()
		h.log.Debug("connect again", "address", h.addr, "attempt", n, "wait", wait, "error", err)
		if err := pause(ctx, wait); err != nil {
			return nil, err
		}
		wait = min(2*wait, maxBackoff)
	}
}

// connectOnce connects and logs in. When a server hangs up before all keys of an agent were
// offered, the next login offers the rest.
func (h *Host) connectOnce(ctx context.Context, patience time.Duration) (*link, error) {
	creds, err := h.credentials()
	if err != nil { // of a host that does not answer this would say nothing
		conn, dead := h.reach(ctx, patience)
		if dead != nil {
			return nil, dead
		}
		return nil, errors.Join(err, conn.Close())
	}
	defer creds.close()
	for login := 1; ; login++ {
		before := creds.left()
		client, err := h.login(ctx, creds, patience)
		if err == nil {
			h.remember(creds.last)
			return newLink(client, h.o.KeepAlive, h.o.LinkTimeout, h.noteSilence), nil
		}
		var refused *loginError
		more := errors.As(err, &refused) && creds.left() > 0 && creds.left() < before
		if !more || login == maxLogins {
			return nil, err
		}
	}
}

// reach opens a network connection, through the bastion where there is one.
func (h *Host) reach(ctx context.Context, patience time.Duration) (net.Conn, error) {
	if h.jump != nil { // its login has its own limits
		if _, err := h.jump.connected(ctx, anyLink); err != nil {
			return nil, h.throughJump(err)
		}
	}
	return h.dialPaced(ctx, patience)
}

// bastionError is a failed connection to a bastion. Its remedy becomes that of the host behind the bastion.
type bastionError struct{ failed *host.UnreachableError }

func (e *bastionError) Error() string {
	return fmt.Sprintf("through %s (%s): %v", e.failed.Host, e.failed.Addr, e.failed.Err)
}
func (e *bastionError) Unwrap() error        { return e.failed }
func (e *bastionError) remedy() remedy.Steps { return e.failed.Remedy }

func (h *Host) throughJump(err error) error {
	if failed, ok := errors.AsType[*host.UnreachableError](err); ok {
		return &bastionError{failed}
	}
	return fmt.Errorf("through %s: %w", h.jump.name, err)
}

// login makes one network connection, which the server must answer with its key within patience. From there on it
// may take its time: sshd looks up names and asks directories, and people have to touch a token or to type a code.
func (h *Host) login(ctx context.Context, creds *credentials, patience time.Duration) (*ssh.Client, error) {
	conn, err := h.reach(ctx, patience)
	if err != nil {
		return nil, err
	}
	check, err := h.hostKeyCheck(conn.RemoteAddr())
	if err != nil {
		_ = conn.Close() // nothing was sent
		return nil, err
	}
	giveUp := func() {
		_ = conn.Close() // both end whoever waits for an answer
		creds.close()
	}
	stop := context.AfterFunc(ctx, giveUp)
	limit := time.AfterFunc(patience, giveUp)
	creds.began = time.Now()
	creds.extend = func() { limit.Reset(h.o.LoginTimeout) }
	config := &ssh.ClientConfig{
		User:         h.ssh.User,
		Auth:         []ssh.AuthMethod{ssh.PublicKeysCallback(creds.signers)},
		AuthCallback: h.secondFactor(creds),
		HostKeyCallback: func(name string, addr net.Addr, key ssh.PublicKey) error {
			creds.extend()
			h.show(key)
			return check.callback(name, addr, key)
		},
		HostKeyAlgorithms: check.algorithms,
	}
	c, channels, requests, err := ssh.NewClientConn(conn, h.addr, config)
	if inTime := limit.Stop(); !stop() || !inTime {
		err = errors.Join(err, cmp.Or(ctx.Err(), context.DeadlineExceeded))
	}
	if err != nil {
		_ = conn.Close() // the handshake's error is the one to tell
		if proxy, ok := conn.(*proxyConn); ok && !proxy.open.Load() {
			err = &proxyError{proxy.result(), err}
		}
		return nil, h.handshakeError(err, check, creds)
	}
	if !h.ssh.Insecure {
		h.o.SharedKeys.accept(h.addr, check.key)
	}
	return ssh.NewClient(c, channels, requests), nil
}

// handshakeError classifies what ended a handshake. A login that was cut off by its limit is final: whoever
// did not answer is not asked again.
func (h *Host) handshakeError(err error, check *hostKeyCheck, creds *credentials) error {
	late := errors.Is(err, context.DeadlineExceeded)
	switch {
	case check.err != nil:
		return check.err
	case creds.err != nil && !late:
		return creds.err
	case check.passed && late:
		return &slowLoginError{user: h.ssh.User, within: time.Since(creds.began).Round(100 * time.Millisecond), person: creds.waiting}
	case isTransient(err):
		return &transientError{fmt.Errorf("SSH handshake: %w", err)}
	case check.passed:
		return creds.refused(h.ssh.User, err)
	default:
		return fmt.Errorf("SSH handshake: %w", err)
	}
}

// dialServer opens the network connection to sshd, through the proxy command or the bastion if there is one.
func (h *Host) dialServer(ctx context.Context) (net.Conn, error) {
	if h.ssh.Proxy != nil {
		return h.dialProxy(ctx)
	}
	if h.jump == nil {
		conn, err := h.o.Dial(ctx, "tcp", h.addr)
		if err != nil && isTransient(err) {
			return nil, &transientError{err}
		}
		return conn, err
	}
	conn, err := h.jump.dialRaw(ctx, "tcp", h.addr)
	var refused *ssh.OpenChannelError
	switch {
	case err == nil:
		return conn, nil
	case errors.As(err, &refused) && refused.Reason == ssh.ConnectionFailed:
		return nil, &transientError{fmt.Errorf("through %s: %w", h.jump.name, err)}
	default:
		return nil, fmt.Errorf("through %s: %w", h.jump.name, err)
	}
}

// isTransient knows the network errors that may go away: nobody listens yet, no way yet, cut,
// or too slow. What it does not know is final.
func isTransient(err error) bool {
	for _, known := range []error{
		syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.ECONNABORTED, syscall.EPIPE,
		syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.ETIMEDOUT,
		io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded,
	} {
		if errors.Is(err, known) {
			return true
		}
	}
	var dns *net.DNSError
	if errors.As(err, &dns) {
		return dns.IsTemporary || dns.IsTimeout
	}
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

// unreachable makes the error that callers see.
func (h *Host) unreachable(err error) *host.UnreachableError {
	var known *host.UnreachableError
	if errors.As(err, &known) && known.Host == h.name {
		return known
	}
	return &host.UnreachableError{Host: h.name, Addr: h.addr, Err: err, Remedy: remedyOf(err), Cause: classify(err)}
}

// classify returns why a connection failed. What a bastion reports about the host behind it counts as the host's own response.
func classify(err error) host.Cause {
	key, wrongKey := errors.AsType[*HostKeyError](err)
	channel, behindBastion := errors.AsType[*ssh.OpenChannelError](err)
	timeout, ofNetwork := errors.AsType[net.Error](err)
	switch {
	case is[*host.UnreachableError](err), is[*proxyError](err), behindBastion && channel.Reason != ssh.ConnectionFailed:
		return host.ProxyFailed
	case wrongKey && len(key.Known) == 0:
		return host.UnknownHostKey
	case wrongKey:
		return host.ChangedHostKey
	case errors.Is(err, host.ErrPrivilege):
		return host.SudoRefused
	case is[*loginError](err), is[*factorError](err), is[*slowLoginError](err), is[*KeyError](err):
		return host.LoginRefused
	case errors.Is(err, syscall.ECONNREFUSED), behindBastion && channel.Message == "Connection refused":
		return host.PortRefused
	case behindBastion, is[*silentError](err), ofNetwork && timeout.Timeout(), errors.Is(err, syscall.EHOSTUNREACH):
		return host.NoAnswer
	}
	return host.OtherCause
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// slowLoginError says that a login did not end in time, for want of a person or of the server.
type slowLoginError struct {
	user   string
	within time.Duration
	person bool
}

func (e *slowLoginError) Error() string {
	text := fmt.Sprintf("SSH login as %s timed out after %v", e.user, e.within)
	if e.person {
		text += " while waiting for your response"
	}
	return text
}

func (e *slowLoginError) remedy() remedy.Steps {
	if !e.person {
		return remedy.Do("check the host's DNS servers and PAM modules for delays, or set \"UseDNS no\" in sshd_config")
	}
	return remedy.Do("run the command again, then touch your security key or answer the SSH prompt")
}

// remedyOf finds what to do next about an error of this package.
func remedyOf(err error) remedy.Steps {
	var r interface{ remedy() remedy.Steps }
	if errors.As(err, &r) {
		return r.remedy()
	}
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return remedy.Do("check that sshd is running and that the address and port are correct").Then("if a firewall limits the rate of SSH connections, wait 30 seconds")
	case errors.Is(err, syscall.ENETUNREACH):
		return remedy.Do("check this machine's network or VPN for a route to the host")
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ETIMEDOUT):
		return remedy.Do("check that the host is up and that no firewall blocks SSH")
	}
	var dns *net.DNSError
	if errors.As(err, &dns) && dns.IsNotFound {
		return remedy.Do("check the hostname in the spec, or use an IP address instead")
	}
	return nil
}
