// Package sandbox runs clusterctl's real host scripts in Linux namespaces, and injects faults into them. It needs no root.
//
// The shell, the file utilities and the SSH transport are real. systemd and the kernel parameters are simulated.
// A reboot clears /run and restarts the enabled units, but it does not lose writes that were not synced.
package sandbox

import (
	"bufio"
	"context"
	"crypto/ed25519"
	_ "embed"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/testenv"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

var (
	//go:embed init.sh
	initScript string
	//go:embed shim.sh
	shimScript string
)

const (
	shimDir    = "/usr/local/sbin"
	searchPath = "PATH=" + shimDir + ":/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// Machine is one host.
type Machine struct {
	// OnStart, if set, simulates the program of a unit and reports whether it keeps running.
	OnStart func(unit string) bool

	t       *testing.T
	pid     string
	root    *os.Root
	server  *hosttest.Server
	keyPath string

	mu sync.Mutex // held while a command runs
	systemd
	injector
}

// New returns a machine that has the files and has not booted. It is deleted at the end of the test.
func New(t *testing.T, files Files) *Machine {
	t.Helper()
	testenv.UserNamespaces(t)
	m := &Machine{t: t, keyPath: filepath.Join(t.TempDir(), "key")}
	m.createNamespaces()
	m.Write("/etc/passwd", "root:x:0:0::/:/bin/sh\n")
	m.Write("/etc/group", "root:x:0:\n")
	m.put(shimDir+"/shim", File{0o755, shimScript})
	for _, name := range []string{"chmod", "chown", "cp", "ln", "mkdir", "mv", "rm", "rmdir", "sync", "systemctl"} {
		m.put(shimDir+"/"+name, Link("shim"))
	}
	for _, name := range []string{"crictl", "ip", "iptables-save", "journalctl", "sleep"} {
		m.put(shimDir+"/"+name, Link("/bin/true"))
	}
	m.put(shimDir+"/nft", Link("/bin/false")) // The probe then expects no tables.
	m.load(files)

	_, key, err := ed25519.GenerateKey(nil)
	m.check(err)
	block, err := ssh.MarshalPrivateKey(key, "")
	m.check(err)
	m.check(os.WriteFile(m.keyPath, pem.EncodeToMemory(block), 0o600))
	m.server = hosttest.NewServer(t, hosttest.ServerOptions{Exec: m.serve, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("connection refused")
	}})
	return m
}

func (m *Machine) createNamespaces() {
	cmd := exec.Command("sh", "-c", initScript)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	cmd.Env, cmd.Stderr = []string{searchPath}, m.t.Output()
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		m.t.Fatalf("cannot create a user namespace: %v", err)
	}
	m.t.Cleanup(func() {
		_ = in.Close() // All processes of the namespace exit with the first one.
		_ = cmd.Wait()
	})
	_, err := bufio.NewReader(out).ReadString('\n')
	if m.pid = strconv.Itoa(cmd.Process.Pid); err == nil {
		m.root, err = os.OpenRoot("/proc/" + m.pid + "/root")
	}
	if err != nil {
		m.t.Fatalf("the sandbox did not start: %v", err)
	}
	m.t.Cleanup(func() { m.check(m.root.Close()) })
}

// Connect returns a new SSH connection to the machine.
func (m *Machine) Connect(name string) host.Host {
	entry := m.server.Inventory(name)
	entry.SSH.User, entry.SSH.KeyPath = "root", m.keyPath
	h := sshhost.New(entry, sshhost.Options{})
	m.t.Cleanup(func() { _ = h.Close() })
	return h
}

// check does not stop the test, because the SSH server's goroutines call it too.
func (m *Machine) check(err error) {
	if err != nil {
		m.t.Helper()
		m.t.Error(err)
	}
}
