package main

import (
	"testing"
	"time"
)

func TestLossNeedsSlowReadsAndRetransmissions(t *testing.T) {
	for _, c := range []struct {
		took           time.Duration
		segments, want int
	}{{time.Second, 0, 0}, {time.Millisecond, 50, 0}, {time.Second, 50, 1}} {
		total, reports := 0, 0
		d := lossDetector{retransmitted: func() int { return total }}
		for range 20 {
			if total += c.segments; d.lossy(c.took) {
				reports++
			}
		}
		if reports != c.want {
			t.Errorf("%+v: %d reports", c, reports)
		}
	}
}
