package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/pflag"
	"github.com/u-root/u-root/pkg/netstat"
	"github.com/u-root/u-root/pkg/tarutil"
	"golang.org/x/sys/unix"
)

// listSockets is netstat [-a] [-l] [-n], for TCP and UDP in both families.
func listSockets(args []string) error {
	flags := pflag.NewFlagSet("netstat", pflag.ContinueOnError)
	all, listening := flags.BoolP("all", "a", false, "show all sockets"), flags.BoolP("listening", "l", false, "show listening sockets")
	_ = flags.BoolP("numeric", "n", true, "always on")
	if err := flags.Parse(args); err != nil {
		return err
	}
	for _, protocol := range []netstat.Protocol{netstat.PROT_TCP, netstat.PROT_TCP6, netstat.PROT_UDP, netstat.PROT_UDP6} {
		sockets, err := netstat.NewSocket(protocol)
		if errors.Is(err, fs.ErrNotExist) { // the kernel has no IPv6
			continue
		}
		if err != nil {
			return err
		}
		format, err := netstat.NewOutput(netstat.FmtFlags{NumHosts: true, NumPorts: true, NumUsers: true})
		if err != nil {
			return err
		}
		table, err := sockets.SocketsString(*listening, *all, format)
		if err != nil {
			return err
		}
		fmt.Println(table)
	}
	return nil
}

// archive is tar cf - FILE and tar -xmf - [-C DIRECTORY], which kubectl cp runs.
func archive(args []string) error {
	switch {
	case len(args) == 3 && slices.Equal(args[:2], []string{"cf", "-"}):
		if name, absolute := strings.CutPrefix(args[2], "/"); absolute { // archives hold relative names
			return tarutil.CreateTar(os.Stdout, []string{name}, &tarutil.Opts{ChangeDirectory: "/"})
		}
		return tarutil.CreateTar(os.Stdout, args[2:], nil)
	case slices.Equal(args, []string{"-xmf", "-"}):
		return tarutil.ExtractDir(os.Stdin, ".", nil)
	case len(args) == 4 && slices.Equal(args[:3], []string{"-xmf", "-", "-C"}):
		return tarutil.ExtractDir(os.Stdin, args[3], nil)
	}
	return errors.New("usage: tar cf - FILE or tar -xmf - [-C DIRECTORY]")
}

// printenv is printenv NAME.
func printenv(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: printenv NAME")
	}
	value, found := os.LookupEnv(args[0])
	if !found {
		return status(1)
	}
	fmt.Println(value)
	return nil
}

// nsenter is nsenter --mount=FILE -- COMMAND...
func nsenter(args []string) error {
	flags := pflag.NewFlagSet("nsenter", pflag.ContinueOnError)
	mount := flags.String("mount", "", "mount namespace to enter")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *mount == "" || flags.NArg() == 0 {
		return errors.New("usage: nsenter --mount=FILE -- COMMAND")
	}
	namespace, err := unix.Open(*mount, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("cannot open %s: %w", *mount, err)
	}
	// Only a thread that does not share its root directory may change its mount namespace (setns(2)).
	runtime.LockOSThread()
	if err := errors.Join(unix.Unshare(unix.CLONE_FS), unix.Setns(namespace, unix.CLONE_NEWNS)); err != nil {
		return fmt.Errorf("cannot enter %s: %w", *mount, err)
	}
	// The image's PATH lacks the host's administration tools.
	if err := os.Setenv("PATH", os.Getenv("PATH")+":/usr/local/sbin:/usr/sbin:/sbin"); err != nil {
		return err
	}
	program, err := exec.LookPath(flags.Arg(0))
	if err != nil {
		return err
	}
	return syscall.Exec(program, flags.Args(), os.Environ())
}

// tr is tr -d CHARACTERS.
func tr(args []string) error {
	if len(args) != 2 || args[0] != "-d" {
		return errors.New("usage: tr -d CHARACTERS")
	}
	deleted := strings.NewReplacer(`\n`, "\n", `\r`, "\r", `\t`, "\t").Replace(args[1])
	text, err := io.ReadAll(os.Stdin)
	fmt.Print(strings.Map(func(r rune) rune {
		if strings.ContainsRune(deleted, r) {
			return -1
		}
		return r
	}, string(text)))
	return err
}
