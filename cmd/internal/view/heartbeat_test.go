package view

import (
	"errors"
	"testing"
	"time"
)

func TestHeartbeatGroupsHostsWithTheSameWork(t *testing.T) {
	start := time.Unix(0, 0)
	now, refused := start.Add(10*time.Second), errors.New("connection refused\n")
	phase := &phaseWork{start: start, total: 4, done: 1,
		waits: []waitWork{
			{host: "cp-1", text: "kubelet healthy", err: refused, seen: now},
			{host: "cp-2", text: "kubelet healthy", err: refused, seen: now},
			{host: "cp-3", text: "kubelet healthy", seen: now},
		},
		steps: []stepWork{{"w-1", "drain", start.Add(8 * time.Second)}, {"w-2", "drain", start.Add(3 * time.Second)}},
	}
	want := `running for 10s, 1 of 4 steps done; waiting for "kubelet healthy" on cp-1, cp-2 (connection refused); ` +
		`waiting for "kubelet healthy" on cp-3; in progress on w-1, w-2: drain (7s)`
	if got := heartbeat(phase, now); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
