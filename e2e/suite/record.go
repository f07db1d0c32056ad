package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"
)

// outcome is how a test ended. The first three values are those of go test -json.
type outcome string

const (
	passed  outcome = "pass"
	failed  outcome = "fail"
	skipped outcome = "skip"
	stopped outcome = "stopped" // at the end of the time budget
)

// result is one run of a test or of a catalogue's case.
type result struct {
	test          string // such as TestDamage/LostDisk
	outcome       outcome
	commit, seeds string
	took          time.Duration
	ended         time.Time
}

const trailerFormat = "Tested: %s %s commit=%s seed=%s seconds=%d ended=%s"

func (r result) trailer() string {
	return fmt.Sprintf(trailerFormat, r.test, r.outcome, r.commit, r.seeds, int(r.took.Seconds()), r.ended.UTC().Format(time.RFC3339))
}

func parseTrailer(line string) (r result, err error) {
	var ended string
	if _, err := fmt.Sscanf(line, trailerFormat, &r.test, &r.outcome, &r.commit, &r.seeds, &r.took, &ended); err != nil {
		return r, err
	}
	r.took *= time.Second
	r.ended, err = time.Parse(time.RFC3339, ended)
	return r, err
}

// record has the results in the Git history, and those that wait for the next commit.
type record struct {
	spool   string   // a file in the Git directory of this worktree; the commit-msg hook reads it
	results []result // oldest first
}

func openRecord() (*record, error) {
	r := &record{}
	var err error
	if r.spool, err = git("rev-parse", "--git-path", "soak-results"); err != nil {
		return nil, err
	}
	committed, err := committedResults()
	if err != nil {
		return nil, err
	}
	waiting, err := r.waiting()
	r.results = append(committed, waiting...)
	slices.SortStableFunc(r.results, func(a, b result) int { return a.ended.Compare(b.ended) })
	return r, err
}

// committedResults returns each result once, although several merged branches can have it.
func committedResults() ([]result, error) {
	log, err := git("log", "--reverse", "--grep=^Tested:", "--format=%(trailers:key=Tested)")
	seen := map[result]bool{}
	return slices.DeleteFunc(parseTrailers(log), func(one result) bool {
		repeated := seen[one]
		seen[one] = true
		return repeated
	}), err
}

// parseTrailers ignores other lines. A killed run can leave part of one.
func parseTrailers(text string) (out []result) {
	for line := range strings.Lines(text) {
		if r, err := parseTrailer(line); err == nil {
			out = append(out, r)
		}
	}
	return out
}

// waiting returns the results of the spool that no commit of this branch has. The spool keeps the others too, so that
// they wait again if their commit is amended or dropped.
func (r *record) waiting() ([]result, error) {
	text, err := os.ReadFile(r.spool)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	committed, logErr := committedResults()
	return slices.DeleteFunc(parseTrailers(string(text)), func(one result) bool { return slices.Contains(committed, one) }), errors.Join(err, logErr)
}

func (r *record) add(one result) error {
	r.results = append(r.results, one)
	f, err := os.OpenFile(r.spool, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "\n%s\n", one.trailer())
	return errors.Join(err, f.Close())
}

// save adds an empty commit with the waiting results to the current branch. Staged changes stay staged.
func (r *record) save(out io.Writer) error {
	results, err := r.waiting()
	if err != nil {
		return err
	}
	var trailers []string
	for _, one := range results {
		trailers = append(trailers, one.trailer())
	}
	if len(trailers) > 0 {
		if _, err := git("commit", "--allow-empty", "--only", "--message=Record soak results", "--message="+strings.Join(trailers, "\n")); err != nil {
			return fmt.Errorf("the results stay in %s: %w", r.spool, err)
		}
	}
	_, err = fmt.Fprintf(out, "committed results: %d\n", len(results))
	return err
}
