package isolation

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
)

// Supervise is the main function of the process that Start creates. It serves until in is closed, and returns an exit code.
func Supervise(in io.Reader, out io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // The parent may be gone before the first response.
	if err := supervise(ctx, in, out); err != nil {
		respond(out, err, "")
		return 1
	}
	return 0
}

func supervise(ctx context.Context, in io.Reader, out io.Writer) (err error) {
	if os.Getpid() != 1 {
		return errors.New("the supervisor is not in a new PID namespace")
	}
	s := supervisor{input: os.NewFile(inputFD, "input")}
	syscall.CloseOnExec(scratchFD)
	if err := json.NewDecoder(in).Decode(&s.setup); err != nil {
		return err
	}
	if err := sealNetwork(); err != nil {
		return err
	}
	if err := s.mountRoot(); err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", socketPath(scratchFD))
	if err != nil {
		return err
	}
	respond(out, nil, "")
	s.serve(untilClosed(ctx, in), listener)
	return errors.Join(syscall.Unmount(s.root(), syscall.MNT_DETACH), (&scratch{s.Scratch, os.NewFile(scratchFD, "scratch")}).remove())
}

// untilClosed returns a context that ends when the other side closes r.
func untilClosed(ctx context.Context, r io.Reader) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, r)
		cancel()
	}()
	return ctx
}

func respond(to io.Writer, err error, output string) {
	r := response{Output: output}
	if err != nil {
		r.Error = err.Error()
	}
	_ = json.NewEncoder(to).Encode(r) // fails only if the parent no longer waits for it
}

type supervisor struct {
	setup
	input *os.File
}

// serve returns when ctx has ended and all commands have exited.
func (s supervisor) serve(ctx context.Context, listener net.Listener) {
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		handlers.Go(func() {
			ctx, done := context.WithCancel(ctx)
			defer done()
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			var q request
			switch err := receive(conn, &q); {
			case err != nil:
			case len(q.Run) > 0:
				s.run(ctx, conn, q.Run)
			default:
				forward(ctx, conn, q.Dial)
			}
		})
	}
}

func (s supervisor) run(ctx context.Context, conn net.Conn, args []string) {
	var output tail
	cmd := exec.CommandContext(untilClosed(ctx, conn), binDir+args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", []string{}, &syscall.SysProcAttr{Chroot: s.root()}
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = &output, &output, []*os.File{s.input}
	err := cmd.Run()
	respond(conn, err, string(output))
}

func forward(ctx context.Context, near net.Conn, address string) {
	far, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if respond(near, err, ""); err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(far, near)
		_ = far.Close()
	}()
	_, _ = io.Copy(near, far) // Either side sees a failure as a closed connection.
}

// tail keeps the end of a command's output.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	const size = 64 << 10
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-size):]
	return len(p), nil
}
