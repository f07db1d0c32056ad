package session

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// Report collects what the runs of one command do. It is safe for concurrent use, and a nil Report collects nothing.
type Report struct {
	Pause atomic.Bool // another operator has asked the command to stop

	mu          sync.Mutex
	summary     Summary
	pausedBy    string            // and why
	left        map[string]int    // the planned steps that are not done, by host
	phase, wait string            // the latest
	stages      map[string]string // of the hosts in progress
}

// Summary is what a command has done so far.
type Summary struct {
	Runs      []string       // their IDs in the history
	Steps     map[string]int // the number of completed steps, by phase
	Changed   []string       // hosts
	Remaining []string       // hosts
	Findings  []finding.Finding
}

func (r *Report) update(do func()) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		do()
	}
}

// Expect replaces the work that remains with a number of steps for each host.
func (r *Report) Expect(steps map[string]int) { r.update(func() { r.left = steps }) }

// Found adds the findings that the report lacks.
func (r *Report) Found(findings ...finding.Finding) {
	r.update(func() {
		for _, f := range findings {
			if !slices.ContainsFunc(r.summary.Findings, func(known finding.Finding) bool { return known.String() == f.String() }) {
				r.summary.Findings = append(r.summary.Findings, f)
			}
		}
	})
}

func (r *Report) begin(run string) { r.update(func() { r.summary.Runs = append(r.summary.Runs, run) }) }

func (r *Report) stepDone(phase, host string) {
	r.update(func() {
		if r.summary.Steps == nil {
			r.summary.Steps = map[string]int{}
		}
		r.summary.Steps[phase]++
		if i, known := slices.BinarySearch(r.summary.Changed, host); !known && host != "" {
			r.summary.Changed = slices.Insert(r.summary.Changed, i, host)
		}
		if r.left[host] > 0 {
			r.left[host]--
		}
	})
}

func (r *Report) observe(e event.Event) {
	r.update(func() {
		switch e.Kind {
		case event.PhaseStart:
			r.phase, r.wait, r.stages = e.Phase, "", nil
		case event.Rollout:
			r.wait, r.stages = "", e.Progress.Current
		case event.StepStart:
			r.wait = ""
		case event.Wait:
			if r.phase, r.wait = cmp.Or(e.Phase, r.phase), e.Text; e.Err != nil {
				r.wait += ": " + remedy.Headline(e.Err)
			}
		}
	})
}

// Summary returns a copy of what the report has collected.
func (r *Report) Summary() (out Summary) {
	r.update(func() {
		s := r.summary
		out = Summary{Runs: slices.Clone(s.Runs), Steps: maps.Clone(s.Steps), Changed: slices.Clone(s.Changed), Findings: slices.Clone(s.Findings)}
		out.Remaining = slices.DeleteFunc(slices.Sorted(maps.Keys(r.left)), func(host string) bool { return r.left[host] == 0 })
	})
	return out
}

// Progress is how far a run is, as other machines can read it from the cluster lock.
type Progress struct {
	Phase     string   `json:"phase,omitempty"`
	HostsDone int      `json:"hostsDone"`
	HostsLeft int      `json:"hostsLeft"`
	Current   []string `json:"current,omitempty"` // the hosts in progress, each with its stage
	Waiting   string   `json:"waiting,omitempty"`
	Pausing   bool     `json:"pausing,omitempty"`
}

func (r *Report) progress() (out Progress) {
	left := len(r.Summary().Remaining)
	r.update(func() {
		out = Progress{Phase: r.phase, HostsDone: len(r.left) - left, HostsLeft: left, Waiting: r.wait, Pausing: r.Pause.Load()}
		for _, host := range slices.Sorted(maps.Keys(r.stages)) {
			out.Current = append(out.Current, host+" ("+r.stages[host]+")")
		}
	})
	return out
}
