package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// commandTime is the default timeout of a command.
const commandTime = 10 * time.Minute

// Command is one call of the program under test.
type Command struct {
	Program string // default: the binary under test
	Args    []string
	Env     []string // NAME=value, beside the test's own environment
	Stdin   string
	User    uint32 // not 0: run as this user and group
	Timeout time.Duration
}

// Result is how a command ended.
type Result struct {
	command        string
	Stdout, Stderr string
	Code           int
	Took           time.Duration
}

// Run runs a command to its end.
func (c Command) Run(t *testing.T) Result {
	t.Helper()
	return c.Start(t).Wait(t)
}

// Exits fails the test when the command ended with another code.
func (r Result) Exits(t *testing.T, code int) Result {
	t.Helper()
	if r.Code != code {
		t.Fatalf("%s: exit code %d, want %d\n%s%s", r.command, r.Code, code, r.Stdout, r.Stderr)
	}
	return r
}

// Says fails the test when any of the texts is in neither output.
func (r Result) Says(t *testing.T, texts ...string) Result {
	t.Helper()
	for _, text := range texts {
		if !mentions(r.Stdout+r.Stderr, text) {
			t.Errorf("%s: nothing about %q in\n%s%s", r.command, text, r.Stdout, r.Stderr)
		}
	}
	return r
}

// Decode reads standard output as one JSON object of the documented schema.
func Decode[T any](t *testing.T, r Result) T {
	t.Helper()
	var head struct{ Schema string }
	var out T
	err := json.Unmarshal([]byte(r.Stdout), &head)
	if err == nil {
		err = json.Unmarshal([]byte(r.Stdout), &out)
	}
	if err != nil || head.Schema != "v1" {
		t.Fatalf("%s: schema %q, %v in\n%s%s", r.command, head.Schema, err, r.Stdout, r.Stderr)
	}
	return out
}

// Process is a command that has not ended.
type Process struct {
	Cmd            *exec.Cmd
	began          time.Time
	Stdout, Stderr transcript
	ended          chan struct{}
	err            error // valid once ended is closed
}

// transcript is what a command has printed so far.
type transcript struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (t *transcript) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(b)
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// Start starts a command; it is killed at the end of the test at the latest.
func (c Command) Start(t *testing.T) *Process {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), cmp.Or(c.Timeout, commandTime))
	r := &Process{Cmd: exec.CommandContext(ctx, cmp.Or(c.Program, Paths.Program), c.Args...), began: time.Now(), ended: make(chan struct{})}
	r.Cmd.Dir = Paths.Work
	r.Cmd.Env = append(os.Environ(), c.Env...)
	r.Cmd.Stdin = strings.NewReader(c.Stdin)
	r.Cmd.Stdout, r.Cmd.Stderr = &r.Stdout, &r.Stderr
	r.Cmd.WaitDelay = 5 * time.Second
	if c.User != 0 {
		r.Cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: c.User, Gid: c.User}}
	}
	if err := r.Cmd.Start(); err != nil {
		cancel()
		t.Fatal(err)
	}
	t.Cleanup(cancel)
	go func() {
		defer cancel()
		r.err = r.Cmd.Wait()
		close(r.ended)
	}()
	return r
}

// Prints waits until the command has printed text on standard error.
func (r *Process) Prints(t *testing.T, within time.Duration, text string) {
	t.Helper()
	Eventually(t, within, fmt.Sprintf("%q was printed", text), func(context.Context) error {
		said := r.Stderr.String()
		if strings.Contains(said, text) {
			return nil
		}
		select {
		case <-r.ended:
			t.Fatalf("the command ended without printing %q:\n%s", text, said)
		default:
		}
		return errors.New("so far: " + said)
	})
}

// Signal sends a signal; a command that has ended meanwhile does not mind.
func (r *Process) Signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := r.Cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Fatal(err)
	}
}

// Wait waits for the end. A command that a signal killed has the code 128 + its number, as a
// shell would say.
func (r *Process) Wait(t *testing.T) Result {
	t.Helper()
	<-r.ended
	out := Result{
		command: "clusterctl " + strings.Join(r.Cmd.Args[1:], " "), Stdout: r.Stdout.String(), Stderr: r.Stderr.String(),
		Code: r.Cmd.ProcessState.ExitCode(), Took: time.Since(r.began),
	}
	if ws, ok := r.Cmd.ProcessState.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		out.Code = 128 + int(ws.Signal())
	}
	if exit := new(exec.ExitError); r.err != nil && !errors.As(r.err, &exit) {
		t.Errorf("%s: %v", out.command, r.err)
	}
	record(t, out)
	t.Logf("%s: exit code %d after %v", out.command, out.Code, out.Took.Round(time.Millisecond))
	return out
}

// CommandLog is where all commands and what they printed are kept.
func CommandLog() string { return filepath.Join(Paths.Work, "commands.log") }

func record(t *testing.T, r Result) {
	t.Helper()
	f, err := os.OpenFile(CommandLog(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	_, err = fmt.Fprintf(f, "$ %s  # %s, exit code %d, %v\n%s%s\n", r.command, t.Name(), r.Code, r.Took, r.Stdout, r.Stderr)
	if err != nil {
		t.Fatal(err)
	}
}

// clauseBreak matches the end of a clause in both forms of a message: on one line, and laid out for a terminal.
var clauseBreak = regexp.MustCompile(`; |\n +(\| )?`)

// mentions reports whether the output contains the text, which may span the lines of a laid-out message.
func mentions(output, text string) bool {
	if strings.Contains(output, text) {
		return true
	}
	output = clauseBreak.ReplaceAllString(output, "; ")
	return strings.Contains(strings.ReplaceAll(output, ":; ", ": "), text)
}
