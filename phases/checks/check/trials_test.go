package check

import (
	"strings"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
)

func TestUnconfirmedChangesAreReported(t *testing.T) {
	env := phasetest.NewStage(t).Env
	for record, want := range map[string]string{
		"":                               "",
		"pending\tnoon\tcreate /a\n":     "a change is on trial",
		"pend":                           "a change is on trial",
		"rolled-back\tnoon\tcreate /a\n": "the host rolled back a change at noon, because no run confirmed it (create /a)",
		"failed\tnoon\tcreate /a\n":      "read the log of the rollback: clusterctl ssh " + env.Cluster.Spec.Path + " cp-1 --root -- journalctl --unit clusterctl-trial",
	} {
		found := unconfirmedChanges(Input{Env: env, Observed: cluster.Snapshot{Reports: map[string]observe.Report{"cp-1": {Trial: observe.ParseTrial(record)}}}})
		if (len(found) == 0) != (want == "") || want != "" && (found[0].Blocks() || !strings.Contains(found[0].Text(), want)) {
			t.Errorf("%q: got %v, want a warning with %q", record, found, want)
		}
	}
}
