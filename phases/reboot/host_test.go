package reboot

import (
	"testing"

	"clusterctl/provision/host"
)

func TestFailedCommandSaysHowToResume(t *testing.T) {
	for stderr, output := range map[string]string{"": "it printed nothing", "E: no space\n": "E: no space"} {
		want := "the --run command failed: " + output + "; fix the cause and run the same reboot command again to resume"
		if got := commandError(&host.ExitError{Stderr: stderr}).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
