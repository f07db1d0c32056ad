package simulation

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// gitIn returns a function that runs Git in a directory. Each call is a second later than the one before.
func gitIn(t *testing.T) func(dir string, args ...string) {
	seconds := 1_700_000_000
	return func(dir string, args ...string) {
		cmd := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
		seconds++
		cmd.Env = append(os.Environ(), fmt.Sprintf("GIT_COMMITTER_DATE=%d +0000", seconds))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
	}
}

// inClone makes the site's commands run in another clone, which shares the state.
func (s *site) inClone(git func(string, ...string), do func()) {
	own, clone := s.dir, s.dir+".clone"
	if _, err := os.Stat(clone); err != nil {
		git(own, "clone", own, clone)
		must(s.t, os.Symlink(filepath.Join(own, ".clusterctl"), filepath.Join(clone, ".clusterctl")))
	}
	s.dir = clone
	defer func() { s.dir = own }()
	do()
}

func TestACloneThatNeverHadAnUncommittedChangeDeletesNothing(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		git := gitIn(t)
		s.layOut("cp-1 w-1")
		s.layOut("cp-1")
		git(s.dir, "init")
		git(s.dir, "add", "cluster.yaml")
		git(s.dir, "commit", "--message=first")
		s.reach("cp-1 w-1")
		s.inClone(git, func() { s.exits(5, "up --yes", "host w-1") })
		git(s.dir, "commit", "--all", "--message=second")
		s.inClone(git, func() {
			s.exits(5, "up --yes", "host w-1")
			git(s.dir, "pull")
			s.reach("cp-1") // This clone has had the change.
			s.reach("cp-1 w-2")
			s.reach("cp-1") // So it has its own uncommitted one.
		})
	})
}

// commitWorkerOnBranch applies a new worker from a branch, whose main has only the control plane.
func (s *site) commitWorkerOnBranch(git func(string, ...string)) {
	s.layOut("cp-1 w-1")
	s.layOut("cp-1")
	git(s.dir, "init", "--initial-branch=main")
	git(s.dir, "add", "cluster.yaml")
	git(s.dir, "commit", "--message=first")
	git(s.dir, "switch", "--create", "worker")
	s.layOut("cp-1 w-1")
	git(s.dir, "commit", "--all", "--message=worker")
	s.exits(0, "up --yes")
}

func TestRewrittenCommitsCountAsApplied(t *testing.T) {
	for name, commands := range map[string][]string{
		"squash": {"switch main", "merge --squash worker", "commit --message=squashed"},
		"rebase": {"switch main", "commit --allow-empty --message=other", "switch worker", "rebase main"},
		"amend":  {"commit --amend --message=reworded"},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				git := gitIn(t)
				s.commitWorkerOnBranch(git)
				for _, command := range commands {
					git(s.dir, strings.Fields(command)...)
				}
				git(s.dir, "revert", "--no-edit", "HEAD")
				s.exits(0, "up --yes")
				s.requireInstalledOnly("cp-1")
			})
		})
	}
}

func TestOnlyAPersonsApprovalRevertsAnotherChange(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		git := gitIn(t)
		s.commitWorkerOnBranch(git)
		var history struct{ Runs []struct{ ID string } }
		must(t, json.Unmarshal([]byte(s.exits(0, "history -o json").Stdout), &history))
		apply := "up --yes --plan " + s.planFile()

		s.layOut("cp-1") // This plan has the same steps, but names no reverted change.
		s.exits(0, "plan --out "+s.planFile())
		git(s.dir, "switch", "--force", "main")
		s.exits(5, apply+" --approved")
		s.exits(3, "up --yes --approved")

		opening, _, _ := strings.Cut(s.exits(0, "plan --out "+s.planFile()).Stdout, "\n\n")
		if !strings.Contains(opening, history.Runs[0].ID) {
			t.Errorf("the plan starts with %q, want the run %s", opening, history.Runs[0].ID)
		}
		s.exits(5, apply)
		s.requireInstalledOnly("cp-1 w-1")
		s.exits(0, apply+" --approved")
		s.requireInstalledOnly("cp-1")
	})
}

func TestReviewFindsTheSignedStateInGit(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		git := gitIn(t)
		s.encryptState()
		s.reach("cp-1 w-1")
		git(s.dir, "init")
		git(s.dir, "add", "--all")
		git(s.dir, "commit", "--message=signed")
		signed, err := os.ReadFile(s.stateFile("inventory.json"))
		must(t, err)
		must(t, os.WriteFile(s.stateFile("inventory.json"), []byte(strings.ReplaceAll(string(signed), `"w-1"`, `"w-9"`)), 0o600))
		git(s.dir, "commit", "--all", "--message=altered")
		requireUnsaid(t, s.exits(3, "state trust", `gone: host "w-1"`, `new: host "w-9"`), `new: host "cp-1"`)
	})
}
