package sshhost_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// loginHost is a host whose login shell does something before each command.
func loginHost(t *testing.T, shell, login string, o sshhost.Options) *sshhost.Host {
	t.Helper()
	inv := hosttest.NewServer(t, hosttest.ServerOptions{Shell: shell, Login: login}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	return open(t, inv, o)
}

// wantOwnOutput runs a command that echoes binary input, and a Put.
func wantOwnOutput(t *testing.T, h host.Host) {
	t.Helper()
	in := "\x00\xff\r\n'\\!" + strings.Repeat("x", 100_000)
	r, err := h.Run(t.Context(), host.Cmd{Stdin: strings.NewReader(in), Args: []string{"sh", "-c", "cat; printf '%s' \"$1\" >&2", "sh", "it's \\ 100 %!\n"}})
	if err != nil || string(r.Stdout) != in || string(r.Stderr) != "it's \\ 100 %!\n" {
		t.Errorf("%d bytes of output begin with %q, stderr %q, error %v", len(r.Stdout), r.Stdout[:min(20, len(r.Stdout))], r.Stderr, err)
	}
	if err := h.Put(t.Context(), ownFile(t, t.TempDir()+"/f", 0o600, "content")); err != nil {
		t.Error(err)
	}
}

func TestWhatTheLoginPrintsIsNoOutputOfTheCommand(t *testing.T) {
	for name, login := range map[string]string{
		"nothing":         "",
		"greeting":        hosttest.Greeting,
		"1 MB":            "head -c 1048576 /dev/zero; head -c 1048576 /dev/zero >&2",
		"slow":            "sleep 1; echo awake",
		"trace":           "set -x; export SHELLOPTS",
		"verbose":         "set -v",
		"half a mark":     "printf clusterctl-start:; printf clusterctl-start:12 >&2",
		"an earlier mark": "echo clusterctl-login >&2",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantOwnOutput(t, loginHost(t, "bash", login, sshhost.Options{}))
		})
	}
}

func TestLoginShellsOfOtherFamiliesRunTheCommand(t *testing.T) {
	for _, shell := range []string{"dash", "csh", "fish", "zsh"} {
		if _, err := exec.LookPath(shell); err == nil { // sh is there in any case, and tried above
			wantOwnOutput(t, loginHost(t, shell, "echo hello", sshhost.Options{}))
		}
	}
}

// TestInputIsNeverExecuted: a login shell that becomes another one leaves a shell that reads commands.
func TestInputIsNeverExecuted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "executed")
	for _, shell := range []string{"sh", "bash", "csh", "fish", "zsh"} {
		if _, err := exec.LookPath(shell); err != nil {
			continue // an optional one
		}
		h := loginHost(t, "bash", "exec "+shell, sshhost.Options{})
		_, err := h.Run(t.Context(), host.Cmd{Args: []string{"cat"}, Stdin: strings.NewReader("echo x >" + path + "\n")})
		wantUnreachable(t, err, "the login shell of root did not run the command", "exit code 1")
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s executed what is for the command", shell)
		}
	}
}

func TestLoginShellThatGetsNoFurtherIsTold(t *testing.T) {
	for name, c := range map[string]struct{ login, says string }{
		"exits":             {"echo no entry; exit 0", "(exit code 0): no entry"},
		"fails":             {"echo no entry >&2; exit 3", "(exit code 3): no entry"},
		"becomes another":   {"exec true", "(exit code 0): no output"},
		"reads a line":      {"read answer", "a shell startup file consumed the standard input"},
		"reads all":         {"cat >/dev/null", "a shell startup file consumed the standard input"},
		"waits":             {"echo are you sure; sleep 86400", "(timed out after 1s): are you sure"},
		"redirects output":  {"exec >/dev/null", "exit code 0"},
		"redirects errors":  {"exec 2>/dev/null", "exit code 0"},
		"asks until it can": {`while [ "$a" != yes ]; do read a || sleep 86400; done`, "timed out after 1s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := loginHost(t, "bash", c.login, sshhost.Options{StartTimeout: time.Second})
			_, err := h.Run(t.Context(), host.Cmd{Args: []string{"cat"}, Stdin: strings.NewReader("1\n2\n")})
			wantUnreachable(t, err, "h1", "the login shell of root did not run the command", c.says,
				"; check /etc/ssh/sshrc, root's ~/.ssh/rc and the shell startup files", "~/.bashrc", "/etc/ssh/sshrc")
		})
	}
}
