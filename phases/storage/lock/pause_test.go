package lock

import (
	"path/filepath"
	"sync/atomic"
	"testing"
)

func TestHolderPublishesItsProgressAndLearnsOfAPause(t *testing.T) {
	p := newPlane(t)
	var paused atomic.Bool
	o := p.options()
	const progress = `{"waiting":"a \"quoted\" $reason\n"}`
	const note = `sam@desk (100% of "$requests" fail\n)`
	o.Progress, o.Pause = func() []byte { return []byte(progress) }, func(got string) { paused.Store(got == note) }
	ctx, held := take(t, jo, o, p.from(t, "cp-1"))
	other := p.from(t, "cp-1")
	var owner Owner
	eventually(t, "another machine reads the progress", func() bool {
		owner, _, _ = OwnerOn(t.Context(), other, o)
		return string(owner.Progress) == progress+"\n"
	})
	if paused.Load() || owner.Holder != jo {
		t.Errorf("paused %t before a request; the holder is %v", paused.Load(), owner.Holder)
	}
	if err := RequestPause(t.Context(), other, owner, note, o); err != nil {
		t.Fatal(err)
	}
	if eventually(t, "the holder learns of the pause", paused.Load); ctx.Err() != nil {
		t.Error("the pause has ended the lock")
	}
	held.Release()
	p.free(t)
	if left, _ := filepath.Glob(p.file + "*"); len(left) > 0 {
		t.Errorf("the lock leaves %q", left)
	}
}
