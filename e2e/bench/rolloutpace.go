package main

import (
	"context"
	"fmt"
)

// paceCases are the cases of TestRolloutPace.
var paceCases = []string{"minor", "minor-some", "minor-all", "minor-narrow", "patch-all", "patch-unbudgeted", "patch-check", "reboot", "rotation"}

// measureRolloutPace compares the time that the workers of each case take with its limit.
func measureRolloutPace(ctx context.Context, _ *bench) (out []row, err error) {
	for _, workers := range []int{manyHosts / 10, manyHosts} {
		for _, name := range paceCases {
			var took, limit float64
			err := simulate(ctx, "TestRolloutPace", []string{fmt.Sprint("WORKERS=", workers), "CASE=" + name}, "pace: ", "%f s of %f s", &took, &limit)
			if err != nil {
				return out, err
			}
			out = append(out, figure(fmt.Sprintf("%s, %d workers: %.0f s, relative to its limit", name, workers, took), took/limit, "times", 1.5))
		}
	}
	var took, batches float64
	if err := simulate(ctx, "TestRolloutPace", []string{fmt.Sprint("WORKERS=", manyHosts/10), "CASE=minor-uneven"}, "batches: ", "%f s of %f s", &took, &batches); err != nil {
		return out, err
	}
	return append(out, figure(fmt.Sprintf("uneven drains: %.0f s, relative to fixed batches", took), took/batches, "times", 0.75)), nil
}
