package isolation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// setup is what the supervisor reads from its standard input.
type setup struct {
	Root
	Scratch string
}

// The files that the supervisor inherits.
const (
	inputFD = 3 + iota
	scratchFD
)

// Start creates a sandbox in which input is readable at InputPath. It refuses if it cannot create every namespace.
func Start(ctx context.Context, root Root, input *os.File) (*Sandbox, error) {
	dir, err := newScratch(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot create a temporary directory: %w", err)
	}
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{SupervisorName}, Env: []string{}, ExtraFiles: []*os.File{input, dir.lock}, SysProcAttr: namespaces()}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err = errors.Join(inErr, outErr); err == nil {
		err = cmd.Start()
	}
	if errors.Is(err, syscall.ENOSPC) { // clone(2)
		err = errors.New("a user.max_*_namespaces sysctl allows no more namespaces")
	}
	if err != nil {
		return nil, errors.Join(unavailable(err), dir.remove())
	}
	s := &Sandbox{dir: dir, supervisor: cmd, lifeline: in}
	var r response
	if err = json.NewEncoder(in).Encode(setup{root, dir.path}); err == nil {
		err = receive(out, &r)
	}
	if r.Error != "" {
		err = errors.New(r.Error)
	}
	if err != nil {
		return nil, errors.Join(unavailable(err), s.Close())
	}
	return s, nil
}

// namespaces also starts a new session, so that the supervisor survives a signal to its parent's process group and cleans up.
func namespaces() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Setsid: true, Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWIPC}
	if !privileged() {
		attr.Cloneflags |= unix.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return attr
}

// privileged reports whether the supervisor can work without a user namespace.
func privileged() bool {
	const needed = 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_SYS_CHROOT
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && os.Geteuid() == 0 && sets[0].Effective&needed == needed
}
