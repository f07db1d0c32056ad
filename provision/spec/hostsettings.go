package spec

import "time"

// Scaled returns a time limit multiplied by timeoutScale.
func (h HostSettings) Scaled(limit time.Duration) time.Duration {
	return limit * time.Duration(max(h.TimeoutScale, 1))
}
