package main

import (
	"cmp"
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

// recordedRun runs tests one at a time, and stores each result as soon as it is known.
type recordedRun struct {
	options
	*record
	subtests string // see testPackage
	began    time.Time
	binaries string // a directory; go test does not link a binary again that is up to date there
	out      io.Writer
}

// runRecorded runs the selected tests, and reports on all.
func runRecorded(o options, all, selected []testPackage, out io.Writer) error {
	tree, err := sourceTree()
	if err != nil {
		return err
	}
	r := recordedRun{options: o, subtests: selected[0].subtests, began: time.Now(), out: out}
	if r.record, err = openRecord(o.recordDir, tree, cmp.Or(os.Getenv(resume.SeedsVariable), seedsOf(tree))); err != nil {
		return err
	}
	tests := o.shard.tests(selected)
	if !o.status {
		err = r.runAll(tests)
	}
	if err == nil && (o.status || r.subtests == "") {
		err = r.verdict(tests)
	}
	_, printErr := io.WriteString(out, r.report(shard{}.tests(all)))
	return errors.Join(err, printErr)
}

func (r recordedRun) runAll(tests []testID) (err error) {
	if r.binaries, err = os.MkdirTemp("", "clusterctl-suite-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(r.binaries) }()
	var failures []error
	for _, id := range tests {
		if r.resume && r.progress(id).outcome == passed || r.budget > 0 && time.Now().After(r.deadline(id)) {
			continue
		}
		if tree, err := sourceTree(); err != nil || tree != r.tree {
			return cmp.Or(err, errors.New("the source changed during the run"))
		}
		result, err := r.runOne(id)
		if err != nil {
			return err
		}
		if result == failed {
			failures = append(failures, fmt.Errorf("%v failed", id))
		}
	}
	return errors.Join(failures...)
}

// deadline returns the last moment to start a test or one of its subtests.
func (r recordedRun) deadline(id testID) time.Time { return r.began.Add(r.budget - r.estimate(id)) }

func (r recordedRun) command(id testID) *exec.Cmd {
	pattern := testPackage{tests: []string{id.Test}, subtests: r.subtests}.pattern()
	cmd := exec.Command("go", slices.Concat([]string{"test", "-json", "-o", r.binaries + "/", "-tags", r.tag}, r.goFlags, []string{"-run", pattern, id.Package})...)
	var done []string
	if r.resume {
		done = r.progress(id).with(passed)
	}
	cmd.Env = append(os.Environ(), resume.SeedsVariable+"="+r.seeds, resume.PassedVariable+"="+strings.Join(done, " "))
	if r.budget > 0 {
		cmd.Env = append(cmd.Env, resume.DeadlineVariable+"="+r.deadline(id).Format(time.RFC3339))
	}
	cmd.Stderr = os.Stderr
	return cmd
}

func (r recordedRun) runOne(id testID) (outcome, error) {
	cmd, began := r.command(id), time.Now()
	events, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		return "", err
	}
	result, readErr := readEvents(events, r.out, func(name string, o outcome, took time.Duration) error {
		return r.store(testID{id.Package, name}, o, took)
	})
	_, _ = io.Copy(r.out, events) // After an error, the test must still be able to delete its clusters.
	if err := cmd.Wait(); err != nil || result == "" {
		result = failed
	}
	if readErr != nil {
		return "", readErr
	}
	return result, r.store(id, result, time.Since(began))
}

// store ignores the success of a test if the pattern has selected only some of its subtests.
func (r recordedRun) store(id testID, o outcome, took time.Duration) error {
	if o != failed && strings.Count(id.Test, "/") < strings.Count(r.subtests, "/") {
		return nil
	}
	return r.add(id, o, took.Round(time.Millisecond).Seconds())
}
