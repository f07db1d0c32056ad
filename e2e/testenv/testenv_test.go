package testenv

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestMissingToolSkipsOnlyWithoutMake(t *testing.T) {
	const child = "CLUSTERCTL_TEST_CHILD"
	if os.Getenv(child) != "" {
		Commands(t, "sh", "no-such-tool")
		return
	}
	for value, want := range map[string]string{"": "--- SKIP", "required": "--- FAIL"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), child+"=1", Variable+"="+value)
		out, _ := cmd.CombinedOutput()
		if !strings.Contains(string(out), want) || !strings.Contains(string(out), "requires no-such-tool") {
			t.Errorf("%s=%s: want %q and the name of the tool:\n%s", Variable, value, want, out)
		}
	}
}
