package lock

import (
	"errors"
	"testing"

	"clusterctl/phases/state"
)

func TestLockIsTakenAgainAfterAReboot(t *testing.T) {
	p := newPlane(t)
	h := p.from(t, "cp")
	ctx, held := take(t, jo, p.options(), h)
	reboot := func() error {
		defer p.free(t)
		return h.Close()
	}
	for range 2 {
		if err := errors.Join(held.Across(ctx, "cp", reboot), ctx.Err()); err != nil {
			t.Fatal(err)
		}
		refused(t, jo, p.options(), p.from(t, "cp"))
	}
	err := held.Across(ctx, "cp", func() error {
		defer take(t, kim, p.options(), p.from(t, "cp"))
		return reboot()
	})
	if _, locked := errors.AsType[*state.LockedError](err); !locked {
		t.Errorf("another run took the lock during the reboot, but the error is %v", err)
	}
}
