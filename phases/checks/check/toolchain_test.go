package check

import (
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

func TestToolchainOfAnEarlierBundleIsReported(t *testing.T) {
	found := outdatedToolchain("v1.37.4", "go1.26.8", remedy.Command{"clusterctl", "bundle", "build"})
	if len(found) != 1 || found[0].Blocks() || !strings.HasSuffix(found[0].Text(), `; rebuild the bundle, after which "up" restarts the components: clusterctl bundle build`) {
		t.Errorf("got %v", found)
	}
	for _, used := range []string{release.GoToolchain(), ""} {
		if found := outdatedToolchain("v1.37.4", used, nil); len(found) > 0 {
			t.Errorf("%q: got %v", used, found)
		}
	}
}
