package etcd

import (
	"testing"

	"clusterctl/components/release"
)

func TestCorruptionChecksAreOnUnlessPending(t *testing.T) {
	for _, c := range []struct {
		pending    release.Defaults
		have, want string
	}{
		{release.CorruptionChecks, "", ""},
		{release.CorruptionChecks, "A=true", "A=true"},
		{0, "", "InitialCorruptCheck=true,CompactHashCheck=true"},
		{0, "A=true,CompactHashCheck=false", "A=true,CompactHashCheck=false,InitialCorruptCheck=true"},
	} {
		if got := FeatureGates(map[string]string{"feature-gates": c.have}, release.Format{Pending: c.pending}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
