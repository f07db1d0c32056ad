package sshhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"clusterctl/provision/remedy"
)

// proxyGrace is how long a proxy command may take to exit.
const proxyGrace = time.Second

// proxyConn is a connection through the standard input and output of a proxy command.
type proxyConn struct {
	in, out *os.File
	addr    proxyAddr
	stop    context.CancelFunc
	exited  chan struct{}
	outcome string // valid when exited is closed, like stderr
	stderr  lastBytes
	closing sync.Once

	// What the command printed before the SSH server's banner. Only Read changes these fields.
	preamble atomic.Pointer[string]
	open     atomic.Bool // the banner has arrived
	closed   atomic.Bool
	dropped  func()
}

// dialProxy starts the host's proxy command. It runs until the connection is closed.
func (h *Host) dialProxy(ctx context.Context) (net.Conn, error) {
	args, err := h.ssh.ProxyArgs()
	if err != nil {
		return nil, err
	}
	// Wait would close the pipes of exec.Cmd before their last bytes are read.
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer func() { _ = stdin.Close() }()
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	defer func() { _ = stdout.Close() }()

	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	c := &proxyConn{in: in, out: out, addr: proxyAddr(h.addr), stop: stop, exited: make(chan struct{}), dropped: h.o.drops.note}
	c.preamble.Store(new(""))
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = h.ssh.Proxy.Dir, stdin, stdout, &c.stderr, proxyGrace
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // After Ctrl-C, the run still needs the connection to release its locks.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		stop()
		return nil, &proxyError{"cannot start the proxy command: " + err.Error(), errors.Join(err, in.Close(), out.Close())}
	}
	go func() {
		defer close(c.exited)
		_ = cmd.Wait() // ProcessState has the result.
		c.outcome = "ended with " + cmd.ProcessState.String()
		if ctx.Err() != nil {
			c.outcome = "did not respond and was stopped"
		}
	}()
	return c, nil
}

func (c *proxyConn) Read(p []byte) (int, error) {
	n, err := c.out.Read(p)
	if !c.open.Load() {
		text, _, open := strings.Cut(*c.preamble.Load()+string(p[:n]), "SSH-")
		c.preamble.Store(new(text[max(len(text)-1024, 0):]))
		c.open.Store(open)
	}
	return n, c.explain(err)
}

func (c *proxyConn) Write(p []byte) (int, error) {
	n, err := c.in.Write(p)
	if err != nil && !c.open.Load() { // The command has ended, and the next Read gets its message.
		return len(p), nil
	}
	return n, c.explain(err)
}

// explain adds the command's own message to the error of a pipe.
func (c *proxyConn) explain(err error) error {
	if err != nil && c.open.Load() && !c.closed.Load() {
		c.dropped()
	}
	if err == nil || !c.awaitExit(2*proxyGrace) {
		return err
	}
	return &proxyError{c.result(), err}
}

func (c *proxyConn) result() string {
	said := strings.Join(strings.Fields(*c.preamble.Load()+" "+string(c.stderr)), " ")
	return fmt.Sprintf("the proxy command %s: %s", c.outcome, cmp.Or(said, "no error output"))
}

// drops remembers when a proxy command last ended an open connection.
type drops struct{ last atomic.Int64 }

func (d *drops) note() { d.last.Store(time.Now().UnixNano()) }

// noteSilence counts a silent connection as a drop, because a tunnel can hang without closing its pipe.
func (h *Host) noteSilence() {
	if h.ssh.Proxy != nil || h.jump != nil && h.jump.ssh.Proxy != nil {
		h.o.drops.note()
	}
}

// LastDrop returns when a proxy command last ended an open connection, or stopped carrying it.
func (f *Fleet) LastDrop() time.Time { return time.Unix(0, f.o.drops.last.Load()) }

func (c *proxyConn) awaitExit(limit time.Duration) bool {
	select {
	case <-c.exited:
		return true
	case <-time.After(limit):
		return false
	}
}

// Close lets the command end its session at the end of its input, and then terminates it.
func (c *proxyConn) Close() (err error) {
	c.closing.Do(func() {
		c.closed.Store(true)
		err = errors.Join(c.in.Close(), c.out.Close())
		c.awaitExit(proxyGrace)
		c.stop()
		<-c.exited
	})
	return err
}

func (c *proxyConn) LocalAddr() net.Addr                { return c.addr }
func (c *proxyConn) RemoteAddr() net.Addr               { return c.addr }
func (c *proxyConn) SetReadDeadline(t time.Time) error  { return c.out.SetDeadline(t) }
func (c *proxyConn) SetWriteDeadline(t time.Time) error { return c.in.SetDeadline(t) }

func (c *proxyConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// proxyAddr is the host and port that the command connects to.
type proxyAddr string

func (proxyAddr) Network() string  { return "proxy" }
func (a proxyAddr) String() string { return string(a) }

// lastBytes keeps the last KiB that is written to it.
type lastBytes []byte

func (b *lastBytes) Write(p []byte) (int, error) {
	all := append(*b, p...)
	*b = all[max(len(all)-1024, 0):]
	return len(p), nil
}

// proxyError omits the command's arguments, which may be secret.
type proxyError struct {
	text string
	err  error
}

func (e *proxyError) Error() string { return e.text }
func (e *proxyError) Unwrap() error { return e.err }

func (e *proxyError) remedy() remedy.Steps {
	return remedy.Do("check that the proxy command works on this machine without a prompt, and that the host is up")
}
