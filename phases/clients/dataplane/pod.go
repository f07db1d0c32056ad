package dataplane

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"

	"clusterctl/provision/host"
)

// relayScript connects its standard input and output to an address, from the network namespace at a path. It prints
// one byte when it is connected. bash is the only client that all supported hosts have.
const relayScript = `export LC_ALL=C
exec nsenter --net="$1" timeout 20 bash -c 'exec 3<>"/dev/$0/$1/$2" || exit; printf +; cat <&3 & cat >&3; kill $!' "$2" "$3" "$4"`

// ErrRelay says that a connection was not even attempted, for example because its namespace is gone.
var ErrRelay = errors.New("cannot enter the network namespace")

// namespace is a host whose connections begin in a network namespace.
type namespace struct {
	host.Host
	path string
}

// InNamespace returns a host that dials from the network namespace at a path, such as /proc/1/ns/net. It
// also dials UDP. A connection ends after 20 seconds.
func InNamespace(h host.Host, path string) host.Host { return namespace{h, path} }

func (n namespace) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ip, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	session, cancel := context.WithCancel(context.WithoutCancel(ctx)) // The connection outlives the dial.
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		_, err := n.Run(session, host.Cmd{Args: []string{"sh", "-c", relayScript, "relay", n.path, network, ip, port}, Stdin: far, Stdout: far, Root: true})
		ended <- err
		_ = far.Close()
	}()
	stop := context.AfterFunc(ctx, func() { cancel(); _ = near.Close() })
	_, err = io.ReadFull(near, make([]byte, 1))
	switch {
	case !stop():
		return nil, ctx.Err()
	case err != nil:
		return nil, relayError(cmp.Or(<-ended, err))
	case network == "udp":
		return datagrams{near}, nil
	}
	return near, nil
}

// relayError reduces the output of bash to the reason, such as "connection refused".
func relayError(err error) error {
	if exit, ok := errors.AsType[*host.ExitError](err); ok {
		if _, reason, ok := strings.Cut(exit.Said(), "connect: "); ok {
			reason, _, _ = strings.Cut(reason, "\n")
			return errors.New(strings.ToLower(reason))
		}
	}
	return fmt.Errorf("%w: %w", ErrRelay, err)
}

// datagrams makes a resolver treat a relay as a UDP socket.
type datagrams struct{ net.Conn }

func (d datagrams) ReadFrom(p []byte) (int, net.Addr, error) {
	n, err := d.Read(p)
	return n, d.RemoteAddr(), err
}

func (d datagrams) WriteTo(p []byte, _ net.Addr) (int, error) { return d.Write(p) }

// AskService returns why the API server does not respond at its Service address.
func AskService(ctx context.Context, h host.Host, t Target) error { return askService(ctx, h, t) }

// AskPod returns why a pod of another host does not respond.
func AskPod(ctx context.Context, h host.Host, p Pod, t Target) error { return askPod(ctx, h, p, t) }

// AskClosedPort returns why a pod that listens on no port does not refuse a connection.
func AskClosedPort(ctx context.Context, h host.Host, pod netip.Addr) error {
	const discardPort = 9
	err := connect(ctx, h, netip.AddrPortFrom(pod, discardPort))
	if Refused(err) {
		return nil
	}
	return about(ctx, fmt.Sprintf("cannot reach %s from %s", pod, h.Name()), err)
}

// Refused reports whether a connection has reached a closed port. An SSH server gives the reason only as text.
func Refused(err error) bool {
	return err != nil && strings.Contains(strings.ToLower(err.Error()), "connection refused")
}

// datagramScript sends a datagram that is larger than any MTU to a closed port, and succeeds if it is refused.
const datagramScript = `exec 3<>"/dev/udp/$0/9" && dd if=/dev/zero bs=10000 count=1 2>/dev/null >&3 || exit
case $(LC_ALL=C; read -r -t 3 -n 1 _ 2>&1 <&3) in *refused*) ;; *) exit 1 ;; esac`

// AskFullPackets returns why a pod that listens on no port does not receive the fragments of a large UDP datagram. TCP cannot
// show this, because new connections adapt their segment size and virtual devices merge segments.
func AskFullPackets(ctx context.Context, h host.Host, pod netip.Addr) error {
	_, err := h.Run(ctx, host.Cmd{Args: []string{"bash", "-c", datagramScript, pod.String()}, Root: true})
	if _, lost := errors.AsType[*host.ExitError](err); lost || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s gets no response from %s; the MTU of the pod's host may be lower than that of the pod network", h.Name(), pod)
	}
	return err
}

// WrongAddressError says that a name resolves to another address than expected.
type WrongAddressError struct{ Got, Want netip.Addr }

func (e *WrongAddressError) Error() string { return fmt.Sprintf("got %s instead of %s", e.Got, e.Want) }

// AskName queries a name server over UDP, as pods do. h must come from InNamespace. If want is invalid, a response that
// the name does not exist is enough.
func AskName(ctx context.Context, h host.Host, server netip.Addr, name string, want netip.Addr) error {
	var relayErr atomic.Pointer[error] // The resolver keeps only the text of an error.
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		conn, err := h.Dial(ctx, network, netip.AddrPortFrom(server, dnsPort).String())
		if errors.Is(err, ErrRelay) {
			relayErr.Store(&err)
		}
		return conn, err
	}}
	family := "ip4"
	if want.Is6() {
		family = "ip6"
	}
	got, err := resolver.LookupNetIP(ctx, family, name+".")
	if lost := relayErr.Load(); err != nil && lost != nil {
		return *lost
	}
	if failed, ok := errors.AsType[*net.DNSError](err); ok { // Its text names a server of this machine, which Dial ignores.
		if failed.IsNotFound && !want.IsValid() {
			return nil
		}
		if err = errors.New(failed.Err); failed.IsTimeout {
			err = errors.New("no response")
		}
	}
	if err == nil && want.IsValid() && got[0].Unmap() != want {
		err = &WrongAddressError{got[0], want}
	}
	return about(ctx, "lookup of "+name+" at "+server.String(), err)
}
