package release

import (
	"slices"
	"testing"
)

func TestSupportWindowOnlyGrows(t *testing.T) {
	for _, minor := range []string{"1.34", "1.35", "1.36", "1.37", "1.38"} {
		if !slices.Contains(Minors(), minor) {
			t.Errorf("a release has installed Kubernetes %s, which is not among %v", minor, Minors())
		}
	}
}

func TestDefaultVersionIsNoPrerelease(t *testing.T) {
	if IsPrerelease(Supported()[0]) || !IsPrerelease("v1.38.0-rc.0") {
		t.Errorf("the default is %s", Supported()[0])
	}
}

func TestBeforeComparesMinorVersions(t *testing.T) {
	for version, want := range map[string]bool{"v1.34.4": true, "v1.35.12": true, "v1.36.0-rc.1": false, "v1.38.0": false} {
		if got := Before(version, 36); got != want {
			t.Errorf("Before(%s, 36) = %t", version, got)
		}
	}
}
