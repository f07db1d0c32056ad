package main

import (
	"slices"
	"time"
)

const (
	// windowLength is the period over which backends are compared.
	windowLength = 15 * time.Second
	// slowCheck is the duration from which a check counts as a stall.
	slowCheck = 500 * time.Millisecond
)

// window has the checks of a backend that ended within windowLength of the last one.
type window []result

func (w window) with(r result) window {
	return append(slices.DeleteFunc(w, func(old result) bool { return r.ended.Sub(old.ended) > windowLength }), r)
}

func (r result) stalled() bool { return r.ended.Sub(r.began) >= slowCheck }

// stalledShare returns the part of the window that the backend has spent in slow checks.
func (w window) stalledShare() float64 {
	var total time.Duration
	for _, r := range w {
		if r.stalled() {
			total += r.ended.Sub(r.began)
		}
	}
	return total.Seconds() / windowLength.Seconds()
}

// slow reports whether most of the passed checks were slow. Failed checks do not count, because an election fails them on all members.
func (w window) slow() bool {
	balance := 0
	for _, r := range w {
		if r.verdict == ready && r.stalled() {
			balance++
		} else if r.verdict == ready {
			balance--
		}
	}
	return balance > 0
}

// flawless reports whether all checks have passed.
func (w window) flawless() bool {
	return !slices.ContainsFunc(w, func(r result) bool { return r.verdict != ready })
}
