package sshhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// Dial opens a connection from the host; see host.Host. The network is tcp or unix; a unix
// socket is opened as the login user. The connection supports deadlines.
func (h *Host) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := h.dialRaw(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return withDeadlines(conn), nil
}

// dialRaw is Dial without deadlines and their copying.
func (h *Host) dialRaw(ctx context.Context, network, addr string) (net.Conn, error) {
	for deaths := 0; ; {
		l, err := h.connected(ctx, anyLink)
		if err != nil {
			return nil, err
		}
		conn, err := l.client.DialContext(ctx, network, addr)
		var refused *ssh.OpenChannelError
		switch {
		case err == nil:
			return conn, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.As(err, &refused) && refused.Reason == ssh.Prohibited:
			return nil, remedy.With(fmt.Errorf("dial %s from %s: %w: %w", addr, h.name, host.ErrForwarding, err),
				remedy.Do("check AllowTcpForwarding, DisableForwarding and PermitOpen in the host's sshd_config, and the login key's options in authorized_keys"))
		case errors.As(err, &refused) && refused.Reason == ssh.ConnectionFailed:
			return nil, fmt.Errorf("dial %s from %s: %w", addr, h.name, connectError{refused})
		case errors.As(err, &refused), !l.isGone():
			return nil, fmt.Errorf("dial %s from %s: %w", addr, h.name, err)
		}
		if deaths++; deaths == 2 {
			return nil, h.lost(l, err)
		}
	}
}

// connectError is sshd's report that it could not connect to the target. Its text omits "ssh: rejected", which would
// suggest a problem with the SSH login.
type connectError struct{ *ssh.OpenChannelError }

func (e connectError) Error() string {
	return cmp.Or(strings.ToLower(e.Message), "connection failed")
}

func (e connectError) Unwrap() error { return e.OpenChannelError }

// withDeadlines gives an SSH channel, which has none, the deadlines of a net.Pipe. Users of
// a net.Conn such as gRPC and TLS need them.
func withDeadlines(ch net.Conn) net.Conn {
	near, far := net.Pipe()
	go func() {
		relay(ch, far) // the end of either side ends both
		_ = ch.Close()
		_ = far.Close()
	}()
	go func() {
		relay(far, ch)
		_ = far.Close()
		_ = ch.Close()
	}()
	return &dialed{Conn: near, local: ch.LocalAddr(), remote: ch.RemoteAddr()}
}

// relay copies until either side ends. Most tunnels carry one health check, so it changes to a large buffer only after
// the first kilobytes.
func relay(to io.Writer, from io.Reader) {
	const small, first = 2 << 10, 16 << 10
	if n, err := io.CopyBuffer(to, io.LimitReader(from, first), make([]byte, small)); err == nil && n == first {
		_, _ = io.Copy(to, from)
	}
}

// dialed has the addresses of the connection that it stands for.
type dialed struct {
	net.Conn
	local, remote net.Addr
}

func (d *dialed) LocalAddr() net.Addr  { return d.local }
func (d *dialed) RemoteAddr() net.Addr { return d.remote }
