package sshhost

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/remedy"
)

const (
	refusedTries = 4 // to open a session while none of ours is open
	refusedWait  = 100 * time.Millisecond
)

// session is one open SSH session.
type session struct {
	*ssh.Session
	link  *link
	close func() // ends the session and makes room for the next; once
}

// open opens a session as soon as fewer than Options.MaxSessions are open. An urgent one does not wait.
func (h *Host) open(ctx context.Context, urgent bool) (*session, error) {
	release := func() {}
	if !urgent {
		select {
		case h.slots <- struct{}{}:
			release = func() { <-h.slots }
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	s, l, err := h.openSomewhere(ctx)
	if err != nil {
		release()
		return nil, err
	}
	return newSession(s, l, func() { h.vacate(l); release() }), nil
}

// openSomewhere opens a session on a connection that has room for it. One that refuses it has as much room
// as it has sessions, and another connection is made. One that turns out to be dead is made again: nothing
// has run yet.
func (h *Host) openSomewhere(ctx context.Context) (*ssh.Session, *link, error) {
	for refusals, deaths := 0, 0; ; {
		l, err := h.connected(ctx, h.occupy)
		if err != nil {
			return nil, nil, err
		}
		s, err := openSession(ctx, l)
		if err == nil {
			return s, l, nil
		}
		others := h.vacate(l)
		_, refused := errors.AsType[*ssh.OpenChannelError](err)
		switch {
		case ctx.Err() != nil:
			return nil, nil, ctx.Err()
		case refused && others > 0:
			h.log.Debug("SSH session refused; trying another connection", "sessions", others, "error", err)
			h.limit(others)
		case refused:
			if refusals++; refusals == refusedTries {
				return nil, nil, h.unreachable(&sessionError{err})
			}
			if err := pause(ctx, time.Duration(refusals)*refusedWait); err != nil {
				return nil, nil, err
			}
		default:
			l.end(err)
			if deaths++; deaths == 2 {
				return nil, nil, h.lost(l, err)
			}
		}
	}
}

// occupy takes room for a session on a connection, if there is some. It is called with h.mu held.
func (h *Host) occupy(l *link) bool {
	if h.room > 0 && l.sessions >= h.room {
		return false
	}
	l.sessions++
	return true
}

// vacate gives the room back, and how many sessions are left.
func (h *Host) vacate(l *link) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	l.sessions--
	return l.sessions
}

// limit notes how many sessions the server allows on one connection (sshd_config(5), MaxSessions).
func (h *Host) limit(sessions int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.room == 0 || sessions < h.room {
		h.room = sessions
	}
}

func newSession(s *ssh.Session, l *link, release func()) *session {
	var once sync.Once
	return &session{Session: s, link: l, close: func() {
		once.Do(func() {
			_ = s.Close() // io.EOF when the other side closed first
			release()
		})
	}}
}

// openSession is NewSession that ends with ctx.
func openSession(ctx context.Context, l *link) (*ssh.Session, error) {
	type result struct {
		s   *ssh.Session
		err error
	}
	done := make(chan result, 1)
	go func() {
		s, err := l.client.NewSession()
		done <- result{s, err}
	}()
	select {
	case r := <-done:
		return r.s, r.err
	case <-ctx.Done():
		go func() {
			if r := <-done; r.s != nil {
				_ = r.s.Close() // nobody waits for it any more
			}
		}()
		return nil, ctx.Err()
	}
}

// lost is the error of a call whose connection died under it. Sessions end a moment before
// the connection says why.
func (h *Host) lost(l *link, err error) error {
	select {
	case <-l.gone:
	case <-time.After(time.Second):
	}
	if why := l.why(); why != nil {
		err = why
	}
	return h.unreachable(fmt.Errorf("connection lost: %w", err))
}

// sessionError says that the server opens no session at all.
type sessionError struct{ err error }

func (e *sessionError) Error() string { return fmt.Sprintf("cannot open an SSH session: %v", e.err) }
func (e *sessionError) Unwrap() error { return e.err }
func (e *sessionError) remedy() remedy.Steps {
	return remedy.Do("check the host's sshd_config for MaxSessions and for restrictions on the login user or key")
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
