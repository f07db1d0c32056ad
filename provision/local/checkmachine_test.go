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
	for _, want := range []string{"require root", "riscv64 is not supported", "5.4.0-150-generic is too old", "upper layer", "0.0 GiB free, but 2.0 GiB are required"} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("error %v, want a failure with %q:\n%s", err, want, out)
		}
	}
}

func TestMachineCheckKnowsTheNeedsOfTheBuild(t *testing.T) {
	// The functions replace the programs that the script runs.
	const roomy = `df() { printf 'heading\n/dev/sda 0 0 %d 0%% /\n' $((${FREE:-99} << 20)); }
du() { echo $((${USED:-0} << 20)); }
awk() { case $1:$2 in *Swap* | *:/sys/*) ;; *:/proc/meminfo) echo "${MEMORY:-8000}" ;; *) command awk "$@" ;; esac; }
uname() { echo Linux; }
id() { echo 0; }
sed() { echo 00000000a80425fb; }
`
	for _, c := range []struct{ machine, work, want string }{
		{"", "bundle", ""},
		{"FREE=5", "bundle", "has 5.0 GiB free, but"},
		{"FREE=5", "cli", ""},
		{"FREE=0 USED=9", "bundle", ""},
		{"MEMORY=1900", "cli", ""},
		{"MEMORY=1900", "bundle", "there are 1900 MiB"},
		{"", "cluster", "require CAP_SYS_ADMIN"}, // Docker's default capabilities
	} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", roomy+c.machine+"\n. ./check-machine.sh", "check", c.work).CombinedOutput()
		if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
			t.Errorf("%s %s: error %v, want %q:\n%s", c.machine, c.work, err, c.want, out)
		}
	}
}
