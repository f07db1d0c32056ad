package dataplane

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"clusterctl/e2e/hosttest"
)

// narrowPath is a host whose server responds only to requests up to a size.
type narrowPath struct {
	*hosttest.Fake
	most int
}

func (p narrowPath) Dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		if n, _ := far.Read(make([]byte, 1<<16)); n <= p.most {
			_ = far.Close()
		}
	}()
	return near, nil
}

func TestLargePacketsAreLostOnlyIfSmallOnesArrive(t *testing.T) {
	for most, want := range map[int]bool{0: false, 1448: true, 8948: false} {
		synctest.Test(t, func(t *testing.T) {
			if got := LosesLargePackets(t.Context(), narrowPath{hosttest.NewFake("w-1"), most}, netip.MustParseAddrPort("192.0.2.1:10250"), 9000); got != want {
				t.Errorf("a path for %d bytes: got %t", most, got)
			}
		})
	}
}
