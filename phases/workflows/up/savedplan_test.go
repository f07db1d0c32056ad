package up

import (
	"context"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/pipeline/run"
	"clusterctl/provision"
	"clusterctl/provision/spec"
)

// stoppedWorker is a provider that has to start the worker's machine.
type stoppedWorker struct{ provision.Provider }

func (stoppedWorker) Preview(context.Context, *spec.Cluster) ([]provision.Change, error) {
	return []provision.Change{{Verb: provision.Start, Kind: "host", Name: workflowtest.Worker}}, nil
}

func TestSavedPlanOverwritesNothingUnseenOnAMachineThatItStarts(t *testing.T) {
	running, _, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, workflowtest.Forwarding, "0")
	stopped := running
	stopped.Provider = stoppedWorker{running.Provider}
	reviewed, err := Preview(t.Context(), stopped, run.Intent{})
	workflowtest.NoError(t, err)
	saved := reviewed.Saved()
	reviewed.Close()
	_, err = Apply(t.Context(), running, run.Intent{Reviewed: &saved})
	workflowtest.RequireError(t, err, "the run would also do this: "+workflowtest.Worker+": set net.ipv4.ip_forward = 1")
}
