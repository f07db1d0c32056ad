package workflows

import (
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
)

func TestOwnRunbookSeesTheAPIAndKeepsTheHosts(t *testing.T) {
	s, _, _ := workflowtest.Living(t)
	marker := resource.File{Host: workflowtest.CP, Path: "/etc/marker", Content: []byte("marked"), Mode: 0o644}
	intent := run.Intent{Command: command.Up, Runbook: []engine.Phase{{Name: "mark", Waves: func(*cluster.Model) ([]engine.Wave, error) {
		return []engine.Wave{{Resources: []resource.Resource{marker}}}, nil
	}}}}
	workers := s.Spec.Spec.Workers
	s.Spec.Spec.Workers = nil
	r, err := run.Inspect(t.Context(), s, intent, check.Plan)
	workflowtest.NoError(t, err)
	defer r.Close()
	workflowtest.NoError(t, r.Observed.APIError)
	_, err = r.Execute(t.Context())
	workflowtest.NoError(t, err)
	hosts, _, err := s.State.Inventory()
	if _, kept := hosts.Get(workflowtest.Worker); err != nil || !kept {
		t.Errorf("the state has the hosts %v; %v", hosts.Names(), err)
	}

	hosts.Hosts = hosts.ControlPlanes()
	workflowtest.NoError(t, s.State.SaveInventory(hosts))
	s.Spec.Spec.Workers = workers
	if _, err := run.Reconcile(t.Context(), s, intent); workflowtest.ExitCode(err) != 3 {
		t.Errorf("with a new host: %v", err)
	}
}
