package sshhost

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

const (
	killGrace = 5 * time.Second // from SIGTERM to SIGKILL of a cancelled command, and on to giving it up
	outputMsg = 4 << 10         // bytes of each output in an ExitError
)

// Run executes one command; see host.Host. A cancelled command gets SIGTERM, then SIGKILL,
// with its whole process group. When the connection is lost the command's outcome is unknown:
// it is not run again.
func (h *Host) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	var out limitedBuffer
	stdout := c.Stdout
	if stdout == nil {
		stdout = &out
	}
	x := execution{args: c.Args, root: c.Root, stdout: stdout}
	if c.Stdin != nil {
		x.feed = func(w io.Writer) error {
			_, err := io.Copy(w, c.Stdin)
			return err
		}
	}
	stderr, err := h.execute(ctx, x)
	if errors.Is(err, errDetached) {
		return host.Result{Stderr: stderr}, ctx.Err() // out may still be written to
	}
	if out.exceeded {
		return host.Result{Stderr: stderr}, host.At(h.name, fmt.Errorf("the output of %s is larger than %d MiB", c.Args[0], host.MaxOutput>>20))
	}
	return host.Result{Stdout: out.data, Stderr: stderr}, err
}

// limitedBuffer discards everything once it would exceed host.MaxOutput, so that the command can still end.
type limitedBuffer struct {
	data     []byte
	exceeded bool
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.exceeded = b.exceeded || len(b.data)+len(p) > host.MaxOutput; b.exceeded {
		b.data = nil
	} else {
		b.data = append(b.data, p...)
	}
	return len(p), nil
}

// errDetached says that a cancelled command was given up while it may still be running.
var errDetached = errors.New("given up")

// execution is one command to execute.
type execution struct {
	args   []string
	root   bool
	stdout io.Writer
	feed   func(io.Writer) error // writes standard input; nil: empty

	urgent bool // do not queue for a slot; when cancelled, leave the command alone
}

// script is what sh has to do to execute x.
func (h *Host) script(x execution, withPassword bool) (string, error) {
	if len(x.args) == 0 || x.args[0] == "" || strings.HasPrefix(x.args[0], "-") {
		return "", host.At(h.name, errors.New("internal error: tried to run an empty or invalid command"))
	}
	for _, a := range x.args {
		if strings.ContainsRune(a, 0) {
			return "", host.At(h.name, fmt.Errorf("cannot run %s: an argument contains a NUL byte", x.args[0]))
		}
	}
	name := "clusterctl"
	if x.feed != nil && !withPassword {
		name = inputMark
	}
	begin := "exec "
	switch {
	case !h.throughSudo(x):
	case withPassword:
		begin = "echo " + loginMark + " >&2; exec env LC_ALL=C sudo -k -S -p " + prompt + " -- "
	default:
		begin = "echo " + loginMark + " >&2; exec env LC_ALL=C sudo -n -- "
	}
	return begin + quote(append([]string{"sh", "-c", starter, name}, x.args...)), nil
}

func (h *Host) throughSudo(x execution) bool { return x.root && h.ssh.User != "root" }

// execute runs x in a session of its own and gives the end of its standard error.
func (h *Host) execute(ctx context.Context, x execution) ([]byte, error) {
	var pass secret
	if h.throughSudo(x) && h.ssh.SudoPassword {
		var err error
		if pass, err = h.password(); err != nil {
			return nil, h.unreachable(err)
		}
	}
	script, err := h.script(x, pass.isSet())
	if err != nil {
		return nil, err
	}
	s, err := h.open(ctx, x.urgent)
	if err != nil {
		return nil, err
	}
	defer s.close()
	return h.runIn(ctx, s, commandLine(script), pass, x)
}

func (h *Host) runIn(ctx context.Context, s *session, line string, pass secret, x execution) ([]byte, error) {
	out := &detachable{w: x.stdout}
	w := newWire(out)
	s.Stdout, s.Stderr = w.stdout, w.stderr
	stdin, err := s.StdinPipe()
	if err != nil {
		return nil, host.At(h.name, fmt.Errorf("cannot run %s: %w", x.args[0], err))
	}
	over := make(chan struct{})
	in := &input{w: stdin, wire: w, over: over, pass: pass, feed: x.feed}
	var exit error
	go func() {
		defer close(over)
		if exit = s.Start(line); exit == nil {
			go in.run() // not before: sshd forgets an end of input that comes before the command
			exit = s.Wait()
		}
	}()

	select {
	case <-over:
	case <-w.started:
	case <-ctx.Done():
	case <-time.After(h.o.StartTimeout):
		s.close() // its outputs end with it, and so does what would still say the start mark
		return w.said(), h.unreachable(h.notStarted(w, x, in, fmt.Sprintf("timed out after %v", h.o.StartTimeout)))
	}
	select {
	case <-over:
	case <-ctx.Done():
		h.stop(ctx, s, w, x, over)
		select {
		case <-over:
			return w.said(), ctx.Err()
		default:
			out.detach()
			return w.said(), errors.Join(errDetached, ctx.Err())
		}
	}
	return w.said(), h.outcome(s, w, x, in, exit)
}

