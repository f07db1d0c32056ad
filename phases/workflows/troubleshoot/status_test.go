package troubleshoot

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

func TestStatusLogsInAsTheSpecSays(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	inv, _, err := o.State.Inventory()
	if err != nil {
		t.Fatal(err)
	}
	for i := range inv.Hosts {
		inv.Hosts[i].SSH.KeyPath = "elsewhere/key"
	}
	if err := o.State.SaveInventory(inv); err != nil {
		t.Fatal(err)
	}
	seen, err := Status(t.Context(), o)
	if err != nil || slices.ContainsFunc(seen.Hosts, func(h status.Host) bool { return !h.Reachable }) {
		t.Errorf("hosts %+v, error %v", seen.Hosts, err)
	}
}

func TestRunOnAnotherMachineIsInProgress(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	journal, err := o.State.Journal()
	if err == nil {
		err = journal.Begin(time.Now(), "r1", "up")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = journal.Close() }()
	other, _ := workflowtest.Open(t, o.Spec.Path)
	release, _ := workflowtest.LockedBy(t, other, false)
	defer release()
	seen, err := Status(t.Context(), o)
	if want := " by jo@desk, PID 7)"; err != nil || !strings.HasSuffix(seen.UnfinishedRun.Text(), want) {
		t.Errorf("unfinished run %q, want %q; error %v", seen.UnfinishedRun.Text(), want, err)
	}
}

func TestInterruptedRunIsReported(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	journal, err := o.State.Journal()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = journal.Close() }()
	for _, run := range [][2]string{ // a restore whose data is in place would lose what was written since
		{"up", "); run that command again to continue"},
		{"etcd restore", "); the etcd data is already restored, and restoring it again would discard newer writes; finish the remaining steps: clusterctl up SPEC"},
	} {
		if err := journal.Begin(time.Now(), "run-"+run[0], run[0]); err != nil {
			t.Fatal(err)
		}
		seen, err := Status(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if want := `"clusterctl ` + run[0] + `" was interrupted (run `; !strings.HasPrefix(seen.UnfinishedRun.Text(), want) {
			t.Errorf("unfinished run %q, want %q", seen.UnfinishedRun.Text(), want)
		}
		workflowtest.RequireAdvice(t, o, seen.UnfinishedRun.Text(), run[1])
	}
}

func TestStatusShowsARolloutThatStoppedWithoutTheLock(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Resume = remedy.Clusterctl("certs rotate", state.SpecPlaceholder, "--restart-pods")
	const cause = "./lag.sh: exit status 1; its output was:\nbehind"
	o.RecordStop(t.Context(), errors.New(cause))
	seen, err := Status(t.Context(), o)
	want := &status.Rollout{State: status.Stopped, Reason: cause, Resume: remedy.Clusterctl("certs rotate", o.Spec.Path, "--restart-pods")}
	if err != nil || !reflect.DeepEqual(seen.Rollout, want) {
		t.Errorf("rollout %+v, want %+v; error %v", seen.Rollout, want, err)
	}
}
