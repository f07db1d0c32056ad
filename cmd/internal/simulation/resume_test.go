package simulation

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/resource"
	"clusterctl/e2e/history"
)

// moveToAnotherMachine continues in another directory, which has only the spec and the state.
func (s *site) moveToAnotherMachine() {
	other := s.dir + ".colleague"
	must(s.t, history.Copy(other, s.dir))
	must(s.t, os.RemoveAll(s.dir))
	s.dir = other
	must(s.t, os.RemoveAll(s.planFile()))
}

func (s *site) journal() string {
	text, err := os.ReadFile(s.stateFile("journal.jsonl"))
	must(s.t, err)
	return string(text)
}

func TestColleagueResumesAPausedUpgradeWithItsPlan(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = "cp-1 w-1 w-2"
		first, useFirst := s.newKey()
		second, useSecond := s.newKey()
		useFirst()
		s.encryptFor(first, second)
		s.reach(layout)
		s.result("resume --yes", "refused", "nothing-to-resume")
		s.version = versions[1]
		s.layOut(layout)
		s.exits(0, "plan --out "+s.planFile())
		s.result("upgrade --yes --deadline 1h --pause-after w-1 --plan "+s.planFile(), "paused", "")

		s.moveToAnotherMachine()
		s.loseBundles()
		useSecond()
		s.Pass(2 * time.Hour)
		changes := s.record(".")
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 50}, ")
		s.result("resume --yes", "refused", "spec-changed")
		s.layOut(layout)
		s.result("resume", "refused", "confirmation-required")
		s.exits(0, "resume --dry-run")

		const config = "/etc/containerd/config.toml"
		reviewed := s.Read("w-1", config)
		s.Write("w-1", config, "# a hotfix\n", 0o644)
		s.result("resume --yes", "refused", "stale-plan")
		if len(*changes) > 0 {
			t.Errorf("refused runs have made the changes %q", *changes)
		}
		s.Write("w-1", config, reviewed, 0o644)
		if r := s.result("resume --yes", "changed", ""); r.Command != "upgrade" || !slices.Contains(r.Changes.Hosts, "w-2") {
			t.Errorf("the resumed run: %+v", r)
		}
		s.exits(0, "plan --detailed-exitcode")
		s.result("resume --yes", "refused", "nothing-to-resume")
	})
}

func TestResumeKeepsTheFlagsOfAnInterruptedUpgrade(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.run("upgrade --yes --pause-after w-1 --to "+versions[1], &history.Interruption{After: 3})
		if r := s.result("resume --yes", "paused", ""); !slices.Equal(r.RemainingHosts, []string{"w-2"}) {
			t.Errorf("the resumed run has not stopped at its pause: %+v", r)
		}
		s.result("resume --yes", "changed", "")
		s.edit(versions[0], versions[1])
		s.exits(0, "plan --detailed-exitcode")
	})
}

// stopReboot leaves a rolling reboot with a command and a skipped check unfinished.
func (s *site) stopReboot() {
	s.reach("cp-1 w-1 w-2")
	s.exits(8, "reboot --yes --deadline 1s --skip-check workloads --run install-patches")
	if strings.Contains(s.journal(), "install-patches") {
		s.t.Error("the history shows the command")
	}
}

func TestResumeAsksAgainForACommandAndASkippedCheck(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		s.stopReboot()
		s.exits(0, "status -o json", `"resumeArgs": [ "clusterctl", "resume",`)
		s.result("resume --yes", "refused", "confirmation-required")
		commands := s.record("install-patches")
		s.answers = []string{"no"}
		s.exits(1, "resume --yes", "--run install-patches")
		s.answers = []string{"yes", "yes"}
		if s.exits(0, "resume --yes", "--run install-patches", "workloads"); len(s.answers) > 0 {
			t.Errorf("%d questions were not asked", len(s.answers))
		}
		if want := []string{"w-1: run install-patches", "w-2: run install-patches"}; !slices.Equal(slices.Sorted(slices.Values(*commands)), want) {
			t.Errorf("the hosts have run %q, want %q", *commands, want)
		}
	})
}

func TestStateWithoutRecipientsStoresNoCommand(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.stopReboot()
		s.answers = []string{"yes", "yes"}
		s.exits(3, "resume --yes", "--run COMMAND")
	})
}

func TestResumeIgnoresAnAlteredRecord(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		s.stopReboot()
		genuine := s.journal()
		requests := regexp.MustCompile(`"request":"[^"]*"`).FindAllString(genuine, -1)
		for _, altered := range []string{
			strings.Replace(genuine, requests[len(requests)-1], requests[0], 1),
			strings.Replace(genuine, requests[len(requests)-1], `"request":""`, 1),
			strings.Replace(genuine, "reboot SPEC", "reboot SPEC w-1", 1),
		} {
			must(t, os.WriteFile(s.stateFile("journal.jsonl"), []byte(altered), 0o600))
			s.result("resume --yes", "refused", "nothing-to-resume")
		}
	})
}

func TestSavedPlanResumesAfterAKillAtEveryStep(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		onTrial := false
		for step := 1; ; step++ {
			s.more = fmt.Sprintf("host: {files: [{path: /etc/boot.conf, content: 'round %d', reboot: true}]},", step)
			s.layOut("cp-1 w-1")
			s.exits(0, "plan --out "+s.planFile())
			r := s.run("up --yes --plan "+s.planFile(), &history.Interruption{After: step})
			if r.Code != history.Killed {
				if r.Code != 0 || !onTrial {
					t.Fatalf("exit code %d in the run that would be killed at step %d; a kill has left a trial: %t\n%s", r.Code, step, onTrial, tail(r))
				}
				return
			}
			onTrial = onTrial || s.Read("cp-1", resource.TrialRecord)+s.Read("w-1", resource.TrialRecord) != ""
			s.Pass(time.Minute) // A host may be booting.
			must(t, os.Remove(s.planFile()))
			if r := s.run("resume --yes", nil); r.Code != 0 {
				t.Errorf("exit code %d after a kill at step %d:\n%s", r.Code, step, tail(r))
				s.exits(0, "up --yes")
			}
			s.exits(0, "plan --detailed-exitcode")
		}
	})
}
