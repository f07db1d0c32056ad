package bundle

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestCompilersGetALargeHeapUnlessTheUserSetsOne(t *testing.T) {
	if largeHeap() == nil {
		t.Skip("bundles are built on Linux")
	}
	for set, want := range map[string]string{"": "1000", "50": "50"} {
		if t.Setenv("GOGC", set); set == "" {
			_ = os.Unsetenv("GOGC")
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "echo $GOGC $GOMEMLIMIT")
		cmd.Env = toolchain{}.environment("/", false)
		if out, err := cmd.Output(); err != nil || !strings.HasPrefix(string(out), want+" ") {
			t.Errorf("GOGC=%s: the compiler gets %q, error %v", set, out, err)
		}
	}
}
