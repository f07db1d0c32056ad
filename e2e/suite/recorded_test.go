package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/suite/resume"
	"clusterctl/e2e/testenv"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// enterModule changes to a Git repository with the tests of testdata/module.
func enterModule(t *testing.T) {
	testenv.Commands(t, "make")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/module")), os.CopyFS(dir+"/resume", os.DirFS("resume")))
	t.Chdir(dir)
	t.Setenv(resume.SeedsVariable, "")
	must(t, os.WriteFile("go.mod", []byte("module clusterctl\ngo 1.25\n"), 0o644))
	shell(t, "git init && git config user.name Test && git config user.email test@example.com && "+commitAll)
}

const commitAll = "git add . && git commit --message Edit"

func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func TestPoolResultsAddUpInTheGitHistory(t *testing.T) {
	type step struct {
		options
		before, fails, slow string
		ran, status         string
	}
	const allOfB, edit = "B/part_1 B/part_2 B", "echo >>notes && " + commitAll
	for name, steps := range map[string][]step{
		"FailuresComeFirstAndPassesAge": {
			{fails: "TestB/part_2", ran: "A " + allOfB, status: "fail    TestB/part_2: on this source"},
			{before: edit, ran: "B/part_2 B A", status: "pass    TestB/part_1: 1 commit ago"},
			{before: edit, options: options{budget: time.Nanosecond}, status: "pass    TestA: 1 commit ago"},
		},
		"SpentBudgetIsNamed": {{options: options{budget: time.Nanosecond}, status: "did not fit in the budget of 1ns: 2, beginning with TestA"}},
		"RetryIsNamed": {
			{fails: "TestB", ran: "A " + allOfB, status: "1 passed, 1 failed"},
			{ran: allOfB, status: "passed only on a retry"},
			{status: "2 passed, 0 failed, 0 skipped, 0 missing"},
		},
		"BudgetAndPattern": {
			{options: options{pattern: "TestB"}, slow: "TestB/part_1", ran: "B/part_1", status: "stopped TestB"},
			{options: options{pattern: "TestB/part_2"}, ran: "B/part_2 B", status: "2 missing"},
		},
		"EditsAreNeitherTestedNorCommitted": {
			{before: "touch empty.go && git add .", ran: "A " + allOfB, status: "pass    TestA: before the uncommitted changes"},
		},
		"CasesOutliveACrash":          {{fails: "exit in TestB/part_2", ran: "A B/part_1 B/part_2", status: "pass    TestB/part_1"}},
		"FailedBuildFailsOnlyItsTest": {{fails: "tool", ran: "A", status: "fail    TestB"}},
		"ResultsOfAKilledRunAreKept": {
			{before: "printf 'Tested: TestA pass commit=abc seed=1-2 seconds=90 ended=2020-01-01T00:00:00Z\\nTested: Te' >.git/soak-results",
				options: options{budget: time.Minute}, ran: allOfB, status: "pass    TestA: on another source"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			enterModule(t)
			for i, s := range steps {
				shell(t, s.before)
				t.Setenv("FAILS", s.fails)
				t.Setenv("IS_SLOW", s.slow)
				s.tag, s.commit, s.goFlags = "soak", "HEAD", []string{"-vet=off", "-count=1", "-v"}
				var out strings.Builder
				err := run(t.Context(), s.options, &out)
				shell(t, "! git log --format=%s | grep -v Edit")
				_ = run(t.Context(), options{tag: "soak", status: true}, &out)
				var ran []string
				for _, match := range regexp.MustCompile(`ran Test(\S+)`).FindAllStringSubmatch(out.String(), -1) {
					ran = append(ran, match[1])
				}
				if (err == nil) != (s.fails == "") || strings.Join(ran, " ") != s.ran || !strings.Contains(out.String(), s.status) {
					t.Fatalf("run %d: error %v, want the tests %q and the text %q in:\n%s", i+1, err, s.ran, s.status, &out)
				}
			}
		})
	}
}

func soak(t *testing.T, o options) (string, error) {
	t.Helper()
	o.tag, o.goFlags = "soak", []string{"-vet=off", "-count=1"}
	var out strings.Builder
	err := run(t.Context(), o, &out)
	return out.String(), err
}

