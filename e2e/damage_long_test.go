//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestRepairs runs three cases of the damage catalogue on a cluster that grew from one control plane to three.
func TestRepairs(t *testing.T) {
	s := newDamageSite(t, "e2e-repairs", 1, 1)
	s.Run(t, []harness.Scenario{
		s.scenario(divergedData, "OnTheFounder", s.planes[0]),
		s.scenario(lostDataDisk, "OnTheFounder", s.planes[0]),
		s.scenario(corruptRuntime, "", s.workers[0]),
	})
}
