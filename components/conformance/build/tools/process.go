package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strings"
	"time"
)

// date is date [-u] [+%s|+%N|+%H:%M:%S].
func date(args []string) error {
	now := time.Now()
	if len(args) > 0 && args[0] == "-u" {
		now, args = now.UTC(), args[1:]
	}
	switch {
	case len(args) == 0:
		fmt.Println(now.Format(time.UnixDate))
	case args[0] == "+%s":
		fmt.Println(now.Unix())
	case args[0] == "+%H:%M:%S":
		fmt.Println(now.Format(time.TimeOnly))
	case args[0] == "+%N":
		fmt.Println(now.Nanosecond())
	default:
		return fmt.Errorf("%q is not known", args[0])
	}
	return nil
}

// env is env [NAME=VALUE...] [COMMAND...].
func env(args []string) error {
	all := os.Environ()
	for len(args) > 0 && strings.Contains(args[0], "=") {
		all, args = append(all, args[0]), args[1:]
	}
	if len(args) == 0 {
		fmt.Println(strings.Join(all, "\n"))
		return nil
	}
	c := exec.Command(args[0], args[1:]...)
	c.Env, c.Stdin, c.Stdout, c.Stderr = all, os.Stdin, os.Stdout, os.Stderr
	err := c.Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return status(ended.ExitCode())
	}
	return err
}

// hostname is hostname [-f|-i]. The kubelet writes the pod's full name into /etc/hosts, first behind its address.
func hostname(args []string) error {
	name, err := os.Hostname()
	if err != nil || len(args) == 0 {
		fmt.Println(name)
		return err
	}
	hosts, err := os.ReadFile("/etc/hosts")
	for line := range strings.Lines(string(hosts)) {
		if f := strings.Fields(line); len(f) > 1 && slices.Contains(f[1:], name) {
			switch args[0] {
			case "-i":
				name = f[0]
			case "-f":
				name = f[1]
			}
			break
		}
	}
	fmt.Println(name)
	return err
}

// id is id [-u|-g|-G].
func id(args []string) error {
	groups, err := os.Getgroups()
	if err != nil {
		return err
	}
	groups = slices.DeleteFunc(groups, func(g int) bool { return g == os.Getgid() })
	groups = append([]int{os.Getgid()}, groups...)
	all := strings.Trim(fmt.Sprint(groups), "[]")
	switch {
	case len(args) == 0:
		fmt.Printf("uid=%d gid=%d groups=%s\n", os.Getuid(), os.Getgid(), strings.ReplaceAll(all, " ", ","))
	case args[0] == "-u":
		fmt.Println(os.Getuid())
	case args[0] == "-g":
		fmt.Println(os.Getgid())
	case args[0] == "-G":
		fmt.Println(all)
	default:
		return fmt.Errorf("%q is not known", args[0])
	}
	return nil
}

// nonewprivs says what the program may do, which has the setuid bit in its own image (kubernetes/test/images/nonewprivs).
func nonewprivs([]string) error {
	fmt.Println("Effective uid:", os.Geteuid())
	return nil
}

// sleep is sleep SECONDS, or a number with s, m, h or d.
func sleep(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: sleep TIME")
	}
	text, days := strings.CutSuffix(args[0], "d")
	if days {
		text += "h"
	} else if !strings.ContainsAny(text, "smh") {
		text += "s"
	}
	wait, err := time.ParseDuration(text)
	if err != nil {
		return err
	}
	if days {
		wait *= 24
	}
	time.Sleep(wait)
	return nil
}

// sysctl is sysctl NAME; the name may have slashes in the place of dots.
func sysctl(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: sysctl NAME")
	}
	value, err := os.ReadFile("/proc/sys/" + strings.ReplaceAll(args[0], ".", "/"))
	if err != nil {
		return err
	}
	fmt.Printf("%s = %s", strings.ReplaceAll(args[0], "/", "."), value)
	return nil
}

func whoami([]string) error {
	u, err := user.LookupId(fmt.Sprint(os.Getuid()))
	if err != nil {
		return err
	}
	fmt.Println(u.Username)
	return nil
}
