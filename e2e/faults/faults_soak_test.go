//go:build soak

package faults

import (
	"testing"

	"clusterctl/e2e/suite/resume"
)

// TestFaultsAtEveryOperation tests an eighth of the operations for each seed.
func TestFaultsAtEveryOperation(t *testing.T) {
	const period = 8
	for _, s := range scenarios {
		resume.Run(t, s.name, func(t *testing.T) { s.build(t).injectFaults(t, period, resume.Sample(t, period)) })
	}
}
