package reboot

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// fakeSystemd runs a unit at once. Its clients lose their connection if $disconnect is set, and the unit never
// finishes if $stopped is set.
const fakeSystemd = `systemd_run() {
  while [ "${1#--}" != "$1" ]; do shift; done
  [ -n "${stopped-}" ] || "$@" >>"$root/journal" 2>&1 </dev/null
  [ -z "${disconnect-}" ] || { echo "Connection reset by peer" >&2; return 1; }
}
systemctl() { echo LoadState=not-found; }
journalctl() { [ "$1" = --sync ] || cat "$root/journal"; }
`

// rolloutOn returns a rollout whose host runs host.sh in a temporary directory. The first lost calls end with a lost connection.
func rolloutOn(t *testing.T, settings, command string, lost int) (*Rollout, string) {
	root := t.TempDir()
	fake := hosttest.NewFake("w-1")
	fake.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		text := strings.NewReplacer("/run/", root+"/", "systemd-run --", "systemd_run --").Replace(c.Args[2])
		cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", "root=" + root + "\n" + settings + "\n" + fakeSystemd + text}, c.Args[3:]...)...)
		cmd.Stdin, cmd.Dir = c.Stdin, root
		out, err := cmd.Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			err = &host.ExitError{Host: "w-1", Args: c.Args, Code: exit.ExitCode(), Stderr: string(exit.Stderr)}
		}
		if c.Args[3] != "clusterctl-boot" && lost > 0 {
			lost--
			return host.Result{}, &host.UnreachableError{Host: "w-1", Err: io.EOF}
		}
		return host.Result{Stdout: out}, err
	}, "sh")
	e := &engine.Env{Clients: &access.Clients{}}
	e.Hosts = host.NewPool(inventory.Inventory{Hosts: []inventory.Host{{Name: "w-1"}}}, func(inventory.Host) host.Host { return fake })
	return &Rollout{Request: Request{Command: command, Timeout: time.Minute}, Env: e}, root
}

func TestRunReportsTheResultOfTheCommandAndNotOfItsWaiter(t *testing.T) {
	const resume = "; fix the cause and run the same reboot command again to resume"
	for name, tt := range map[string]struct {
		settings, command string
		lost              int
		want              string
	}{
		"success":                    {},
		"systemd re-executes itself": {settings: "disconnect=1"},
		"SSH disconnects twice":      {lost: 2},
		"failure":                    {command: "echo 'E: no space'; exit 100", want: "the --run command failed with exit code 100: E: no space" + resume},
		"silent failure":             {settings: "disconnect=1", command: "false", lost: 1, want: "the --run command failed with exit code 1: it printed nothing" + resume},
	} {
		r, root := rolloutOn(t, tt.settings, "echo ran >>runs; "+tt.command, tt.lost)
		got := ""
		if err := r.runCommand(t.Context(), "w-1", event.Discard); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		if runs, err := os.ReadFile(root + "/runs"); err != nil || string(runs) != "ran\n" {
			t.Errorf("%s: the command did not run exactly once: %q, %v", name, runs, err)
		}
		if left, err := filepath.Glob(root + "/*/command"); err != nil || len(left) > 0 {
			t.Errorf("%s: the command, which may contain secrets, is left in %q, %v", name, left, err)
		}
	}
}

func TestRunWithoutAnExitCodeHasAnUnknownResult(t *testing.T) {
	r, _ := rolloutOn(t, "stopped=1", "true", 0)
	err := r.runCommand(t.Context(), "w-1", event.Discard)
	for _, want := range []string{"cannot get the result of the --run command: ", "was stopped before the command finished",
		"; do not reboot the host by hand, because the command might still be running; to wait for it and resume, run the same reboot command again"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