// outcome makes the error of a command that is over.
func (h *Host) outcome(s *session, w *wire, x execution, in *input, exit error) error {
	var code *ssh.ExitError
	switch {
	case exit != nil && !errors.As(exit, &code):
		return h.lost(s.link, fmt.Errorf("cannot run %s: %w", x.args[0], exit))
	case !w.isStarted() && code == nil:
		return h.unreachable(h.notStarted(w, x, in, "exit code 0"))
	case !w.isStarted():
		return h.unreachable(h.notStarted(w, x, in, fmt.Sprintf("exit code %d", code.ExitStatus())))
	}
	if err := in.failure(); err != nil || exit == nil {
		return err
	}
	return &host.ExitError{Host: h.name, Args: x.args, Code: code.ExitStatus(),
		Stdout: lastLines(w.printed.bytes()), Stderr: lastLines(w.kept.bytes())}
}

// lastLines is the end of an output, from the beginning of a line.
func lastLines(text []byte) string {
	if len(text) <= outputMsg {
		return string(text)
	}
	text = text[len(text)-outputMsg:]
	if _, whole, ok := bytes.Cut(text, []byte("\n")); ok && len(whole) > 0 {
		text = whole
	}
	return string(text)
}

// notStarted explains why a command never began: sudo did not let it, or what the login runs before.
func (h *Host) notStarted(w *wire, x execution, in *input, how string) error {
	said := w.said()
	if _, refusal, ok := bytes.Cut(said, []byte(loginMark+"\n")); ok && h.throughSudo(x) {
		return sudoRefusal(h.ssh.User, in.askedAgain(), refusal)
	}
	return &shellError{user: h.ssh.User, how: how, said: string(bytes.TrimSpace(said[max(0, len(said)-outputMsg):]))}
}

// shellError says that the host lets us in and its login shell does not get as far as our command.
type shellError struct{ user, how, said string }

func (e *shellError) Error() string {
	return fmt.Sprintf("the login shell of %s did not run the command (%s): %s", e.user, e.how, cmp.Or(e.said, "no output"))
}

func (e *shellError) remedy() remedy.Steps {
	if strings.Contains(e.said, "This account is currently not available") { // nologin(8)
		return remedy.Do("log in as another user, or replace this user's nologin shell on the host").Run("usermod", "-s", "/bin/sh", e.user)
	}
	if strings.Contains(e.said, "Your password has expired") || strings.Contains(e.said, "Your account has expired") { // sshd(8), pam_unix(8)
		return renewPassword(e.user)
	}
	return remedy.Do("check /etc/ssh/sshrc, %s's ~/.ssh/rc and the shell startup files (~/.bashrc, ~/.zshenv, ~/.cshrc, config.fish)", e.user).
		Then("in a non-interactive shell, these files must not read standard input, prompt, exit, exec another shell or redirect output")
}

// stop ends a cancelled command: politely, then not. It gives up after a few seconds.
func (h *Host) stop(ctx context.Context, s *session, w *wire, x execution, over <-chan struct{}) {
	defer s.close()
	if x.urgent {
		return
	}
	for _, sig := range []ssh.Signal{ssh.SIGTERM, ssh.SIGKILL} {
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), killGrace)
		sent := make(chan error, 1)
		go func() { sent <- h.signal(bounded, w, x, sig) }()
		if !waitSignal(bounded, sent, over) {
			cancel()
			_ = s.Signal(sig) // the next best; then the session is closed
			return
		}
		cancel()
		select {
		case <-over:
			return
		default:
		}
	}
}

// waitSignal waits for the end of a command that is sent a signal, as long as ctx lasts. It
// is false when the signal cannot be sent.
func waitSignal(ctx context.Context, sent <-chan error, over <-chan struct{}) bool {
	select {
	case err := <-sent:
		if err != nil {
			return false
		}
	case <-over:
		return true
	case <-ctx.Done():
		return true
	}
	select {
	case <-over:
	case <-ctx.Done():
	}
	return true
}

// signal sends a signal to the command's process group. sshd passes signals on only for
// logins of other users than root, so that kill does it in a session of its own.
func (h *Host) signal(ctx context.Context, w *wire, x execution, sig ssh.Signal) error {
	select {
	case <-w.started: // before that its process group is not known
	case <-ctx.Done():
		return ctx.Err()
	}
	group := w.processGroup()
	if group <= 1 { // 0 is kill's own group, 1 stands for all processes: kill(2)
		return fmt.Errorf("cannot send a signal to process group %d", group)
	}
	kill := execution{root: x.root, stdout: io.Discard, urgent: true, args: []string{
		"sh", "-c", `kill -s "$1" -- "-$2"`, "clusterctl-kill", string(sig), strconv.Itoa(group)}}
	_, err := h.execute(ctx, kill)
	var exit *host.ExitError
	if errors.As(err, &exit) {
		err = nil // it is gone already
	}
	if err != nil {
		h.log.Debug("terminate a cancelled command", "signal", string(sig), "error", err)
	}
	return err
}

// detachable is a writer that can be taken away from those who still write.
type detachable struct {
	mu sync.Mutex
	w  io.Writer
}

func (d *detachable) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.w == nil {
		return len(p), nil
	}
	return d.w.Write(p)
}

func (d *detachable) detach() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.w = nil
}
