package sim

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
)

// unescape reverses the escapes for printf's %b, which are \0 and three octal digits.
func unescape(text string) string {
	parts := strings.Split(text, `\0`)
	out := []byte(parts[0])
	for _, part := range parts[1:] {
		out = append(append(out, (part[0]-'0')<<6|(part[1]-'0')<<3|(part[2]-'0')), part[3:]...)
	}
	return string(out)
}

// arguments returns the argument vector in a command line of package sshhost, and whether the command has an input.
func arguments(line string) (args []string, hasInput bool) {
	_, words, _ := strings.Cut(line, "' sh '")
	_, script, _ := strings.Cut(unescape(strings.ReplaceAll(strings.TrimSuffix(words, "'"), "' '", "")), "'")
	const quote = "\x00" // No argument contains it.
	for arg := range strings.SplitSeq(strings.ReplaceAll(strings.TrimSuffix(script, "'"), `'\''`, quote), "' '") {
		args = append(args, strings.ReplaceAll(arg, quote, "'"))
	}
	const starter = 4 // sh -c SCRIPT NAME
	return args[starter:], args[starter-1] != "clusterctl"
}

// exec runs a session's command on a machine, and returns its exit code.
func (c *Cluster) exec(machine host.Host, s hosttest.Session) int {
	s.Begin()
	args, hasInput := arguments(s.Command)
	in, script := bufio.NewReader(s.Stdin), args[0]
	if hasInput {
		_, _ = in.ReadString('\n') // The first line only proves that no login script has read the input.
	}
	if script == "sh" && len(args) > 3 {
		script = args[3]
	}
	c.mu.Lock()
	c.commands[script]++
	fault, silent := c.fault, c.silent
	c.mu.Unlock()
	var err error
	switch {
	case script == silent:
		_, err = io.Copy(io.Discard, in)
	case fault != nil && (script == "apply" || script == "clusterctl-put"):
		fault()
		err = errors.New("read-only file system")
	case script == "clusterctl-put":
		err = receive(machine, s, in)
	default:
		_, err = machine.Run(s.Context, host.Cmd{Args: args, Stdin: in, Stdout: s.Stdout})
	}
	if err == nil {
		return 0
	}
	exit, _ := errors.AsType[*host.ExitError](err)
	exit = cmp.Or(exit, &host.ExitError{Code: 1, Stderr: err.Error()})
	_, _ = io.WriteString(s.Stderr, exit.Stderr)
	return exit.Code
}

// receive installs the files of an upload, and prints their number.
func receive(machine host.Host, s hosttest.Session, in *bufio.Reader) error {
	for count := 0; ; count++ {
		var f host.File
		var mode uint32
		var durable string
		if _, err := in.Peek(1); errors.Is(err, io.EOF) {
			_, err = fmt.Fprintln(s.Stdout, count)
			return err
		}
		if _, err := fmt.Fscanf(in, "%o %s %d %s %s %s\n", &mode, &f.Owner, &f.Size, &f.SHA256, &durable, &f.Path); err != nil {
			return err
		}
		content := make([]byte, f.Size)
		if _, err := io.ReadFull(in, content); err != nil {
			return err
		}
		whole := hosttest.Content(unescape(f.Path), fs.FileMode(mode), content)
		whole.Owner = f.Owner
		if err := machine.Put(s.Context, whole); err != nil {
			return err
		}
	}
}
