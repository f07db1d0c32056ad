package etcd

import (
	"testing"

	"clusterctl/components/release"
)

func TestCorruptionChecksAreOnInNewClustersOnly(t *testing.T) {
	for _, c := range []struct {
		format     int
		have, want string
	}{
		{release.Format6, "", ""},
		{release.Format6, "A=true", "A=true"},
		{release.Format7, "", "InitialCorruptCheck=true,CompactHashCheck=true"},
		{release.Format7, "A=true,CompactHashCheck=false", "A=true,CompactHashCheck=false,InitialCorruptCheck=true"},
	} {
		if got := FeatureGates(map[string]string{"feature-gates": c.have}, release.Format{Created: c.format}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
