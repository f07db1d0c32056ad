package gate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
)

func TestProofExcusesOnlyWhatFailedBefore(t *testing.T) {
	broken, unknown := errors.New("broken"), inconclusiveError{errors.New("no namespace")}
	for name, c := range map[string]struct {
		attempts []results // the last one repeats
		excused  string
		says     string
	}{
		"a regression":                {attempts: []results{{"a": nil, "b": nil}, {"a": nil, "b": broken}}, says: "b: broken"},
		"an earlier failure":          {attempts: []results{{"a": nil, "b": broken}}, excused: "b"},
		"a failure by chance":         {attempts: []results{{"a": broken}, {"a": nil}, {"a": broken}}, says: "a: broken"},
		"a short outage afterwards":   {attempts: []results{{"a": nil}, {"a": broken}, {"a": nil}}},
		"a peer that is gone by now":  {attempts: []results{{"a": nil, "b": nil}, {"a": nil}}},
		"a test that never runs":      {attempts: []results{{"a": unknown}}, says: "a test cannot run: no namespace"},
		"a test that no longer runs":  {attempts: []results{{"a": nil, "b": nil}, {"a": nil, "c": unknown}}, says: "a test cannot run"},
		"a test that runs only later": {attempts: []results{{"a": unknown}, {"a": broken}}, says: "a: broken"},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			f := function{name: "f", test: func(context.Context, []string) results {
				calls++
				return maps.Clone(c.attempts[min(calls, len(c.attempts))-1])
			}}
			excused := slices.Sorted(maps.Keys(baseline(t.Context(), []function{f})))
			err := health.Wait(t.Context(), []health.Condition{f.condition("w-1", excused, proofTimeout)}, "os", event.Discard)
			if strings.Join(excused, " ") != c.excused || (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: excused %v, error %v", name, excused, err)
			}
		})
	}
}

func TestProofTellsALostNamespaceFromABrokenNetwork(t *testing.T) {
	fails := func(err error) question { return func(context.Context) error { return err } }
	lost, refused := fails(fmt.Errorf("service: %w", dataplane.ErrRelay)), fails(errors.New("connection refused"))
	got := ask(t.Context(), []string{"excused"}, map[string][]question{
		"lost": {lost}, "refused": {refused}, "one peer": {refused, fails(nil)}, "excused": {refused}, "no peers": nil,
	})
	if len(got) != 3 || got["one peer"] != nil || !errors.As(got["lost"], new(inconclusiveError)) || got["refused"] == nil || errors.As(got["refused"], new(inconclusiveError)) {
		t.Errorf("got %#v", got)
	}
}

func TestBaselineWaitsForASlowCNI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connected := time.Now().Add(10 * time.Second)
		failed := function{settle: cniDelay, test: func(context.Context, []string) results {
			out := results{"policy": errors.New("refused")}
			if time.Now().Before(connected) {
				out["slow"] = errors.New("refused")
			}
			return out
		}}.failing(t.Context())
		if len(failed) != 1 || failed["policy"] == nil {
			t.Errorf("excused: %v", failed)
		}
	})
}
