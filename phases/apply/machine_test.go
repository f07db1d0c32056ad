package apply

import (
	"bufio"
	"bytes"
	"context"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"clusterctl/provision/host"
	"clusterctl/provision/host/hosttest"
)

// machineScript makes the first process of a machine: what it changes is empty there at first. Its systemd
// knows no units.
const machineScript = `set -e
mount --make-rprivate /
mount -t proc proc /proc
# The mounts of local clusters would stay listed in this private namespace, although the new /var/lib hides them.
findmnt -rno TARGET | grep ^/var/lib/clusterctl/ | sort -r | xargs -r umount -l 2>/dev/null || :
for d in /etc /opt /run /sys/fs/cgroup /usr/local /usr/libexec /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs $d; done
mkdir -p /usr/local/sbin /usr/local/bin /etc/systemd/system
printf '#!/bin/sh\nexit 0\n' >/usr/local/sbin/systemctl
chmod 755 /usr/local/sbin/systemctl
echo ready
exec sleep infinity`

// machine is a host whose commands are real: they run here with processes, devices and directories of their own.
type machine struct {
	*hosttest.Fake
	pid string
}

func newMachine(t *testing.T) machine {
	t.Helper()
	cmd := exec.Command("sh", "-c", machineScript)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // all other processes of the machine end with its first
		_ = cmd.Wait()
	})
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		t.Fatal("the machine did not start")
	}
	m := machine{hosttest.NewFake("w-1"), strconv.Itoa(cmd.Process.Pid)}
	enter := []string{"--target", m.pid, "--mount", "--pid", "--net"}
	if os.Geteuid() != 0 {
		enter = append(enter, "--user", "--preserve-credentials")
	}
	m.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		cmd := exec.CommandContext(ctx, "nsenter", slices.Concat(enter, []string{"--"}, c.Args)...)
		cmd.Stdin = c.Stdin
		cmd.Stderr = t.Output()
		text, err := cmd.Output()
		if c.Stdout != nil {
			_, _ = c.Stdout.Write(text)
		}
		return host.Result{Stdout: text}, err
	}, "sh")
	return m
}

// sh runs a script there and returns what it prints, without the last line's end.
func (m machine) sh(t *testing.T, script string) string {
	t.Helper()
	out, err := m.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", script}})
	if err != nil {
		t.Fatalf("%v\n%s", err, script)
	}
	return string(bytes.TrimSuffix(out.Stdout, []byte("\n")))
}
