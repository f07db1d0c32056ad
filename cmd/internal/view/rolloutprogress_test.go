package view

import (
	"strings"
	"testing"
	"time"

	"clusterctl/provision/event"
)

func TestRolloutProgressNamesHostsAndTheTimeLeft(t *testing.T) {
	var out strings.Builder
	e := event.Event{Time: time.Now(), Kind: event.Rollout, Phase: "nodes", Progress: &event.Progress{Done: 2, Total: 5, SecondsLeft: 30, Current: map[string]string{"w-1": "testing"}}}
	plain := &plainProgress{w: &out}
	plain.event(e)
	plain.tick(e.Time.Add(time.Minute))
	jsonProgress{&out}.event(e)
	for _, want := range []string{"2 of 5 hosts done, about 30s left; w-1: testing", `"rollout":{"hostsDone":2,"hostsTotal":5,"current":{"w-1":"testing"},"secondsLeft":30}`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in %s", want, &out)
		}
	}
}
