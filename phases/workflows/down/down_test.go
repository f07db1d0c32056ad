package down

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/provision"
	"clusterctl/provision/spec"
)

func TestDownWithoutAnAPINamesWhatMayStay(t *testing.T) {
	s, p := workflowtest.Empty(t, "local"), new(workflowtest.Operator)
	s.Operator = p
	workflowtest.NoError(t, s.State.SaveMade([]string{"volume data (vol-1) of claim shop/data"}))
	warnOfLeftovers(s.State, s.OpenScreen())
	var told []string
	for _, e := range p.Events {
		told = append(told, e.Text)
	}
	if want := []string{"volume data (vol-1) of claim shop/data might be left behind; delete it in the cloud if it still exists"}; !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

// lockedOut is a provider whose login key is lost.
type lockedOut struct{ provision.Provider }

func (*lockedOut) Preview(context.Context, *spec.Cluster) ([]provision.Change, error) {
	return nil, errors.New("nobody can log in to the hosts")
}

func (*lockedOut) Removals(context.Context, *spec.Cluster) ([]provision.Change, error) {
	return []provision.Change{{Verb: provision.Keep, Kind: "host", Name: workflowtest.CP}}, nil
}

func TestDownRemovesHostsWithoutALogin(t *testing.T) {
	o := session.Session{Spec: &spec.Cluster{}, Provider: &lockedOut{}}
	if got, err := removals(t.Context(), o); err != nil || !slices.Equal(got, []provision.Change{{Verb: provision.Delete, Kind: "host", Name: workflowtest.CP}}) {
		t.Errorf("removes %v, error %v", got, err)
	}
}

func TestDownCleansUpEveryHostBeforeDeletingTheState(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	if err := Down(t.Context(), o, Options{}); err != nil {
		t.Fatal(err)
	}
	done := hosts.Done()
	slices.Sort(done)
	if want := []string{workflowtest.CP + ": remove the cluster", workflowtest.Worker + ": remove the cluster"}; !slices.Equal(done, want) || len(p.Asked) != 1 || o.State.Exists() {
		t.Errorf("done %q, asked %q, state exists: %v", done, p.Asked, o.State.Exists())
	}
}

func TestDownKeepsTheKeysOfAHostThatItDidNotReach(t *testing.T) {
	for i, name := range []string{workflowtest.CP, workflowtest.Worker} {
		o, _, hosts := workflowtest.Living(t)
		hosts.Stop(name)
		err := Down(t.Context(), o, Options{})
		for _, part := range []string{name, "keys and state are kept; ", "; fix the error and run \"down\" again, or, if the host no longer exists: clusterctl down " + o.Spec.Path + " --forget " + name, "hosts already cleaned up: " + []string{workflowtest.Worker, workflowtest.CP}[i]} {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s is off: error %v, want %q in it", name, err, part)
			}
		}
		if done := hosts.Done(); len(done) != 1 || !o.State.Exists() {
			t.Errorf("%s is off: done %q, state exists: %v", name, done, o.State.Exists())
		}
		if left, _, err := o.State.Inventory(); err != nil || !slices.Equal(left.Names(), []string{name}) {
			t.Errorf("%s is off: the state says that something is left on %v, error %v", name, left.Names(), err)
		}
		o, p := workflowtest.Open(t, o.Spec.Path)
		if err := Down(t.Context(), o, Options{Forget: []string{workflowtest.CP, workflowtest.Worker}}); err != nil || o.State.Exists() || !p.Warned("skipping the cleanup of this unreachable host") || len(hosts.Done()) != 1 {
			t.Errorf("%s is forgotten: error %v, state exists: %v, done %q", name, err, o.State.Exists(), hosts.Done())
		}
	}
}

func TestDownNamesWhatStaysOnAHost(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.KeepBusy(workflowtest.Worker, "mount /var/lib/kubelet/pods/x")
	err := Down(t.Context(), o, Options{})
	if err == nil || !strings.Contains(err.Error(), "mount /var/lib/kubelet/pods/x") || !strings.Contains(err.Error(), "; hosts already cleaned up: "+workflowtest.CP+"; fix the error and run \"down\" again") || !o.State.Exists() {
		t.Errorf("error %v, state exists: %v", err, o.State.Exists())
	}
}

func TestClusterWithoutKeysDoesNotCountAsDeleted(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	if err := os.Remove(filepath.Join(o.State.Path(), "secrets")); err != nil {
		t.Fatal(err)
	}
	err := Down(t.Context(), o, Options{})
	if err == nil || !strings.Contains(err.Error(), "needs the state to verify that the host belongs to cluster") || !strings.HasSuffix(err.Error(), "; restore the cluster state from a copy, and run \"down\" again") {
		t.Errorf("down: error %v", err)
	}
	if len(hosts.Done()) > 0 || !o.State.Exists() {
		t.Errorf("done %q, state exists: %v", hosts.Done(), o.State.Exists())
	}
	if kept, err := etcdsnapshot.Take(t.Context(), o, nil); err == nil || !strings.Contains(err.Error(), "has no state in "+o.State.Path()) {
		t.Errorf("backup: %v, error %v", kept, err)
	}
}
