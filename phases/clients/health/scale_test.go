package health

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/provision/event"
	"clusterctl/provision/timescale"
)

func TestTimeoutScaleLetsASlowCheckFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := []Condition{{Name: "API server ready", Timeout: time.Minute, Check: func(ctx context.Context) error {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(100 * time.Second):
				return nil
			}
		}}}
		ctx := timescale.NewContext(t.Context())
		err := Wait(ctx, slow, "ready", event.Discard)
		if err == nil || !strings.Contains(err.Error(), "API server ready") || !strings.Contains(err.Error(), "; if the hosts are slow, raise spec.host.timeoutScale") {
			t.Errorf("unscaled: %v", err)
		}
		timescale.Raise(ctx, 4)
		timescale.Raise(ctx, 0) // a second spec without the field
		if err := Wait(ctx, slow, "ready", event.Discard); err != nil {
			t.Errorf("scaled: %v", err)
		}
	})
}

func TestTimeoutReportsTheLastResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen, calls := errors.New("2 of 3 pods are ready"), 0
		err := Wait(t.Context(), []Condition{{Name: "pods ready", Timeout: 3 * time.Minute, Check: func(ctx context.Context) error {
			if calls++; calls == 1 {
				return seen
			}
			<-ctx.Done()
			return ctx.Err()
		}}}, "addons", event.Discard)
		if !errors.Is(err, seen) {
			t.Errorf("error = %v", err)
		}
	})
}
