package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"clusterctl/e2e/suite/resume"
)

// poolTest is one top-level test.
type poolTest struct {
	name string
	in   testPackage
}

func poolTests(packages []testPackage) (tests []poolTest) {
	for _, p := range packages {
		for _, name := range p.tests {
			tests = append(tests, poolTest{name, p})
		}
	}
	return tests
}

// recordedRun runs the tests of a commit one at a time, and stores each result as soon as it is known.
type recordedRun struct {
	options
	*record
	builder
	began time.Time
	out   io.Writer
}

// runRecorded runs the most urgent tests and keeps their results for the next commit. When ctx ends, it stops the running test.
func runRecorded(ctx context.Context, o options, out io.Writer) (err error) {
	subtests := &subtestWatcher{pattern: o.pattern}
	r := &recordedRun{options: o, began: time.Now(), out: io.MultiWriter(out, subtests)}
	if r.commit, err = git("rev-parse", "--verify", "--short=12", o.commit+"^{commit}"); err != nil {
		return fmt.Errorf("cannot find the commit %q: %w", o.commit, err)
	}
	if r.record, err = openRecord(); err != nil {
		return err
	}
	dir, remove, err := checkOut(r.commit)
	if err != nil {
		return err
	}
	defer remove()
	r.root = dir
	packages, err := o.find(dir)
	if err != nil {
		return err
	}
	if err = r.runAll(ctx, poolTests(packages)); err == nil {
		err = subtests.check()
	}
	return errors.Join(err, r.offerHook(out))
}

func (r *recordedRun) runAll(ctx context.Context, tests []poolTest) error {
	slices.SortStableFunc(tests, func(a, b poolTest) int { return r.progress(a.name).compare(r.progress(b.name)) })
	var failures []error
	var postponed []string
	for _, t := range tests {
		p := r.progress(t.name)
		current := p.summary().outcome == passed && sameSource(p.summary().commit, r.commit)
		switch {
		case ctx.Err() != nil || current && r.pattern == "":
		case r.hasTime(p):
			failures = append(failures, r.runOne(ctx, t, p))
		default:
			postponed = append(postponed, t.name)
		}
	}
	if len(postponed) > 0 {
		_, err := fmt.Fprintf(r.out, "tests that did not fit in the budget of %v: %d, beginning with %s\n", r.budget, len(postponed), postponed[0])
		failures = append(failures, err)
	}
	return errors.Join(append(failures, ctx.Err())...)
}

// deadline returns the last moment to start a test or one of its cases.
func (r *recordedRun) deadline(p progress) time.Time { return r.began.Add(r.budget - p.estimate()) }

func (r *recordedRun) hasTime(p progress) bool {
	return r.budget == 0 || time.Now().Before(r.deadline(p))
}

// seeds returns the seeds of a test. A round keeps its seeds, so that other seeds cannot hide a failure.
func (r *recordedRun) seeds(p progress) string {
	seeds := seedsOf(r.commit)
	if last := p.summary(); last.outcome == failed || last.outcome == stopped {
		seeds = last.seeds
	}
	return cmp.Or(os.Getenv(resume.SeedsVariable), seeds)
}

func (r *recordedRun) command(ctx context.Context, t poolTest, p progress) *exec.Cmd {
	pattern := testPackage{tests: []string{t.name}, subtests: t.in.subtests}.pattern()
	// With -o, go test links each package only once.
	cmd := command(ctx, "go", slices.Concat([]string{"test", "-json", "-o", "bin/", "-tags", r.tag}, r.goFlags, []string{"-run", pattern, t.in.dir})...)
	var done []string
	if t.in.subtests == "" {
		done = p.with(passed)
	}
	cmd.Dir, cmd.Stderr = r.root, os.Stderr
	cmd.Env = append(cmd.Environ(), resume.SeedsVariable+"="+r.seeds(p), resume.PassedVariable+"="+strings.Join(done, " "),
		resume.FailedVariable+"="+strings.Join(p.with(failed), " "))
	if r.budget > 0 {
		cmd.Env = append(cmd.Env, resume.DeadlineVariable+"="+r.deadline(p).Format(time.RFC3339))
	}
	return cmd
}

func (r *recordedRun) runOne(ctx context.Context, t poolTest, p progress) error {
	store := func(name string, o outcome, took time.Duration) error {
		partial := strings.Count(name, "/") < strings.Count(t.in.subtests, "/") // The pattern has selected only some subtests.
		if o != failed && partial || o == failed && ctx.Err() != nil {
			return nil
		}
		return r.add(result{test: name, outcome: o, commit: r.commit, seeds: r.seeds(p), took: took, ended: time.Now()})
	}
	if err := r.build(ctx, t.in.targets(t.name)); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", t.name, err), store(t.name, failed, 0))
	}
	if !r.hasTime(p) {
		return nil
	}
	cmd, began := r.command(ctx, t, p), time.Now()
	events, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		return err
	}
	result, err := readEvents(events, r.out, store)
	_, _ = io.Copy(r.out, events) // After an error, the test must still be able to delete its clusters.
	if cmd.Wait() != nil || result == "" {
		result, err = failed, errors.Join(err, fmt.Errorf("%s failed", t.name))
	}
	return errors.Join(err, store(t.name, result, time.Since(began)))
}
