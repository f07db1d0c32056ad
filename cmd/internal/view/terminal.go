package view

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"syscall"
	"unicode"

	"github.com/charmbracelet/x/ansi"
	"golang.org/x/term"
)

// IsTerminal says whether stream, a reader or a writer, is a terminal. A stream that wraps
// another may answer with a method IsTerminal() bool.
func IsTerminal(stream any) bool {
	switch s := stream.(type) {
	case interface{ IsTerminal() bool }:
		return s.IsTerminal()
	case *os.File:
		return term.IsTerminal(int(s.Fd()))
	}
	return false
}

// ReadEnough reports whether err is that nobody reads standard output any more, as head does after ten lines.
func ReadEnough(err error) bool {
	to, ok := errors.AsType[*fs.PathError](err)
	return ok && to.Path == os.Stdout.Name() && errors.Is(to, syscall.EPIPE)
}

// size is a terminal's width and height in cells. Zero is unknown.
type size struct{ width, height int }

// sizeOf asks for the size now; it changes when a person drags the window.
func sizeOf(stream any) size {
	switch s := stream.(type) {
	case interface{ size() size }:
		return s.size()
	case *os.File:
		if w, h, err := term.GetSize(int(s.Fd())); err == nil {
			return size{w, h}
		}
	}
	return size{}
}

// wantsColor says whether stream may be coloured: a terminal, unless NO_COLOR is set
// (https://no-color.org) or the terminal can do nothing.
func wantsColor(stream any) bool {
	return IsTerminal(stream) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// palette paints text, or leaves it as it is when false.
type palette bool

func (p palette) bold(s string) string   { return p.paint(ansi.Style{}.Bold(), s) }
func (p palette) faint(s string) string  { return p.paint(ansi.Style{}.Faint(), s) }
func (p palette) red(s string) string    { return p.color(ansi.Red, s) }
func (p palette) green(s string) string  { return p.color(ansi.Green, s) }
func (p palette) yellow(s string) string { return p.color(ansi.Yellow, s) }

func (p palette) color(c ansi.BasicColor, s string) string {
	return p.paint(ansi.Style{}.ForegroundColor(c), s)
}

func (p palette) paint(style ansi.Style, s string) string {
	if !p || s == "" {
		return s
	}
	return style.Styled(s)
}

// oneLine makes text from anywhere safe to print as a part of one line: it comes from hosts and
// libraries and may hold line breaks and escape sequences.
func oneLine(s string) string {
	return withoutWorkflowCommands(strings.Join(strings.FieldsFunc(ansi.Strip(s), func(r rune) bool {
		return unicode.IsControl(r) || unicode.IsSpace(r)
	}), " "))
}

// workflowCommand matches the start of a command to a CI runner, such as "::error" or "##[error". No IPv6 address matches.
var workflowCommand = regexp.MustCompile(`(?i)((?:^|[\s\p{Z}]):)(:[a-f]*[g-z])|(#)(#(?:vso)?\[)`)

// withoutWorkflowCommands puts a space into such commands, so that a job's log shows them as text.
func withoutWorkflowCommands(s string) string {
	if !strings.Contains(s, "::") && !strings.Contains(s, "##") {
		return s
	}
	return workflowCommand.ReplaceAllString(s, "$1$3 $2$4")
}

// lines is oneLine for text that may have several lines: those that are empty are omitted.
func lines(s string) []string {
	var out []string
	for line := range strings.Lines(s) {
		if line = oneLine(line); line != "" {
			out = append(out, line)
		}
	}
	return out
}
