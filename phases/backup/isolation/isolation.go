// Package isolation runs static binaries in Linux namespaces that have only a loopback interface and a private root
// directory.
//
// A multithreaded process cannot enter a user namespace, so [Start] runs this executable again as the supervisor of the
// namespaces. The supervisor starts the binaries and forwards connections to them. When its parent exits for any reason,
// it kills the binaries and deletes their data.
package isolation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"

	"clusterctl/provision/remedy"
)

// SupervisorName is the process name for which a main function must call [Supervise].
const SupervisorName = "clusterctl-sandbox"

// InputPath is where the binaries can open the input file of [Start].
const InputPath = "/proc/self/fd/3"

const socketName = "control"

// Root describes the root directory of a sandbox. It is in memory, except for DataDir.
type Root struct {
	Files    map[string][]byte // by absolute path
	Binaries map[string]string // for each command name, the path of its binary on this machine
	DataDir  string            // absolute path of an empty directory on disk
}

// Sandbox is a running supervisor. It must be closed.
type Sandbox struct {
	dir        *scratch
	supervisor *exec.Cmd
	lifeline   io.Closer // the supervisor's standard input
}

// request is the first message on a connection to the supervisor. It has one of its fields.
type request struct {
	Dial string
	Run  []string
}

// response follows the setup of the sandbox, a connection attempt or the exit of a command.
type response struct{ Error, Output string }

// ExitError reports that a command failed.
type ExitError struct {
	Status string
	Output string // the end of its standard output and error
}

func (e *ExitError) Error() string { return e.Status }

func unavailable(cause error) error {
	return remedy.With(remedy.Refuse("cannot isolate the copy of the control plane from the network: %v", cause),
		remedy.Do("run the command on Linux, as root or with unprivileged user namespaces enabled"))
}

// TempDir returns a private directory on this machine that is deleted with the sandbox.
func (s *Sandbox) TempDir() string { return s.dir.path }

// DataDir returns the path of Root.DataDir on this machine.
func (s *Sandbox) DataDir() string { return filepath.Join(s.dir.path, dataName) }

// Dial connects to a TCP address in the sandbox.
func (s *Sandbox) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	conn, r, err := s.call(ctx, request{Dial: address})
	if err == nil && r.Error != "" {
		return nil, errors.Join(errors.New(r.Error), conn.Close())
	}
	return conn, err
}

// Run runs one of Root.Binaries with an empty environment until it exits or ctx ends.
func (s *Sandbox) Run(ctx context.Context, name string, args ...string) error {
	conn, r, err := s.call(ctx, request{Run: append([]string{name}, args...)})
	if err != nil {
		return err
	}
	_ = conn.Close() // the response is complete
	if r.Error != "" {
		return &ExitError{Status: r.Error, Output: r.Output}
	}
	return nil
}

func (s *Sandbox) call(ctx context.Context, q request) (conn net.Conn, r response, err error) {
	opened, err := new(net.Dialer).DialContext(ctx, "unix", socketPath(s.dir.lock.Fd()))
	if err != nil {
		return nil, r, fmt.Errorf("cannot reach the sandbox: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = opened.Close() })()
	if err = json.NewEncoder(opened).Encode(q); err == nil {
		err = receive(opened, &r)
	}
	if err != nil {
		_ = opened.Close() // ctx may have closed it
		return nil, r, fmt.Errorf("the sandbox stopped responding: %w", err)
	}
	return opened, r, nil
}

// socketPath names the socket through its open directory, because the address of a socket is limited to 108 bytes.
func socketPath(dir uintptr) string { return fmt.Sprintf("/proc/self/fd/%d/%s", dir, socketName) }

// receive decodes one line. It does not buffer, because forwarded data can follow.
func receive[T request | response](from io.Reader, into *T) error {
	var line []byte
	for next := []byte{0}; next[0] != '\n'; line = append(line, next[0]) {
		if _, err := io.ReadFull(from, next); err != nil {
			return err
		}
	}
	return json.Unmarshal(line, into)
}

// Close ends all processes of the sandbox and deletes its files.
func (s *Sandbox) Close() error {
	_ = s.lifeline.Close()
	_ = s.supervisor.Wait() // However it exits, the kernel kills the rest of its PID namespace.
	return s.dir.remove()
}
