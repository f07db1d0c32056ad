package main

import (
	"context"
	"fmt"
)

// measureRolloutCost shows how the cost of an upgrade grows with the workers.
func measureRolloutCost(ctx context.Context, _ *bench) (out []row, err error) {
	var costs [2][5]float64
	for i, workers := range []int{manyHosts / 10, manyHosts} {
		c := &costs[i]
		err := simulate(ctx, "TestRolloutCost", []string{fmt.Sprint("WORKERS=", workers)},
			"cost: ", "%f requests, %f MB, %f commands, %f CPU seconds, %f MB", &c[0], &c[1], &c[2], &c[3], &c[4])
		if err != nil {
			return nil, err
		}
	}
	for i, name := range []string{"API requests", "API megabytes", "SSH commands", "CPU seconds", "megabytes of live heap"} {
		out = append(out, figure(fmt.Sprintf("growth from %.0f to %.0f %s", costs[0][i], costs[1][i], name), costs[1][i]/costs[0][i], "times", 12))
	}
	return append(out, figure("peak heap, which is twice the live heap", 2*costs[1][4], "MB", 1000)), nil
}
