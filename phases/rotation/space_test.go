package rotation

import (
	"context"
	"strings"
	"testing"
)

func TestRewritingSecretsStaysWithinTheQuota(t *testing.T) {
	const mebibyte = 1 << 20
	for _, tt := range []struct {
		free        int64
		compactions int
		refusal     string
	}{
		{free: 8000 * mebibyte},
		{free: 86 * mebibyte, compactions: 16},
		{free: mebibyte, compactions: 1, refusal: "raise spec.etcd.quota or delete unused objects, then run the same command again"},
	} {
		var history int64
		var compactions int
		space := &etcdSpace{
			free:    func(context.Context) int64 { return tt.free - history },
			compact: func(context.Context) error { history, compactions = 0, compactions+1; return nil },
		}
		var err error
		for i := 0; i < 164 && err == nil; i++ {
			if err = space.reserve(t.Context(), mebibyte); err == nil {
				history += mebibyte
			}
			if history > tt.free/8 {
				t.Fatalf("%d bytes free: %d bytes of history", tt.free, history)
			}
		}
		if compactions != tt.compactions || (err != nil) != (tt.refusal != "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("%d bytes free: %d compactions, error %v", tt.free, compactions, err)
		}
	}
}
