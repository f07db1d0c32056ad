//go:build soak

package faults

import (
	"testing"

	"clusterctl/e2e/suite/resume"
)

// TestFaultsAtEveryOperation tests every 32nd operation for each seed.
func TestFaultsAtEveryOperation(t *testing.T) {
	const period = 32
	for _, s := range scenarios {
		resume.Run(t, s.name, func(t *testing.T) { s.build(t).injectFaults(t, period, resume.Sample(t, period)) })
	}
}
