package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

func TestCommandsOfTheNetworkAndKubectlTests(t *testing.T) {
	for script, want := range map[string]string{
		`printf 'pod-1\r\n' | tr -d '\r\n'`:                               `^pod-1$`,
		`date '+%H:%M:%S'`:                                                `^\d\d:\d\d:\d\d\n$`,
		`A=1 printenv A; printenv B || echo missing`:                      `^1\nmissing\n$`,
		`mkdir a b; echo x >a/f; tar cf - a | tar -xmf - -C b; cat b/a/f`: `^x\n$`,
		`echo x >f; tar cf - $PWD/f | dd bs=1 count=1`:                    `^[^/]`,
	} {
		if out, code := run(t, script); !regexp.MustCompile(want).MatchString(out) || code != 0 {
			t.Errorf("%s: %q with exit code %d, want %s", script, out, code, want)
		}
	}
}

func TestNetstatListsAListener(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	if out, code := run(t, fmt.Sprintf("netstat -na | grep LISTEN | grep %s", l.Addr())); code != 0 {
		t.Errorf("%q with exit code %d", out, code)
	}
}

func TestShellRunsCommandsBeforeItsInputEnds(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	sh := filepath.Join(t.TempDir(), "sh")
	if err := os.Symlink(self, sh); err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), sh)
	input, err := c.StdinPipe() // stays open until the shell exits
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprint(input, "false\nif true; then\necho hi\nfi\nexit 3\n"); err != nil {
		t.Fatal(err)
	}
	if out, _ := c.Output(); string(out) != "hi\n" || c.ProcessState.ExitCode() != 3 {
		t.Errorf("%q with exit code %d", out, c.ProcessState.ExitCode())
	}
}
