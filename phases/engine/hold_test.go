package engine

import (
	"context"
	"errors"
	"testing"

	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
)

// A host that is away answers no question within half a minute, and nobody needs its answer.
func TestAHostThatWasLeftOutIsNotAskedAnyMore(t *testing.T) {
	e := &Env{left: map[string]error{"worker-2": errors.New("no route to host")}}
	asked := map[string]bool{}
	condition := func(name string) health.Condition {
		return health.Condition{Name: "node Ready", Host: name, Check: func(context.Context) error { asked[name] = true; return nil }}
	}
	err := e.hold(t.Context(), []health.Condition{condition("worker-1"), condition("worker-2")}, "verify", event.Discard)
	if err != nil || !asked["worker-1"] || asked["worker-2"] {
		t.Errorf("asked %v, error %v", asked, err)
	}
}
