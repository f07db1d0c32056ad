package source

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	seccomp "github.com/elastic/go-seccomp-bpf"
)

func TestMain(m *testing.M) {
	if os.Args[0] == KustomizerName {
		os.Exit(Kustomize(os.Args[1:], os.Stdout))
	}
	os.Exit(m.Run())
}

func TestKernelDeniesTheKustomizerProgramsAndSockets(t *testing.T) {
	if !seccomp.Supported() {
		t.Skip("this system has no seccomp")
	}
	if os.Getenv("CONFINED") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "CONFINED=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		return
	}
	if err := confine(); err != nil {
		t.Fatal(err)
	}
	if err := exec.CommandContext(t.Context(), "/bin/sh", "-c", ":").Run(); !errors.Is(err, syscall.EPERM) {
		t.Errorf("starting a program: %v, want EPERM", err)
	}
	if _, err := net.Listen("tcp", "127.0.0.1:0"); !errors.Is(err, syscall.EPERM) {
		t.Errorf("opening a socket: %v, want EPERM", err)
	}
}
