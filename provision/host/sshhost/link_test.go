package sshhost_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

func TestFrozenLinkIsDetectedWithinTheDeadline(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	h := open(t, inv, sshhost.Options{KeepAlive: 50 * time.Millisecond, LinkTimeout: 500 * time.Millisecond})
	out, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		defer w.Close()
		_, err := h.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", "echo up; exec sleep 86400"}, Stdout: w})
		done <- err
	}()
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	s.Freeze()
	select {
	case err := <-done:
		wantUnreachable(t, err, "connection lost", "no response for 500ms")
	case <-time.After(time.Minute):
		t.Fatal("the frozen link was not noticed")
	}
	s.Thaw()
	if err := hello(t, h); err != nil {
		t.Errorf("after the thaw: %v", err)
	}
	if s.Logins() != 2 {
		t.Errorf("%d logins, want 2", s.Logins())
	}
}

func TestIdleLinkIsKept(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	h := open(t, inv, sshhost.Options{})
	for range 5 {
		if err := hello(t, h); err != nil {
			t.Fatal(err)
		}
	}
	if s.Logins() != 1 {
		t.Errorf("%d logins, want 1", s.Logins())
	}
}

// TestServerWithFewSessionsPerConnectionIsNoObstacle: one session is open all the time, as the cluster's lock is.
func TestServerWithFewSessionsPerConnectionIsNoObstacle(t *testing.T) {
	for _, most := range []int{1, 2} {
		s := hosttest.NewServer(t, hosttest.ServerOptions{MaxSessions: most, MaxStartups: 3})
		inv := s.Inventory("h1")
		inv.SSH.KeyPath = keyFile(t, "")
		manySessions(t, open(t, inv, sshhost.Options{}))
		if s.Logins() < 2 || s.MostSessions() > 8 {
			t.Errorf("%d logins, up to %d sessions", s.Logins(), s.MostSessions())
		}
	}
}

// manySessions opens many sessions beside one that stays, which then is cancelled with its command.
func manySessions(t *testing.T, h host.Host) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		defer w.Close()
		_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", "echo $$; exec sleep 86400"}, Stdout: w})
		done <- err
	}()
	pid, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			if err := hello(t, h); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want %v", err, context.Canceled)
	}
	hosttest.Subject{Host: h}.WaitGone(t, strings.TrimSpace(pid))
}

func TestAServerThatOpensNoSessionAtAllIsFinal(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{MaxSessions: -1}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	wantUnreachable(t, hello(t, open(t, inv, sshhost.Options{})),
		"; check the host's sshd_config for MaxSessions and for restrictions on the login user or key")
}

func TestSessionsStayBelowOurOwnLimit(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	h := open(t, inv, sshhost.Options{MaxSessions: 3})
	var wg sync.WaitGroup
	for range 12 {
		wg.Go(func() { _ = hello(t, h) })
	}
	wg.Wait()
	if s.MostSessions() > 3 {
		t.Errorf("up to %d sessions, want 3", s.MostSessions())
	}
}

func TestWaitingForASlotEndsWithTheContext(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	h := open(t, inv, sshhost.Options{MaxSessions: 1})
	ctx, cancel := context.WithCancel(t.Context())
	out, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		defer w.Close()
		_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", "echo up; exec sleep 86400"}, Stdout: w})
		done <- err
	}()
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	short, stop := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer stop()
	if _, err := h.Run(short, host.Cmd{Args: []string{"true"}}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v, want %v", err, context.DeadlineExceeded)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want %v", err, context.Canceled)
	}
	if err := hello(t, h); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

func TestRefusedConnectionIsTriedAgain(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	var dials atomic.Int32
	h := open(t, inv, sshhost.Options{Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dials.Add(1) < 3 {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return (&net.Dialer{}).DialContext(ctx, network, addr)
	}})
	if err := hello(t, h); err != nil {
		t.Fatal(err)
	}
	if dials.Load() != 3 {
		t.Errorf("%d attempts, want 3", dials.Load())
	}
}

func TestRefusedConnectionIsGivenUpAtTheDeadline(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	h := open(t, inv, sshhost.Options{ConnectTimeout: 600 * time.Millisecond,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}})
	err := hello(t, h)
	wantUnreachable(t, err, "h1", "connection refused", "check that sshd is running")
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("error %v does not wrap its cause", err)
	}
}

// TestAHostThatIsSilentCostsTimeOnce: a command looks at all hosts several times, and one of them may be gone.
func TestAHostThatIsSilentCostsTimeOnce(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	var dials atomic.Int32
	var back atomic.Bool
	fleet := sshhost.NewFleet(sshhost.Options{ConnectTimeout: time.Second, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dials.Add(1); !back.Load() {
			return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
		}
		return (&net.Dialer{}).DialContext(ctx, network, addr)
	}})
	look := func() (int32, error) {
		before, h := dials.Load(), fleet.Open(inv)
		defer h.Close()
		err := hello(t, h)
		return dials.Load() - before, err
	}
	first, _ := look()
	second, err := look()
	if first < 2 || second != 1 {
		t.Errorf("%d attempts, then %d", first, second)
	}
	wantUnreachable(t, err, "h1", "no route to host")
	back.Store(true)
	if _, err := look(); err != nil {
		t.Errorf("it answers again: %v", err)
	}
}

