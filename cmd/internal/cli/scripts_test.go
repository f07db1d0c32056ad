package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/testenv"
)

// TestExampleScriptsResume runs the scripts against simulated hosts over SSH, through a deadline and a failure.
func TestExampleScriptsResume(t *testing.T) {
	testenv.Commands(t, "jq")
	c, bin := newEmptyHosts(t, "v1.36.8"), t.TempDir()
	if code, _, errOut := runCLI(t, "up", c.path, "--yes"); code != 0 {
		t.Fatal(errOut)
	}
	self, err := os.Executable()
	noError(t, err, os.Symlink(self, filepath.Join(bin, "clusterctl")))
	script := func(code int, says, name string, args ...string) {
		t.Helper()
		var out, errOut strings.Builder
		cmd := exec.CommandContext(t.Context(), repositoryRoot+"/examples/scripts/"+name, append([]string{c.path}, args...)...)
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), playCalls+"="+bin+"/calls", playCode+"=real")
		cmd.Stdout, cmd.Stderr = &out, &errOut
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != code || !strings.Contains(out.String(), says) {
			t.Fatalf("%s %q: %v, want exit code %d and %s:\n%s%s", name, args, err, code, says, out.String(), errOut.String()[max(errOut.Len()-1500, 0):])
		}
	}
	const past, work = "1999-01-01T00:00:00Z", "/upgrade"
	script(exitDone, `"outcome":"unchanged","reissued":0`, "certificates.sh", "1d")
	script(exitDeadline, `"error":"deadline"`, "certificates.sh", "9999d", past)
	c.hosts.Break(func() {})
	script(exitFailed, `"outcome":"failed"`, "certificates.sh", "9999d")
	c.hosts.Break(nil)
	script(exitDone, `"outcome":"changed"`, "certificates.sh", "1d")

	c.edit("v1.36.8", "v1.37.4")
	script(exitDeadline, `"remainingHosts":["cp-1","worker-1","worker-2"]`, "upgrade.sh", bin+work, past)
	c.hosts.Break(func() {})
	script(exitFailed, `"outcome":"failed"`, "upgrade.sh", bin+work)
	c.hosts.Break(nil)
	script(exitDone, `{"problems":[]}`, "upgrade.sh", bin+work)
}

func TestDiagnosesAcceptSeveralSpecs(t *testing.T) {
	c := newEmptyHosts(t, "v1.37.4")
	if code, _, errOut := runCLI(t, "up", c.path, "--yes"); code != 0 {
		t.Fatal(errOut)
	}
	dir := filepath.Dir(c.path)
	noError(t, os.WriteFile(dir+"/new.yaml", []byte("apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: new}\nspec: {}\n"), 0o600))
	for command, column := range map[string]string{"doctor": "WARNINGS", "certs check": "WARNINGS", "etcd status": "WARNINGS", "upgrade plan": "WARNINGS", "etcd backup": "OUTCOME", "status": "CERTS UNTIL"} {
		if code, out, errOut := runCLI(t, append(strings.Fields(command), dir)...); code != exitUsage || !strings.Contains(out, column) || !strings.Contains(out, "\ndev ") || !strings.Contains(out, "! new: ") {
			t.Errorf("%s: exit code %d:\n%s%s", command, code, out, errOut)
		}
	}
	if _, out, _ := runCLI(t, "up", dir, "--yes", "-o", "json"); strings.Count(out, `"outcome": "unchanged"`) != 1 || !strings.Contains(out, `"clusters": [`) {
		t.Errorf("up of several clusters:\n%s", out)
	}
}
