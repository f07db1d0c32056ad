package gate

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/phases/health"
	"clusterctl/provision/event"
)

func TestProofCountsOnlyWhatWorkedBefore(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		attempts []results // the last one repeats
		untested int
		says     string
	}{
		"a regression":               {attempts: []results{{"a": nil, "b": nil}, {"a": nil, "b": broken}}, says: "b: broken"},
		"an earlier failure":         {attempts: []results{{"a": nil, "b": broken}}, untested: 1},
		"a failure by chance":        {attempts: []results{{"a": broken}, {"a": nil}, {"a": broken}}, says: "a: broken"},
		"a partial repair":           {attempts: []results{{"a": broken}, {"a": broken}, {"a": nil, "b": broken}}, untested: 1},
		"a short outage afterwards":  {attempts: []results{{"a": nil}, {"a": broken}, {"a": nil}}},
		"a peer that is gone by now": {attempts: []results{{"a": nil, "b": nil}, {"a": nil}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			b := baseline(t.Context(), "w-1", []function{{name: "f", test: func(context.Context) results {
				calls++
				return c.attempts[min(calls, len(c.attempts))-1]
			}}}, proofTimeout)
			err := health.Wait(t.Context(), b.Conditions(), "os", event.Discard)
			if len(b.Failures) != c.untested || (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: untested %v, error %v", name, b.Failures, err)
			}
		})
	}
}
