package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// prepareWorkers is prepare for new workers without Deployments.
func (s *site) prepareWorkers(c paceCase, count int, maxUnavailable string) []string {
	workers := workerNames(count)
	for _, name := range workers {
		s.addresses[name] = s.Add(name)
	}
	c.from, c.pools, c.policy = versions[0], max(c.pools, 1), fmt.Sprintf("upgradePolicy: {maxUnavailable: %q},", maxUnavailable)
	s.prepare(c, workers, 0)
	return workers
}

// widest runs a command, and returns the most workers that its last rollout had in progress.
func (s *site) widest(command string) int {
	spans := s.spans(command)
	return spans[len(spans)-1].most
}

func TestOnlyAnExplicitParallelCapsTheWindow(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.prepareWorkers(paceCase{}, 19, "18")
		s.exits(0, "upgrade plan --parallel 7 --to "+versions[1], "--parallel")
		if most := s.widest(minorUpgrade + " --parallel 7"); most != 7 {
			t.Errorf("%d workers at a time with --parallel 7", most)
		}
		s.edit(versions[0], versions[1])
		if most := s.widest("reboot"); most != 18 {
			t.Errorf("%d workers at a time, want the spec's 18", most)
		}
	})
}

func TestStatefulSetFollowsItsBudgetAndThePlanNamesIt(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.prepareWorkers(paceCase{stateful: 100, budget: 30, pools: 2}, 10, "6")
		s.exits(0, "upgrade plan --to "+versions[1], "StatefulSet default/db")
		if most := s.widest(minorUpgrade); most != 3 {
			t.Errorf("%d workers at a time, want the budget's 3", most)
		}
		s.edit(versions[0], versions[1])
		must(t, s.api("cp-1").PolicyV1().PodDisruptionBudgets("default").Delete(t.Context(), "db", metav1.DeleteOptions{}))
		s.exits(0, "reboot --plan", "StatefulSet default/db")
		if most := s.widest("reboot"); most != 1 {
			t.Errorf("%d workers at a time without a budget", most)
		}
	})
}

func TestRolloutFinishesOneZoneBeforeTheNext(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		workers, zones := s.prepareWorkers(paceCase{}, 9, "2"), map[string]string{}
		for i, name := range workers {
			zones[name] = []string{"west", "east", "north"}[i%3]
			patch := fmt.Appendf(nil, `{"metadata": {"labels": {%q: %q}}}`, corev1.LabelTopologyZone, zones[name])
			_, err := s.api("cp-1").CoreV1().Nodes().Patch(t.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{})
			must(t, err)
		}
		var started, order []string
		for _, e := range rolloutEvents(t, s.exits(0, minorUpgrade+" --yes -o json").Stderr) {
			for _, name := range e.workers() {
				if !slices.Contains(started, name) {
					started, order = append(started, name), append(order, zones[name])
				}
			}
		}
		if got := slices.Compact(order); len(started) != len(workers) || !slices.Equal(got, []string{"west", "east", "north"}) {
			t.Errorf("zones %v, workers %v", got, started)
		}
	})
}

func TestPlanAndProgressEstimateTheDuration(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.prepareWorkers(paceCase{}, 9, "4")
		estimate := regexp.MustCompile(`about (\d\w+)`)
		if r := s.exits(0, "reboot --plan"); estimate.MatchString(r.Stdout + r.Stderr) {
			t.Fatalf("an estimate without a history:\n%s", tail(r))
		}
		events := rolloutEvents(t, s.exits(0, "reboot --yes -o json").Stderr)
		end := events[len(events)-1].Time
		near := func(what string, got, want time.Duration) {
			if (got - want).Abs() > want/5 {
				t.Errorf("%s is %s, want about %s", what, got, want)
			}
		}
		afterCanary := events[slices.IndexFunc(events, func(e rolloutEvent) bool { return e.Done == 4 })]
		near("the time left", time.Duration(afterCanary.SecondsLeft)*time.Second, end.Sub(afterCanary.Time))

		r := s.exits(0, "reboot --plan")
		found := estimate.FindStringSubmatch(r.Stdout + r.Stderr)
		if found == nil {
			t.Fatalf("no estimate:\n%s", tail(r))
		}
		planned, err := time.ParseDuration(found[1])
		must(t, err)
		near("the estimate", planned, end.Sub(events[0].Time))
	})
}

func TestRotationRestartsTheDaemonSetsInTheWindow(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.prepareWorkers(paceCase{daemon: true}, 9, "4")
		before, evictions := s.podsOf("agent"), s.record("/pods/agent-.*/eviction")
		spans := s.spans(caRotation)
		if !slices.ContainsFunc(spans, func(s span) bool { return s.phase == "pods" && s.most == 4 }) || len(*evictions) < 7 {
			t.Errorf("rollouts %v, evictions:\n%s", spans, strings.Join(*evictions, "\n"))
		}
		for _, p := range s.podsOf("agent") {
			if slices.ContainsFunc(before, func(old corev1.Pod) bool { return old.UID == p.UID }) {
				t.Errorf("pod %s was not replaced", p.Name)
			}
		}
	})
}
