//go:build soak

package faults

import (
	"testing"

	"clusterctl/e2e/suite/resume"
)

func TestFaultsAtEveryOperation(t *testing.T) {
	for _, s := range scenarios {
		resume.Run(t, s.name, func(t *testing.T) { s.build(t).injectFaults(t, 1) })
	}
}
