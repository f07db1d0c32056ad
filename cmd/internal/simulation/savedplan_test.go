package simulation

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
)

func (s *site) planFile() string { return filepath.Join(s.dir, "reviewed.json") }

// refusesSavedPlan requires that up refuses the saved plan before its first change.
func (s *site) refusesSavedPlan(says string) {
	s.t.Helper()
	changes := s.record(`write|start|remove`)
	s.exits(3, "up --yes --plan "+s.planFile(), says)
	if len(*changes) > 0 {
		s.t.Errorf("the refused run has made changes: %q", *changes)
	}
}

func TestSavedPlanAppliesNoObjectThatCouldNotBeInspected(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.exits(0, "plan --out "+s.planFile())
		must(t, os.WriteFile(filepath.Join(s.dir, "late.yaml"), []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: late, namespace: default}}"), 0o600))
		s.edit("addons: {", "addons: {manifests: [{name: late, path: late.yaml}], ")
		s.SetConditions(world.Conditions{Failures: map[string]int{"/api/v1/namespaces/default/configmaps/late": 1000}})
		s.exits(1, "up --yes --plan "+s.planFile(), "cannot compare the run with the saved plan", "when the Kubernetes API responds, run the same command again")
	})
}

func TestSavedPlanLimitsTheRun(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(0, "plan --out "+s.planFile())
		s.edit("kubernetes: {", "kubernetes: {apiServerArgs: {event-ttl: 123m}, ")
		s.refusesSavedPlan("the run would also do this: cp-1:")

		s.exits(2, "plan --detailed-exitcode --out "+s.planFile())
		saved, err := os.ReadFile(s.planFile())
		if must(t, err); bytes.Contains(saved, []byte("123m")) {
			t.Errorf("the plan has content:\n%s", saved)
		}
		for _, c := range []struct{ from, to, says string }{
			{"123m", "124m", "kube-apiserver.service (with other content)"},
			{"name: default,", "name: default, labels: {a: b},", "save and review a new plan: clusterctl plan cluster.yaml --out FILE"},
			{"controlPlane: {", "controlPlane: {certSANs: [api.test], ", "update certificate"},
			{"addons: {", "upgradePolicy: {checks: [{name: later, command: ['true']}]}, addons: {", "these fields have changed since: spec.upgradePolicy.checks"},
		} {
			s.edit(c.from, c.to)
			s.refusesSavedPlan(c.says)
			s.edit(c.to, c.from)
		}
		for says, damaged := range map[string][]byte{"the file is damaged": bytes.Replace(saved, []byte("cp-1"), []byte("cp-2"), 1), "was not written by": saved[:len(saved)/2]} {
			must(t, os.WriteFile(s.planFile(), damaged, 0o600))
			s.refusesSavedPlan(says)
		}
		must(t, os.WriteFile(s.planFile(), saved, 0o600))
		s.exits(3, "plan --out "+filepath.Join(s.dir, "cluster.yaml"), "the file exists and is not a saved plan")
		huge, pipe := filepath.Join(t.TempDir(), "huge"), filepath.Join(t.TempDir(), "pipe")
		must(t, errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 4<<30), syscall.Mkfifo(pipe, 0o600)))
		s.exits(3, "plan --out "+huge, "the file exists and is not a saved plan")
		s.exits(3, "plan --out "+pipe, "not a regular file")
		s.exits(3, "up --yes --plan "+huge, "the file is larger than 256 MiB")
		s.exits(3, "up --yes --plan /dev/zero", "not a regular file")

		s.Pass(300 * 24 * time.Hour) // Certificates are due.
		s.exits(0, "up --yes --plan "+s.planFile())
		s.exits(0, "plan --detailed-exitcode")

		s.exits(0, "down --yes")
		s.reach("cp-1 w-1")
		s.refusesSavedPlan("it was made for another cluster with the same name")
	})
}

func TestSavedPlanIsUsedUpByACompleteRun(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.addSettings("a: b")
		up := "up --yes --plan " + s.planFile()
		for range 2 { // The second plan has the same changes as the first.
			s.exits(0, "plan --out "+s.planFile())
			s.exits(0, up)
			s.exits(0, up)
			must(t, s.api("cp-1").CoreV1().ConfigMaps("default").Delete(t.Context(), "settings", metav1.DeleteOptions{}))
			s.refusesSavedPlan("it was already applied, and the cluster or the spec has changed since")
		}
	})
}

func TestSavedPlanResumesAKilledRun(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		for _, next := range []struct{ layout, version string }{{"cp-1 w-1", versions[0]}, {"cp-1 w-1 w-2", versions[0]}, {"cp-1 w-1 w-2", versions[1]}, {"cp-1 w-2", versions[1]}} {
			s.version = next.version
			s.layOut(next.layout)
			s.exits(0, "plan --out "+s.planFile())
			for after := 4; ; after += 3 {
				r := s.run("up --yes --plan "+s.planFile(), &history.Interruption{After: after})
				if r.Code == 0 {
					break
				}
				if r.Code != history.Killed {
					t.Fatalf("%v: exit code %d in the run that would be killed at step %d:\n%s", next, r.Code, after, tail(r))
				}
			}
			s.exits(0, "plan --detailed-exitcode")
		}
	})
}

func TestDeadlineStartsNoFurtherHost(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.version = versions[1]
		s.layOut("cp-1 w-1 w-2")
		s.exits(3, "up --yes --deadline tomorrow", "must be a positive duration")
		s.exits(8, "up --yes --deadline 1999-01-01T00:00:00Z", "so the run was not started", "run the same command with a later deadline to continue")
		for _, command := range []string{"upgrade", "reboot"} {
			runs := 1
			for ; s.run(command+" --yes --deadline 1s", nil).Code == 8; runs++ {
				if s.cordoned("w-1") || s.cordoned("w-2") || runs > 30 {
					t.Fatalf("%s: run %d has left a node cordoned, or makes no progress", command, runs)
				}
			}
			if runs < 2 {
				t.Errorf("%s ignores the deadline", command)
			}
			s.exits(0, "plan --detailed-exitcode")
		}
		s.exits(0, "up --yes --deadline 1999-01-01T00:00:00Z")
	})
}

func TestPlanNotesACheckoutThatLacksTheAppliedCommit(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		run := gitIn(t)
		git := func(args ...string) { run(s.dir, args...) }
		s.layOut("cp-1")
		git("init")
		git("add", "cluster.yaml")
		git("commit", "--message=first")
		s.layOut("cp-1 w-1")
		s.exits(0, "up --yes") // The run of the commit then has no changes.
		git("commit", "--all", "--message=second")
		s.exits(0, "up --yes")
		s.layOut("cp-1 w-1 w-2")
		if r := s.exits(0, "plan"); strings.Contains(r.Stdout, "checkout") {
			t.Error(tail(r))
		}
		git("reset", "--hard", "HEAD^")
		s.exits(0, "plan", "this checkout lacks commit", "so the plan may revert its changes; update the checkout first")
		s.exits(5, "up --yes", "so --yes does not confirm these deletions: host w-1",
			`update the checkout; to undo a commit, use "git revert", or confirm this plan without --yes`)
		s.requireInstalledOnly("cp-1 w-1")
		git("fetch", "--depth=1", ".", "HEAD")
		s.exits(5, "up --yes", "this checkout lacks commit")
		git("reset", "--hard", "ORIG_HEAD")
		git("revert", "--no-edit", "HEAD")
		git("fetch", "--depth=1", ".", "HEAD") // The applied commit is no longer an ancestor.
		s.exits(0, "up --yes")
		s.requireInstalledOnly("cp-1")
	})
}
