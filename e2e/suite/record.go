package main

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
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

type testID struct {
	Package string `json:"package"`
	Test    string `json:"test"`
}

func (id testID) String() string { return id.Package + " " + id.Test }

func (id testID) contains(subtest testID) bool {
	return id.Package == subtest.Package && strings.HasPrefix(subtest.Test, id.Test+"/")
}

// result is one line of a record.
type result struct {
	testID
	Outcome outcome   `json:"outcome"`
	Seconds float64   `json:"seconds"`
	Tree    string    `json:"tree"`
	Seeds   string    `json:"seeds"`
	Ended   time.Time `json:"ended"`
}

func (r result) duration() time.Duration { return time.Duration(r.Seconds * float64(time.Second)) }

// record is a directory of results. Each run appends to its own file, so copying the files merges the records of shards.
type record struct {
	tree, seeds string
	file        string
	results     []result // of all source trees, oldest first
}

func openRecord(dir, tree, seeds string) (*record, error) {
	r := &record{tree: tree, seeds: seeds, file: filepath.Join(dir, tree+"-"+rand.Text()[:8]+".jsonl")}
	names, err := fs.Glob(os.DirFS(dir), "*.jsonl")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		for line := range bytes.Lines(text) {
			var one result
			if json.Unmarshal(line, &one) == nil { // A killed run can leave part of a line.
				r.results = append(r.results, one)
			}
		}
	}
	slices.SortStableFunc(r.results, func(a, b result) int { return a.Ended.Compare(b.Ended) })
	return r, os.MkdirAll(dir, 0o755)
}

func (r *record) add(id testID, o outcome, seconds float64) error {
	one := result{testID: id, Outcome: o, Seconds: seconds, Tree: r.tree, Seeds: r.seeds, Ended: time.Now().UTC()}
	r.results = append(r.results, one)
	f, err := os.OpenFile(r.file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(one), f.Close())
}

// progress is the state of one test on the record's source tree and seeds.
type progress struct {
	outcome  outcome // of the last run; empty if there is none
	subtests map[string]outcome
	failures int
	spent    time.Duration
}

func (r *record) progress(id testID) progress {
	p := progress{subtests: map[string]outcome{}}
	for _, one := range r.results {
		switch {
		case one.Tree != r.tree || one.Seeds != r.seeds:
		case id.contains(one.testID):
			if p.subtests[one.Test] = one.Outcome; one.Outcome == failed {
				p.outcome = failed
			}
		case id == one.testID:
			p.outcome, p.spent = one.Outcome, p.spent+one.duration()
			if one.Outcome != failed {
				continue
			}
			if p.failures++; len(p.with(failed)) == 0 { // The test's own checks failed, and any subtest may be the cause.
				clear(p.subtests)
			}
		}
	}
	return p
}

// with returns the subtests that have an outcome.
func (p progress) with(o outcome) (names []string) {
	for name, have := range p.subtests {
		if have == o {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// estimate returns how long a test has run without a chance to stop, on any source tree. Zero means unknown.
func (r *record) estimate(id testID) time.Duration {
	var whole, longestPart time.Duration
	for _, one := range r.results {
		switch {
		case one.Outcome != passed:
		case id == one.testID:
			whole = one.duration()
		case id.contains(one.testID):
			longestPart = max(longestPart, one.duration())
		}
	}
	return cmp.Or(longestPart, whole)
}
