package timescale

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleTimeoutEndsOnlyAStalledTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, progress, stop := WithIdleTimeout(t.Context(), 2*time.Minute)
		defer stop()
		began := time.Now()
		for minute := range 180 {
			time.AfterFunc(time.Duration(minute+1)*time.Minute, func() { _, _ = progress.Write([]byte{0}) })
		}
		if <-ctx.Done(); time.Since(began) != 182*time.Minute {
			t.Errorf("it ended after %s: %v", time.Since(began), context.Cause(ctx))
		}
	})
}