func TestUnknownDialErrorIsFinal(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	cause := errors.New("something else")
	dials := 0
	h := open(t, inv, sshhost.Options{Dial: func(context.Context, string, string) (net.Conn, error) { dials++; return nil, cause }})
	if err := hello(t, h); !errors.Is(err, cause) || dials != 1 {
		t.Errorf("error %v after %d attempts", err, dials)
	}
}

func TestCallersShareOneConnecting(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	release := make(chan struct{})
	var dials atomic.Int32
	h := open(t, inv, sshhost.Options{Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		dials.Add(1)
		select {
		case <-release:
			return (&net.Dialer{}).DialContext(ctx, network, addr)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}})
	ctx, cancel := context.WithCancel(t.Context())
	first := make(chan error, 1)
	go func() {
		_, err := h.Run(ctx, host.Cmd{Args: []string{"true"}})
		first <- err
	}()
	var wg sync.WaitGroup
	for range 5 {
		wg.Go(func() {
			if err := hello(t, h); err != nil {
				t.Error(err)
			}
		})
	}
	cancel() // one caller less does not end the attempt of the others
	if err := <-first; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want %v", err, context.Canceled)
	}
	close(release)
	wg.Wait()
	if n := dials.Load(); n > 2 {
		t.Errorf("%d connections, want one", n)
	}
}

func TestFleetSharesOneConnectionToTheBastion(t *testing.T) {
	key := keyFile(t, "")
	bastion := hosttest.NewServer(t, hosttest.ServerOptions{})
	jump := bastion.Inventory("").SSH
	jump.KeyPath = key
	fleet := sshhost.NewFleet(sshhost.Options{Home: t.TempDir()})
	t.Cleanup(func() { _ = fleet.Close() })
	for range 4 {
		target := hosttest.NewServer(t, hosttest.ServerOptions{})
		inv := target.Inventory("target")
		inv.SSH.KeyPath, inv.SSH.Bastion = key, &jump
		h := fleet.Open(inv)
		if err := hello(t, h); err != nil {
			t.Fatal(err)
		}
		_ = h.Close()
	}
	if bastion.Logins() != 1 || bastion.Execs() != 0 {
		t.Errorf("bastion: %d logins, %d commands", bastion.Logins(), bastion.Execs())
	}
}

func TestBastionFailureIsReportedInsteadOfATimeout(t *testing.T) {
	target := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := target.Inventory("target")
	inv.SSH.KeyPath = keyFile(t, "")
	jump := inv.SSH
	inv.SSH.Bastion = &jump
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	_, err := open(t, inv, sshhost.Options{Dial: refuse}).Dial(ctx, "tcp", "127.0.0.1:2379")
	if failed := wantUnreachable(t, err, "through bastion", "connection refused"); failed.Cause != host.ProxyFailed || strings.Count(err.Error(), "check that sshd is running") != 1 {
		t.Errorf("cause %q: %v", failed.Cause, err)
	}
}

func TestBastionWithoutForwardingTellsWhatToDo(t *testing.T) {
	key := keyFile(t, "")
	bastion := hosttest.NewServer(t, hosttest.ServerOptions{NoForwarding: true})
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	jump := bastion.Inventory("").SSH
	jump.KeyPath, inv.SSH.KeyPath, inv.SSH.Bastion = key, key, &jump
	wantUnreachable(t, hello(t, open(t, inv, sshhost.Options{})), "bastion 127.0.0.1", "; check AllowTcpForwarding, DisableForwarding and PermitOpen in the host's sshd_config")
}

func TestTargetBehindABastionIsTriedAgain(t *testing.T) {
	key := keyFile(t, "")
	bastion := hosttest.NewServer(t, hosttest.ServerOptions{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory("h1")
	inv.SSH.Port = l.Addr().(*net.TCPAddr).Port
	_ = l.Close() // nobody listens there
	jump := bastion.Inventory("").SSH
	jump.KeyPath, inv.SSH.KeyPath, inv.SSH.Bastion = key, key, &jump
	err = hello(t, open(t, inv, sshhost.Options{ConnectTimeout: 2 * time.Second}))
	var refused *ssh.OpenChannelError
	if !errors.As(err, &refused) {
		t.Errorf("error %v, want the bastion's refusal", err)
	}
	wantUnreachable(t, err, "through bastion 127.0.0.1", "connection refused")
}
