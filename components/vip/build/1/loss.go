package main

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"
)

const (
	// A read that takes slowRead may have waited for a retransmission, whose shortest timeout is 200 ms.
	slowRead = 200 * time.Millisecond
	// A link is lossy if, within lossWindow, so many reads are slow and so many segments are retransmitted.
	lossWindow      = 5 * time.Second
	lossyReads      = 3
	lossySegments   = 20
	stepAsideAtMost = 5 * time.Minute // The loss may be another host's, or affect all.
)

// lossDetector finds packet loss that does not make reads fail. Slow reads alone may come from a busy etcd.
type lossDetector struct {
	retransmitted func() int // TCP segments since the boot; nil disables the detector
	slow          []sample
	reported      time.Time
}

type sample struct {
	at       time.Time
	segments int
}

// lossy takes the duration of a read, and reports whether another host should hold the address.
func (d *lossDetector) lossy(took time.Duration) bool {
	if d.retransmitted == nil || took < slowRead || time.Since(d.reported) < stepAsideAtMost {
		return false
	}
	now := sample{time.Now(), d.retransmitted()}
	d.slow = append(slices.DeleteFunc(d.slow, func(s sample) bool { return time.Since(s.at) > lossWindow }), now)
	if len(d.slow) < lossyReads || now.segments-d.slow[0].segments < lossySegments {
		return false
	}
	d.reported = now.at
	return true
}

var retransSegs = regexp.MustCompile(`Tcp:(?: -?\d+){11} (\d+)`)

// retransmittedSegments returns 0 if the kernel does not tell.
func retransmittedSegments() (n int) {
	text, _ := os.ReadFile("/proc/self/net/snmp")
	if m := retransSegs.FindSubmatch(text); m != nil {
		n, _ = strconv.Atoi(string(m[1]))
	}
	return n
}
