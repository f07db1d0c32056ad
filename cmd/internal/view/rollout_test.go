package view

import (
	"strings"
	"testing"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/provision/remedy"
)

func TestStatusReportsAStoppedRolloutOnce(t *testing.T) {
	got := Output{}.lastRun(remedy.Problemf(`"clusterctl reboot" failed (run 7)`).With(remedy.Do("run that command again to continue")), &status.Rollout{State: status.Stopped, Reason: "w-1: the hook failed\nfix the hook", Resume: remedy.Split("clusterctl reboot a.yaml w-1")})
	if want := `unfinished run: "clusterctl reboot" failed (run 7): | w-1: the hook failed to resume the stopped rollout: clusterctl reboot a.yaml w-1`; strings.Join(strings.Fields(got), " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlanSummaryCountsAReloadAsAnUpdate(t *testing.T) {
	s := Plan{Phases: []PhasePlan{{Hosts: []HostPlan{{Host: "w-1", Steps: []Step{{Verb: Start, OnlyRereads: true}}}}}}}.Summary()
	if got := s.text(); got != "1 to update on 1 host" || s.Verbs[Start] != 1 {
		t.Errorf("text %q, JSON verbs %v", got, s.Verbs)
	}
}