func TestPoolResultsJoinTheNextCommit(t *testing.T) {
	enterModule(t)
	want := func(commits, trailers string) {
		t.Helper()
		shell(t, "set -x; test $(git rev-list --count HEAD) = "+commits+" && test $(git log -1 --format='%(trailers:key=Tested)' | grep -c .) = "+trailers)
	}
	record := func(o options) {
		t.Helper()
		_, err := soak(t, o)
		must(t, err)
	}
	record(options{commit: "HEAD", pattern: "TestA"})
	want("1", "0")
	shell(t, "printf 'Tested: TestA pass commit=abc seed=1-2 seconds=9 ended=2020' >>.git/soak-results; echo >>notes; git add .")
	shell(t, "! GIT_EDITOR=true git commit --verbose")
	shell(t, "git commit --message Edit --message --- --message Reason")
	want("2", "1")
	shell(t, "git commit --amend --no-edit && git commit --amend --message Reworded && git commit --amend --no-edit")
	want("2", "1")
	shell(t, "echo >>notes && "+commitAll)
	want("3", "0")
	record(options{commit: "HEAD", pattern: "TestB"})
	shell(t, "git worktree add other && cd other && git commit --allow-empty --message Other && ! git log -1 | grep Tested")
	for range 2 {
		record(options{commitResults: true})
		want("4", "3")
	}
}

func TestPoolKeepsOtherHooks(t *testing.T) {
	for name, c := range map[string]struct{ before, after string }{
		"ExistingHook":    {"mkdir -p .git/hooks && echo true >.git/hooks/commit-msg", `test "$(cat .git/hooks/commit-msg)" = true`},
		"SharedDirectory": {"git config core.hooksPath shared", "test ! -e shared"},
	} {
		t.Run(name, func(t *testing.T) {
			enterModule(t)
			shell(t, c.before)
			if out, err := soak(t, options{commit: "HEAD", pattern: "TestA"}); err != nil || !strings.Contains(out, "call e2e/suite/commit-msg.sh") {
				t.Errorf("error %v:\n%s", err, out)
			}
			shell(t, c.after)
		})
	}
}

func TestPatternThatMatchesNoSubtestFails(t *testing.T) {
	enterModule(t)
	for _, commit := range []string{"", "HEAD"} {
		for pattern, matches := range map[string]bool{"TestB/part_2": true, "TestB/Misspelt": false, "TestB/part_2/deeper": false} {
			if out, err := soak(t, options{commit: commit, pattern: pattern}); (err == nil) != matches {
				t.Errorf("commit %q, pattern %s: error %v:\n%s", commit, pattern, err, out)
			}
		}
	}
}

// The test under the runner holds a pipe open, so the end of the pipe proves that its process has exited.
func TestSIGTERMStopsTheRunningTest(t *testing.T) {
	enterModule(t)
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	t.Setenv("HANGS_ON", path)
	done := make(chan error, 1)
	go func() {
		_, err := soak(t, options{commit: "HEAD"})
		done <- err
	}()
	pipe, err := os.Open(path)
	must(t, err)
	must(t, syscall.Kill(os.Getpid(), syscall.SIGTERM), pipe.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err = io.ReadAll(pipe)
	must(t, err, pipe.Close())
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	shell(t, "test ! -e .git/soak-results && test $(git worktree list | wc -l) = 1")
}

func TestPoolOrderAndSeeds(t *testing.T) {
	t.Setenv(resume.SeedsVariable, "")
	r := recordedRun{record: &record{results: parseTrailers(`Tested: TestOldCase/A pass commit=a seed=1-2 seconds=1 ended=2020-01-01T00:00:00Z
Tested: TestNewer pass commit=b seed=3-4 seconds=1 ended=2020-01-02T00:00:00Z
Tested: TestOldCase pass commit=c seed=1-2 seconds=1 ended=2020-01-03T00:00:00Z
Tested: TestFailed/seed_7 fail commit=d seed=7-8 seconds=1 ended=2020-01-04T00:00:00Z`)}}
	got := []string{"TestNewer", "TestOldCase", "TestNeverRun", "TestFailed"}
	slices.SortFunc(got, func(a, b string) int { return r.progress(a).compare(r.progress(b)) })
	if want := "TestFailed TestNeverRun TestOldCase TestNewer"; strings.Join(got, " ") != want {
		t.Errorf("order %v, want %s", got, want)
	}
	if seeds := r.seeds(r.progress("TestFailed")); seeds != "7-8" {
		t.Errorf("a failure is repeated with the seeds %s", seeds)
	}
}

func TestPoolTestsHaveUniqueNamesAndExistingTargets(t *testing.T) {
	testenv.Commands(t, "make")
	packages, err := findTests("../..", "soak")
	must(t, err)
	seen, targets := map[string]bool{}, ""
	for _, test := range poolTests(packages) {
		if seen[test.name] {
			t.Errorf("two packages have %s, whose results would be mixed", test.name)
		}
		seen[test.name], targets = true, targets+" "+strings.Join(test.in.targets(test.name), " ")
	}
	shell(t, "make -C ../.. --dry-run"+targets)
}
