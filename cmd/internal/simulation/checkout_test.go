package simulation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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

func TestASquashedBranchCountsAsApplied(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		git := gitIn(t)
		s.layOut("cp-1")
		git(s.dir, "init", "--initial-branch=main")
		git(s.dir, "add", "cluster.yaml")
		git(s.dir, "commit", "--message=first")
		git(s.dir, "switch", "--create", "worker")
		s.layOut("cp-1 w-1")
		git(s.dir, "commit", "--all", "--message=worker")
		s.exits(0, "up --yes")
		git(s.dir, "switch", "main")
		git(s.dir, "merge", "--squash", "worker")
		git(s.dir, "commit", "--message=squashed")
		s.layOut("cp-1")
		git(s.dir, "commit", "--all", "--message=removed")
		s.exits(0, "up --yes")
		s.requireInstalledOnly("cp-1")
	})
}
