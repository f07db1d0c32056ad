package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"
)

// report prints the last result of each test and case with its age. It returns an error if a test has failed or is missing.
func (r *record) report(tests []poolTest, out io.Writer) error {
	var text []byte
	ages, count, total, measured := map[string]string{}, map[outcome]int{}, time.Duration(0), 0
	row := func(name string, one result, note string) {
		if one.outcome == "" {
			text = fmt.Appendf(text, "missing %s\n", name)
			return
		}
		if ages[one.commit] == "" {
			ages[one.commit] = age(one.commit)
		}
		text = fmt.Appendf(text, "%-8s%s: %s (%s, %s)%s\n", one.outcome, name, ages[one.commit], one.commit, one.ended.Format(time.DateOnly), note)
	}
	for _, t := range tests {
		p, note := r.progress(t.name), ""
		if p.duration > 0 {
			note = "; takes " + p.duration.Round(time.Second).String()
		}
		if p.flaky {
			note += "; passed only on a retry"
		}
		row(t.name, p.summary(), note)
		for _, name := range slices.Sorted(maps.Keys(p.cases)) {
			row(name, p.cases[name], "")
		}
		if count[p.summary().outcome]++; p.duration > 0 {
			total, measured = total+p.duration, measured+1
		}
	}
	missing := count[""] + count[stopped]
	_, err := fmt.Fprintf(out, "%slast results: %d passed, %d failed, %d skipped, %d missing; the %d measured tests take %v\n",
		text, count[passed], count[failed], count[skipped], missing, measured, total.Round(time.Minute))
	if open := count[failed] + missing; open > 0 {
		return fmt.Errorf("%d of %d tests have failed or are missing", open, len(tests))
	}
	return err
}
