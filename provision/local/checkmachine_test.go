package local

import (
	"os/exec"
	"strings"
	"testing"
)

func TestMachineCheckReportsAllProblemsAtOnce(t *testing.T) {
	const machine = `uname() { case $1 in -s) echo Linux ;; -m) echo riscv64 ;; -r) echo 5.4.0-150-generic ;; esac; }
id() { echo 1000; }
stat() { echo overlayfs; }
df() { printf 'heading\n/dev/sda 9999999 9999000 999 99%% /\n'; }
. ./check-machine.sh`
	out, err := exec.CommandContext(t.Context(), "sh", "-c", machine).CombinedOutput()
	for _, want := range []string{"require root", "riscv64 is not supported", "5.4.0-150-generic is too old", "upper layer", "less than 2 GiB"} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("error %v, want a failure with %q:\n%s", err, want, out)
		}
	}
}
