package isolation

import (
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	switch os.Args[0] {
	case SupervisorName:
		os.Exit(Supervise(os.Stdin, os.Stdout))
	case binDir + "dial":
		if _, err := net.Dial(os.Args[1], os.Args[2]); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
	default:
		m.Run()
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T) *Sandbox {
	self, err := os.Executable()
	must(t, err)
	input, _, err := UnnamedFile()
	must(t, err)
	defer func() { must(t, input.Close()) }()
	s, err := Start(t.Context(), Root{Files: map[string][]byte{"/etc/key": []byte("key")}, Binaries: map[string]string{"dial": self}, DataDir: "/data"}, input)
	if err != nil && !privileged() {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { _ = s.Close() }) // Some tests have closed parts of it.
	return s
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestSandboxReachesNoSocketOfThisMachine(t *testing.T) {
	self, err := elf.Open("/proc/self/exe")
	must(t, err)
	if self.Section(".interp") != nil {
		t.Skip("the sandbox runs only static binaries; set CGO_ENABLED=0")
	}
	s := start(t)
	for _, c := range []struct{ network, address, want string }{
		{"tcp", "127.0.0.1:0", "connection refused"},
		{"unix", filepath.Join(s.TempDir(), "kms"), "no such file"},
	} {
		l, err := net.Listen(c.network, c.address)
		must(t, err)
		err = s.Run(t.Context(), "dial", c.network, l.Addr().String())
		if exit, ok := errors.AsType[*ExitError](err); !ok || !strings.Contains(exit.Output, c.want) {
			t.Errorf("%s: got %#v", c.network, err)
		}
		must(t, l.Close())
	}
}

func TestSandboxCleansUpAfterItsParentDies(t *testing.T) {
	s := start(t)
	if info, err := os.Stat(s.TempDir()); err != nil || info.Mode().Perm() != 0o700 || exists(filepath.Join(s.TempDir(), rootName, "etc")) {
		t.Errorf("the files are not private: %v, %v", info, err)
	}
	must(t, s.lifeline.Close())
	must(t, s.supervisor.Wait())
	if exists(s.TempDir()) {
		t.Error("the directory remains")
	}
}

func TestSandboxOfAKilledSupervisorIsRemovedLater(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	live, killed, foreign := start(t), start(t), filepath.Join(os.TempDir(), scratchPrefix+"notes")
	must(t, errors.Join(os.Mkdir(foreign, 0o700), killed.supervisor.Process.Kill(), killed.dir.lock.Close()))
	_ = killed.supervisor.Wait()
	must(t, EnsureSpace(t.Context(), 0))
	if !exists(live.TempDir()) || exists(killed.TempDir()) || !exists(foreign) {
		t.Errorf("live: %t, killed: %t, foreign: %t", exists(live.TempDir()), exists(killed.TempDir()), exists(foreign))
	}
}

func TestSandboxRefusals(t *testing.T) {
	for want, err := range map[string]error{
		"set TMPDIR to a directory on a larger file system":                              EnsureSpace(t.Context(), math.MaxInt64),
		"not in a new PID namespace":                                                     supervise(t.Context(), strings.NewReader(""), io.Discard),
		"run the command on Linux, as root or with unprivileged user namespaces enabled": unavailable(os.ErrPermission),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
