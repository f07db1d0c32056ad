package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// simulate runs a test of the simulation, because only a test has a fake clock. It scans the output after a label.
func simulate(ctx context.Context, test string, env []string, label, format string, into ...any) error {
	cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-count=1", "-v", "-cpu=1", "-timeout=0", "-run=^"+test+"$", "./cmd/internal/simulation")
	cmd.Env = append(cmd.Environ(), env...)
	text, errTest := cmd.CombinedOutput()
	_, line, _ := strings.Cut(string(text), label)
	if _, err := fmt.Sscanf(line, format, into...); err != nil || errTest != nil {
		return fmt.Errorf("%w\n%s", errors.Join(errTest, err), text)
	}
	return nil
}
