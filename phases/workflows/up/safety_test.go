package up

import (
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/e2e/workflowtest"
	"clusterctl/e2e/world"
	"clusterctl/phases/pipeline/run"
)

func TestOutdatedCheckoutDoesNotRemoveANode(t *testing.T) {
	for _, ready := range []corev1.ConditionStatus{corev1.ConditionTrue, corev1.ConditionUnknown} {
		o, p, hosts := workflowtest.Living(t)
		workflowtest.AddNode(hosts, "worker-2", ready)
		p.Answer = func(string) error { return workflowtest.ErrNo }
		_, err := Apply(t.Context(), o, run.Intent{})
		if workflowtest.ExitCode(err) != 5 || len(p.Asked) > 0 {
			t.Fatalf("Ready=%s: error %v, prompts %q", ready, err, p.Asked)
		}
		workflowtest.RequireAdvice(t, o, err.Error(), "get the updated spec and saved state from whoever added the host; to remove the host instead, without draining it: clusterctl up SPEC --allow-remove worker-2")
		if _, err := Apply(t.Context(), o, run.Intent{Remove: run.Removal{Allow: []string{"worker-2"}}}); !errors.Is(err, workflowtest.ErrNo) {
			t.Errorf("Ready=%s with --allow-remove: %v", ready, err)
		}
	}
}

func TestNodeFromABackupIsRemovedUnlessItsKubeletRuns(t *testing.T) {
	for renewed, want := range map[time.Duration]int{-time.Second: 0, time.Second: 5} {
		o, _, hosts := workflowtest.Living(t)
		id, _, err := o.State.Identity()
		id.RestoredAt = time.Now()
		if err := errors.Join(err, o.State.SaveIdentity(id)); err != nil {
			t.Fatal(err)
		}
		workflowtest.AddNode(hosts, "worker-2", corev1.ConditionTrue)
		workflowtest.RenewLease(hosts, "worker-2", id.RestoredAt.Add(renewed))
		v, err := Preview(t.Context(), o, run.Intent{})
		if err != nil || workflowtest.ExitCode(v.Verdict()) != want {
			t.Errorf("Lease renewed %s after the restore: verdict %v, error %v", renewed, v.Verdict(), err)
		}
	}
}

func TestFailedVolumeQueryBlocksHostRemoval(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	o.Spec.Spec.Workers = nil
	hosts.SetConditions(world.Conditions{Failures: map[string]int{"/api/v1/persistentvolumes": 100}})
	if _, err := Apply(t.Context(), o, run.Intent{}); err == nil || !strings.Contains(err.Error(), "cannot check for local PersistentVolumes on "+workflowtest.Worker) || len(hosts.Done()) > 0 {
		t.Errorf("error %v, changes %q", err, hosts.Done())
	}
}

// The Node is visible only to a query that succeeds after the two that planned the run have failed.
func TestRunPlansAgainWhenTheAPIRecovers(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	workflowtest.AddNode(hosts, "worker-2", corev1.ConditionTrue)
	hosts.SetConditions(world.Conditions{Failures: map[string]int{"/api/v1/nodes": 2}})
	if _, err := Apply(t.Context(), o, run.Intent{}); workflowtest.ExitCode(err) != 5 {
		t.Errorf("error %v, want exit code 5", err)
	}
}

func TestUnknownDeletionsFailTheRun(t *testing.T) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetConditions(world.Conditions{Failures: map[string]int{"/api/v1/nodes": 100}})
	_, err := Apply(t.Context(), o, run.Intent{Phase: "obsolete"})
	if err == nil {
		t.Fatal("the run succeeded without querying the API")
	}
	workflowtest.RequireAdvice(t, o, err.Error(), "when the Kubernetes API responds, run: clusterctl up SPEC")
}

func TestEmptyWorkerListNeedsExplicitConsent(t *testing.T) {
	o, p, _ := workflowtest.Living(t)
	o.Spec.Spec.Workers = nil
	p.Answer = func(string) error { return workflowtest.ErrNo }
	_, err := Apply(t.Context(), o, run.Intent{Remove: run.Removal{KeepWorkers: true}})
	if workflowtest.ExitCode(err) != 3 {
		t.Fatalf("error %v", err)
	}
	workflowtest.RequireAdvice(t, o, err.Error(), "if that is intended, run: clusterctl up SPEC --yes --allow-remove-all-workers")
	if _, err := Apply(t.Context(), o, run.Intent{Remove: run.Removal{KeepWorkers: true, Allow: []string{workflowtest.Worker}}}); !errors.Is(err, workflowtest.ErrNo) {
		t.Errorf("with the worker named: %v", err)
	}
}
