package run

import (
	"sync"
	"sync/atomic"
	"time"
)

// heartbeatPeriod is the longest silence before a plan. People and CI systems take a longer one for a hang.
const heartbeatPeriod = 20 * time.Second

// heartbeat reports the current stage once in each period, until stop is called.
func heartbeat(notice func(host, text string)) (stage func(string), stop func()) {
	var current atomic.Pointer[string]
	var reporter sync.WaitGroup
	ticks, done := time.NewTicker(heartbeatPeriod), make(chan struct{})
	reporter.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-ticks.C:
				if text := current.Load(); text != nil && notice != nil {
					notice("", "still "+*text)
				}
			}
		}
	})
	return func(text string) { current.Store(&text) }, func() {
		ticks.Stop()
		close(done)
		reporter.Wait()
	}
}
