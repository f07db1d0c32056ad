// Command conformance-tools is what Kubernetes' end-to-end tests start in their containers beside agnhost: a shell and small
// commands, in the place of those of Alpine and BusyBox that upstream's images have. The name that it is started by picks
// one. Each knows the flags that the tests use, and refuses others.
package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// version is set by the linker.
var version = "unknown"

// status ends a command without words.
type status int

func (s status) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// tool is one command; args are those behind its name.
type tool func(args []string) error

func main() {
	name, args := filepath.Base(os.Args[0]), os.Args[1:]
	run := tools()[name]
	if run == nil {
		run, name = own, "conformance-tools"
	}
	err := run(args)
	if code, ok := errors.AsType[status](err); ok {
		os.Exit(int(code))
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// own is what the program does under its own name.
func own(args []string) error {
	switch {
	case slices.Equal(args, []string{"--version"}):
		fmt.Println("conformance-tools", version)
	case slices.Equal(args, []string{"--list"}):
		for _, name := range slices.Sorted(maps.Keys(tools())) {
			fmt.Println(name)
		}
	default:
		return errors.New("expected --list or --version; to run a tool, call this binary through a symlink named after the tool, such as curl")
	}
	return nil
}

func tools() map[string]tool {
	out := map[string]tool{
		"sh": shell, "bash": shell,
		"cat": core("cat"), "chmod": core("chmod"), "cp": core("cp"), "ls": core("ls"), "mkdir": core("mkdir"),
		"mv": move, "rm": core("rm"), "touch": core("touch"),
		"dd": dd, "df": df, "find": find, "head": head, "hexdump": hexdump, "ln": link, "stat": stat, "tail": tail,
		"awk": awk, "cut": cut, "expr": expr, "grep": grep, "seq": seq, "sort": sortLines, "wc": wc,
		"date": date, "env": env, "hostname": hostname, "id": id, "nonewprivs": nonewprivs, "sleep": sleep, "sysctl": sysctl, "whoami": whoami,
		"curl": curl, "dig": dig, "getent": getent, "ip": ip, "nc": nc, "nslookup": nslookup, "serve-images": serveImages, "wget": wget,
		"netstat": listSockets, "nsenter": nsenter, "printenv": printenv, "tar": archive, "tr": tr,
	}
	for _, name := range []string{"[", "echo", "false", "printf", "pwd", "test", "true"} {
		out[name] = builtin(name)
	}
	return out
}
