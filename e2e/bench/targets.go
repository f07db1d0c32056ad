package main

import (
	"errors"
	"fmt"
	"strings"
)

var errMissed = errors.New("missed targets")

// checkTargets returns an error that names the figures that missed their targets.
func checkTargets(rows []row) error {
	var missed []string
	for _, r := range rows {
		if strings.HasPrefix(r.verdict, "MISSED") {
			missed = append(missed, r.figure)
		}
	}
	if len(missed) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", errMissed, strings.Join(missed, "; "))
}

// exitCode returns the code for a failed run. Package flag uses 2.
func exitCode(err error) int {
	if errors.Is(err, errMissed) {
		return 3
	}
	return 1
}
