package sshhost_test

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"clusterctl/provision/host/sshhost"
)

func TestBriefConnectionsTryASilentHostOnce(t *testing.T) {
	inv := sixTries(t, newKey(t)).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	for _, brief := range []bool{true, false} {
		var dials atomic.Int64
		h := open(t, inv, sshhost.Options{Brief: brief, ConnectTimeout: 300 * time.Millisecond, Dial: func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
		}})
		first, before := hello(t, h), dials.Load()
		second := wantUnreachable(t, hello(t, h), "check that the host is up")
		if (dials.Load() == before) != brief || second.Error() != first.Error() {
			t.Errorf("brief %t: %d dials, then %d; errors %v and %v", brief, before, dials.Load(), first, second)
		}
	}
}
