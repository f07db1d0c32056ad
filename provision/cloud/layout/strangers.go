package layout

import (
	"strings"

	"clusterctl/provision/remedy"
)

// StrangersError says that a cloud has machines of the cluster that its state does not have. Making
// the cluster anew would leave them behind, or put two machines in one place.
type StrangersError struct {
	Cloud, Cluster string
	Mark           string // by what they are known: tagged ...
	IDs            []string
	Founded        bool // there is a state; it lacks these
	Foreign        bool // they are not the cluster's, and have the names of its hosts
}

func (e *StrangersError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *StrangersError) Explain() remedy.Problems {
	ids := strings.Join(e.IDs, ", ")
	if e.Foreign {
		return remedy.Problems{remedy.Problemf("%s has machines that do not belong to cluster %s but have the same names as its hosts: %s", e.Cloud, e.Cluster, ids).
			With(remedy.Do("give the cluster another name, or delete those machines"))}
	}
	if !e.Founded {
		return remedy.Problems{remedy.Problemf("no saved state was found for cluster %s, but %s has machines %s: %s", e.Cluster, e.Cloud, e.Mark, ids).
			With(remedy.Do("restore the state directory from a backup, or delete the machines if they are unused"))}
	}
	return remedy.Problems{remedy.Problemf("%s has machines %s that are not recorded in the Pulumi state of cluster %s: %s", e.Cloud, e.Mark, e.Cluster, ids).
		With(remedy.Do("delete them, or remove their cluster tag"))}
}

// ExitCode is the contract's code for what is refused.
func (e *StrangersError) ExitCode() int { return 3 }
