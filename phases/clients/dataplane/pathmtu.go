package dataplane

import (
	"context"
	"fmt"
	"net/netip"

	"clusterctl/provision/host"
	"clusterctl/provision/timescale"
)

// segmentHeaders is the size of the IPv4 and TCP headers, with timestamps.
const segmentHeaders = 52

// LosesLargePackets reports whether a TLS server responds to small packets from a host, but not to one that fills the MTU.
// Unlike a handshake over the pod network, the test needs nothing that such a loss breaks.
func LosesLargePackets(ctx context.Context, h host.Host, server netip.AddrPort, mtu int) bool {
	for range 2 { // One lost response may be a busy server.
		if responds(ctx, h, server, mtu-segmentHeaders) || !responds(ctx, h, server, 0) {
			return false
		}
	}
	return true
}

// responds sends a plain request, padded to a size. A TLS server rejects it with one small packet.
func responds(ctx context.Context, h host.Host, server netip.AddrPort, size int) bool {
	ctx, cancel := timescale.WithTimeout(ctx, patience)
	defer cancel()
	conn, err := h.Dial(ctx, "tcp", server.String())
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })                              // A tunneled connection has no deadlines.
	go func() { _, _ = fmt.Fprintf(conn, "%-*s", size, "GET / HTTP/1.0\r\n\r\n") }() // The read notices a failure.
	_, _ = conn.Read(make([]byte, 1))                                                // A reset is a response too.
	return ctx.Err() == nil
}
