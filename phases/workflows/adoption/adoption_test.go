package adoption

import (
	"errors"
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/model/kubeadm"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/down"
)

func TestAdoptionCommandsRefuseAnOrdinaryCluster(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	_, adopt := Adopt(t.Context(), o)
	_, finalize := Finalize(t.Context(), o)
	_, rollback := RollBack(t.Context(), o)
	for _, err := range []error{adopt, finalize, rollback} {
		workflowtest.RequireError(t, err, "cluster dev has no open adoption; to see which tool manages its hosts: clusterctl plan ")
	}
	if !o.State.Exists() {
		t.Error("the state was deleted")
	}
	workflowtest.StoreFormat(t, o, release.Format{Version: release.Format4, Created: release.Format3})
	_, rollback = RollBack(t.Context(), o)
	workflowtest.RequireError(t, rollback, "the adoption of cluster dev is final; to apply changes to the spec: clusterctl up ")
	workflowtest.StoreFormat(t, o, release.NewFormat())
	if err := o.State.SaveAdoption(nil); err != nil {
		t.Fatal(err)
	}
	_, rollback = RollBack(t.Context(), o)
	workflowtest.RequireError(t, rollback, "the adoption of cluster dev is final")
}

func TestAdoptionStagesAllowOnlyTheirCommands(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	at := func(stage state.AdoptionStage) {
		t.Helper()
		if err := o.State.SaveAdoption(&state.Adoption{Stage: stage}); err != nil {
			t.Fatal(err)
		}
	}
	at(state.Finalizing)
	_, err := RollBack(t.Context(), o)
	workflowtest.RequireError(t, err, `cannot roll back the adoption at the stage "finalizing"; to finish finalizing: clusterctl adopt `)
	at(state.Converting)
	_, err = Finalize(t.Context(), o)
	workflowtest.RequireError(t, err, `cannot finalize the adoption at the stage "converting"`)
	at(state.RollingBack)
	_, err = Finalize(t.Context(), o)
	workflowtest.RequireError(t, err, `cannot finalize the adoption at the stage "rolling-back"`)
	workflowtest.RequireError(t, down.Down(t.Context(), o, down.Options{}), `so "down" cannot run`)
}

func TestImportReportsTheStateOfAnotherCluster(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	found, err := CheckImport(t.Context(), o, kubeadm.Result{})
	workflowtest.RequireError(t, errors.Join(err, finding.Verdict(found)), "import the cluster with another --name, or into another directory")
}

func TestAdoptionNeedsExistingHosts(t *testing.T) {
	o, _ := workflowtest.Open(t, workflowtest.Root()+"/examples/local.yaml")
	o.State = state.Open(t.TempDir()+"/local.yaml", "local")
	_, err := Adopt(t.Context(), o)
	workflowtest.RequireError(t, err, "only clusters on existing hosts can be adopted; generate the spec: clusterctl spec import FILE --host ADDRESS")
}
