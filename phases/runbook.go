package phases

import (
	"slices"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
)

// Index returns the position of a phase in a runbook, or -1.
func Index(runbook []engine.Phase, name string) int {
	return slices.IndexFunc(runbook, func(p engine.Phase) bool { return p.Name == name })
}

// Has reports whether a runbook has a phase.
func Has(runbook []engine.Phase, name string) bool { return Index(runbook, name) >= 0 }

// NoWaves is for a phase that has only gates.
func NoWaves(*cluster.Model) ([]engine.Wave, error) { return nil, nil }
