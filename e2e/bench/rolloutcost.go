package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// measureRolloutCost runs TestRolloutCost, because only a test has a fake clock.
func measureRolloutCost(ctx context.Context, _ *bench) (out []row, err error) {
	var costs [2][5]float64
	for i, workers := range []int{manyHosts / 10, manyHosts} {
		cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-count=1", "-v", "-cpu=1", "-timeout=0", "-run=TestRolloutCost", "./cmd/internal/simulation")
		cmd.Env = append(cmd.Environ(), fmt.Sprint("WORKERS=", workers))
		text, errTest := cmd.CombinedOutput()
		_, line, _ := strings.Cut(string(text), "cost: ")
		c := &costs[i]
		if _, err := fmt.Sscanf(line, "%f requests, %f MB, %f commands, %f CPU seconds, %f MB", &c[0], &c[1], &c[2], &c[3], &c[4]); err != nil || errTest != nil {
			return nil, fmt.Errorf("%w\n%s", errors.Join(errTest, err), text)
		}
	}
	for i, name := range []string{"API requests", "API megabytes", "SSH commands", "CPU seconds", "megabytes of live heap"} {
		out = append(out, figure(fmt.Sprintf("growth from %.0f to %.0f %s", costs[0][i], costs[1][i], name), costs[1][i]/costs[0][i], "times", 12))
	}
	return append(out, figure("peak heap, which is twice the live heap", 2*costs[1][4], "MB", 1000)), nil
}
