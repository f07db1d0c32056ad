package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// report describes each test that has not simply passed.
func (r *record) report(tests []testID) string {
	var text []byte
	var spent time.Duration
	count := map[outcome]int{}
	for _, id := range tests {
		p := r.progress(id)
		count[p.outcome]++
		spent += p.spent
		if p.outcome == passed && p.failures == 0 && len(p.with(skipped)) == 0 {
			continue
		}
		text = fmt.Appendf(text, "%-8s%v", cmp.Or(p.outcome, "missing"), id)
		if p.outcome == passed && p.failures > 0 {
			text = fmt.Appendf(text, "; earlier failures: %d", p.failures)
		} else if n := len(p.with(passed)); n > 0 {
			text = fmt.Appendf(text, "; passed subtests: %d", n)
		}
		for _, o := range []outcome{failed, skipped} {
			if names := p.with(o); len(names) > 0 {
				text = fmt.Appendf(text, "; %s: %s", o, strings.Join(names, ", "))
			}
		}
		text = append(text, '\n')
	}
	return fmt.Sprintf("%ssource tree %s, seeds %s: %d passed, %d failed, %d skipped, %d missing; %v spent\n",
		text, r.tree, r.seeds, count[passed], count[failed], count[skipped], count[""]+count[stopped], spent.Round(time.Second))
}

// verdict returns an error if one of the tests has failed or is missing.
func (r *record) verdict(tests []testID) error {
	open := 0
	for _, id := range tests {
		if o := r.progress(id).outcome; o != passed && o != skipped {
			open++
		}
	}
	if open > 0 {
		return fmt.Errorf("%d of %d selected tests failed or are missing", open, len(tests))
	}
	return nil
}
