package sandbox

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"clusterctl/e2e/hosttest"
)

const codeKilled = 128 + int(syscall.SIGKILL)

// serve runs an SSH command, and then the jobs that it has queued.
func (m *Machine) serve(s hosttest.Session) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	code := m.execute(s.Command, s.Stdin, s.Stdout, s.Stderr)
	m.runJobs()
	return code
}

func (m *Machine) command(args ...string) *exec.Cmd {
	cmd := exec.Command("nsenter", "--target", m.pid, "--user", "--preserve-credentials", "--mount", "--pid", "--net", "--root", "--wd", "--")
	cmd.Args, cmd.Env = append(cmd.Args, args...), []string{searchPath}
	return cmd
}

// execute runs a command line in the namespaces and returns its exit code.
func (m *Machine) execute(line string, stdin io.Reader, stdout, stderr io.Writer) int {
	if m.halted {
		return codeKilled
	}
	requests, shimOut, err := os.Pipe()
	m.check(err)
	shimIn, replies, err := os.Pipe()
	m.check(err)
	cmd := m.command("/bin/sh", "-c", line)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.ExtraFiles = []*os.File{8 - 3: shimOut, 9 - 3: shimIn}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := cmd.StdinPipe() // With cmd.Stdin, Wait would wait for a client that sends nothing.
	if err = errors.Join(err, cmd.Start(), shimOut.Close(), shimIn.Close()); err != nil {
		m.check(err)
		return codeKilled
	}
	go func() {
		_, _ = io.Copy(input, stdin)
		_ = input.Close()
	}()
	for lines := bufio.NewScanner(requests); lines.Scan(); {
		reply := m.reply(lines.Text())
		if m.halted {
			m.check(syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
			break
		}
		_, _ = fmt.Fprintln(replies, reply)
	}
	m.check(errors.Join(requests.Close(), replies.Close()))
	if _ = cmd.Wait(); m.halted {
		return codeKilled
	}
	return cmd.ProcessState.ExitCode()
}

// reply returns the line that shim.sh expects.
func (m *Machine) reply(command string) string {
	args := strings.Fields(command)
	query := args[0] == "systemctl" && (args[1] == "show" || strings.HasPrefix(args[1], "is-"))
	switch {
	case !query && m.strikes(command):
		if m.fault == Fail && strings.HasPrefix(command, "systemctl restart") && !strings.Contains(command, "--no-block") {
			m.unit(args[len(args)-1]).state = "failed"
		}
		return "1"
	case args[0] == "systemctl":
		output, code := m.systemctl(args[1], args[2:])
		return fmt.Sprint(code, " ", strings.ReplaceAll(output, "\n", `\n`))
	case args[0] == "sync" && len(args) == 1: // It would flush the disks of this machine.
		return "0"
	}
	return "run"
}
