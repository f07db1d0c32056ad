package status

import (
	"context"
	"slices"
	"sync"

	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
)

// Untested is a test that did not run. It does not affect the verdict.
type Untested struct {
	Test   string `json:"test"`
	Reason string `json:"reason"`
}

// The names of the tests that can be skipped.
const (
	NetworkTest = "pod network"
	SandboxTest = "pod start"
	DNSTest     = "DNS in pods"
	AddonsTest  = "API access of add-ons"
)

// outcome is the result of tests that run beside others.
type outcome struct {
	problems, warnings []finding.Finding
	untested           []Untested
}

func failedWith(f finding.Finding) outcome { return outcome{problems: []finding.Finding{f}} }

func skipped(reason string, tests ...string) (out outcome) {
	for _, test := range tests {
		out.untested = append(out.untested, Untested{test, reason})
	}
	return out
}

// together runs tests at the same time, and joins their outcomes in the order of the arguments.
func together(tests ...func() outcome) (out outcome) {
	each := make([]outcome, len(tests))
	var running sync.WaitGroup
	for i, test := range tests {
		running.Go(func() { each[i] = test() })
	}
	running.Wait()
	for _, o := range each {
		out = outcome{slices.Concat(out.problems, o.problems), slices.Concat(out.warnings, o.warnings), slices.Concat(out.untested, o.untested)}
	}
	return out
}

// SkippedPodTests returns the tests that need working nodes.
func SkippedPodTests() []Untested {
	return skipped("another problem must be repaired first", SandboxTest, DNSTest).untested
}

// startPodTests starts the tests that use pods, and returns a function that waits for them. Their results count only
// if no other problem is found, because that problem would be the cause.
func (s *Status) startPodTests(ctx context.Context, e *engine.Env, parallel int) (wait func(note func(finding.Finding))) {
	var ready []string
	for _, h := range s.Hosts {
		if h.Node == NodeReady {
			ready = append(ready, h.Name)
		}
	}
	var result outcome
	var running sync.WaitGroup
	switch {
	case len(s.Problems) > 0:
	case s.Adoption != nil:
		result = skipped("an adoption is open", SandboxTest, DNSTest)
	default:
		running.Go(func() {
			result = together(
				func() outcome { return testSandboxes(ctx, e, ready, parallel) },
				func() outcome { return testFromPods(ctx, e, ready) },
			)
		})
	}
	return func(note func(finding.Finding)) {
		if running.Wait(); len(s.Problems) > 0 {
			result = outcome{untested: SkippedPodTests()}
		}
		for _, f := range result.problems {
			note(f)
		}
		s.Warnings, s.Untested = append(s.Warnings, result.warnings...), append(s.Untested, result.untested...)
	}
}
