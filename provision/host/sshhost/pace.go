package sshhost

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/host"
)

const (
	// pace separates the attempts at a server that keeps refusing. "ufw limit" rejects the sixth connection within 30 seconds
	// and counts a rejected one twice, so faster attempts would never get in again.
	pace = 11 * time.Second
	// paceAfter leaves time for an ordinary restart of sshd.
	paceAfter = 7 * time.Second
)

// refusals is a series of refused connections to one host.
type refusals struct {
	first, last time.Time
	err         error // nil if an attempt has succeeded since
}

// dialPaced is dialServer with a pause after a long series of refusals. If the pause is too long, it returns the last refusal.
func (h *Host) dialPaced(ctx context.Context, patience time.Duration) (net.Conn, error) {
	stored, _ := h.o.refused.Load(h.name)
	series, _ := stored.(refusals)
	if time.Since(series.last) > 4*pace {
		series = refusals{first: time.Now()}
	}
	paced := series.last.Sub(series.first) >= paceAfter
	if paced && series.err != nil {
		wait := time.Until(series.last.Add(pace))
		if wait > patience || wait > 0 && pause(ctx, wait) != nil {
			return nil, series.err
		}
		if now, ok := h.o.refused.Load(h.name); ok && now.(refusals).last.After(series.last) { // Another handle has taken this turn.
			return nil, series.err
		}
		series.last = time.Now()
		h.o.refused.Store(h.name, series)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn, err := h.dialServer(ctx)
	switch {
	case err == nil && paced: // The limit may reject the next connection again.
		h.o.refused.Store(h.name, refusals{series.first, series.last, nil})
	case err == nil:
		h.o.refused.Delete(h.name)
	case errors.Is(err, syscall.ECONNREFUSED), errors.As(err, new(*ssh.OpenChannelError)) && classify(err) != host.NoAnswer:
		h.o.refused.Store(h.name, refusals{series.first, time.Now(), err})
	}
	return conn, err
}
