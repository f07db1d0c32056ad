package main

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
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
	must(t, os.WriteFile("go.mod", []byte("module clusterctl\ngo 1.25\n"), 0o644), exec.Command("git", "init", "--quiet").Run())
}

func TestRecordedRunsAddUp(t *testing.T) {
	type step struct {
		options
		edit, fails, slow string
		ran, says         string
		ok                bool
	}
	const allOfB = "B/part_1 B/part_2 B"
	for name, steps := range map[string][]step{
		"Resume": {
			{fails: "TestB/part_2", ran: "A " + allOfB, says: "passed subtests: 1; fail: TestB/part_2"},
			{edit: "resume/README.md", ran: "B/part_2 B", says: "earlier failures: 1", ok: true},
			{says: "2 passed, 0 failed, 0 skipped, 0 missing", ok: true},
			{edit: "script.sh", options: options{status: true}, says: "2 missing"},
		},
		"ShardsAndFailureOutsideOfSubtests": {
			{options: options{shard: shard{1, 2}}, ran: "A", says: "missing ./. TestB", ok: true},
			{options: options{shard: shard{2, 2}}, fails: "TestB", ran: allOfB, says: "1 passed, 1 failed"},
			{ran: allOfB, says: "2 passed", ok: true},
		},
		"BudgetAndPattern": {
			{options: options{budget: time.Nanosecond}, says: "2 missing"},
			{options: options{pattern: "TestB"}, slow: "TestB/part_1", ran: "B/part_1", says: "stopped ./. TestB; passed subtests: 1"},
			{options: options{pattern: "TestB/part_2"}, ran: "B/part_2 B", says: "2 missing", ok: true},
		},
		"BuildFailure": {{edit: "empty.go", says: "0 passed, 2 failed"}},
	} {
		t.Run(name, func(t *testing.T) {
			enterModule(t)
			dir := t.TempDir()
			for i, s := range steps {
				if s.edit != "" {
					must(t, os.WriteFile(s.edit, nil, 0o644))
				}
				t.Setenv("FAILS", s.fails)
				t.Setenv("IS_SLOW", s.slow)
				s.tag, s.recordDir, s.resume, s.goFlags = "soak", dir, true, []string{"-vet=off", "-count=1"}
				var out strings.Builder
				err := run(s.options, &out)
				var ran []string
				for _, match := range regexp.MustCompile(`ran Test(\S+)`).FindAllStringSubmatch(out.String(), -1) {
					ran = append(ran, match[1])
				}
				if (err == nil) != s.ok || strings.Join(ran, " ") != s.ran || !strings.Contains(out.String(), s.says) {
					t.Fatalf("run %d: error %v, want the tests %q and the text %q in:\n%s", i+1, err, s.ran, s.says, &out)
				}
			}
		})
	}
}

func TestRecordOfOtherSourceOrSeedsGivesOnlyAnEstimate(t *testing.T) {
	dir, id := t.TempDir(), testID{"./e2e", "TestA"}
	first, err := openRecord(dir, "a", seedsOf("a"))
	must(t, err)
	must(t, first.add(id, passed, 90), os.WriteFile(dir+"/killed.jsonl", []byte(`{"package":"./e`), 0o644))
	for key, want := range map[[2]string]outcome{{"a", seedsOf("a")}: passed, {"b", seedsOf("a")}: "", {"a", seedsOf("b")}: ""} {
		r, err := openRecord(dir, key[0], key[1])
		must(t, err)
		if got := r.progress(id).outcome; got != want || r.estimate(id) != 90*time.Second {
			t.Errorf("%v: outcome %q, estimate %v", key, got, r.estimate(id))
		}
	}
}

func TestShardSyntax(t *testing.T) {
	for text, valid := range map[string]bool{"1/1": true, "2/3": true, "0/3": false, "4/3": false, "2": false, "1/2x": false} {
		if err := new(shard).parse(text); (err == nil) != valid {
			t.Errorf("%s: error %v", text, err)
		}
	}
}
