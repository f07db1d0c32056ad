package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// progress is the state of one test. A round of a catalogue can span several runs and commits. It ends when the test passes.
type progress struct {
	last     result            // zero if the test has never run
	cases    map[string]result // the last result of each case in the open round and the one before
	round    map[string]result // those of the open round
	flaky    bool              // the test or a case has passed on a commit on which it had failed
	duration time.Duration     // of the last complete round
}

func (r *record) progress(test string) progress {
	p := progress{cases: map[string]result{}, round: map[string]result{}}
	failedOn, spent := map[string]string{}, time.Duration(0)
	for _, one := range r.results {
		isCase := strings.HasPrefix(one.test, test+"/")
		if !isCase && one.test != test {
			continue
		}
		if p.last.outcome == passed && len(p.round) == 0 { // A new round starts.
			p.flaky = false
		}
		p.flaky = p.flaky || one.outcome == passed && failedOn[one.test] != "" && sameSource(failedOn[one.test], one.commit)
		if one.outcome == passed {
			delete(failedOn, one.test)
		}
		if one.outcome == failed {
			failedOn[one.test] = one.commit
		}
		if isCase {
			p.cases[one.test], p.round[one.test] = one, one
			continue
		}
		p.last, spent = one, spent+one.took
		switch {
		case one.outcome == passed: // A failed case that was not repeated no longer exists.
			maps.DeleteFunc(p.round, func(_ string, c result) bool { return c.outcome == failed })
			p.cases, p.round, p.duration, spent = p.round, map[string]result{}, spent, 0
		case one.outcome == failed && len(p.with(failed)) == 0: // The test's own checks failed, and any case may be the cause.
			p.round, spent = map[string]result{}, 0
		}
	}
	return p
}

// with returns the cases of the open round that have an outcome.
func (p progress) with(o outcome) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.round)), func(name string) bool { return p.round[name].outcome != o })
}

// summary returns the result that stands for the whole test: a failure, or else the oldest pass of its cases.
func (p progress) summary() result {
	if names := p.with(failed); len(names) > 0 {
		return p.round[names[0]]
	}
	out := p.last
	for _, c := range p.cases {
		if out.outcome == passed && c.ended.Before(out.ended) {
			out.commit, out.ended = c.commit, c.ended
		}
	}
	return out
}

// compare orders the tests of a run: failed, unfinished, never run, and then the oldest.
func (p progress) compare(other progress) int {
	urgency := map[outcome]int{failed: 3, stopped: 2, "": 1}
	a, b := p.summary(), other.summary()
	return cmp.Or(urgency[b.outcome]-urgency[a.outcome], a.ended.Compare(b.ended))
}

// estimate returns how long the test runs without a chance to stop. Zero means unknown.
func (p progress) estimate() time.Duration {
	var longest time.Duration
	for _, c := range p.cases {
		longest = max(longest, c.took)
	}
	return cmp.Or(longest, p.duration)
}
