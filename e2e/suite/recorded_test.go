package main

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/suite/resume"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// enterModule changes to a Git repository with the tests of testdata/module.
func enterModule(t *testing.T) {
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
		"ResultsOfAKilledRunAreCommitted": {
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
				shell(t, "test ! -e .git/soak-results")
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
