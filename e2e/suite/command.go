package main

import (
	"context"
	"os/exec"
	"syscall"
)

// command returns a command that ends with ctx, and so do its children: go test does not pass SIGTERM on to a test.
func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	return cmd
}
