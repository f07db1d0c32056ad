package access

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/provision/host"
)

// journal returns the end of a unit's log, or "" if it cannot be read. The stack dump of a crash can fill most of it.
func (e *Clients) journal(ctx context.Context, name, unit string, options ...string) string {
	h, err := e.Hosts.Get(name)
	if err != nil {
		return ""
	}
	out, err := h.Run(ctx, host.Cmd{Args: append([]string{"journalctl", "--unit", unit, "--lines", "2000", "--boot", "--no-pager", "--output", "cat"}, options...), Root: true})
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out.Stdout))
}

// LastMinute returns what a unit has logged in the last minute, or "" if its log cannot be read.
func (e *Clients) LastMinute(ctx context.Context, name, unit string) string {
	return e.journal(ctx, name, unit, "--since=-1min")
}

// LastError returns a clause that says why a unit crashed last, or "".
func (e *Clients) LastError(ctx context.Context, name, unit string) string {
	if cause := fatalCause(e.journal(ctx, name, unit)); cause != "" {
		return "; its last error was: " + strconv.Quote(cause)
	}
	return ""
}

// LastLines returns a function that quotes a unit's last fatal error and the end of its log, without stack frames.
func (e *Clients) LastLines(name, unit string) func(context.Context) string {
	return func(ctx context.Context) string {
		log := e.journal(ctx, name, unit)
		if log == "" {
			return ""
		}
		lines := slices.DeleteFunc(strings.Split(log, "\n"), stackFrame.MatchString)
		text := "last lines of the " + unit + " log on " + name + ":\n" + strings.Join(lines[max(0, len(lines)-20):], "\n")
		if cause := fatalCause(log); cause != "" {
			return "last fatal error of " + unit + ": " + cause + "\n" + text
		}
		return text
	}
}

var stackFrame = regexp.MustCompile(`^(\s.*\.(go|s):\d+|goroutine \d+ |created by |\S+\(.*\)$|$)`)
