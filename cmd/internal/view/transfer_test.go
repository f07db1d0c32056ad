package view

import (
	"strings"
	"testing"
	"time"

	"clusterctl/provision/event"
)

func TestTransferProgressIsShownWhileItIsCurrent(t *testing.T) {
	e := event.Event{Time: time.Now(), Kind: event.Transfer, Text: "1 of 2 MiB"}
	for age, want := range map[time.Duration]bool{time.Second: true, 3 * time.Second: false} {
		var log strings.Builder
		plain, live := &plainProgress{w: &log}, &liveProgress{}
		plain.event(e)
		live.event(e)
		plain.tick(e.Time.Add(age))
		for _, got := range []string{log.String(), strings.Join(live.region(e.Time.Add(age), 80, 10), "")} {
			if strings.Contains(got, e.Text) != want {
				t.Errorf("after %v: %q", age, got)
			}
		}
	}
}
