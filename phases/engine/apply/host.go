// Package apply carries out steps: on a host in as few round trips as their order allows, on the
// cluster through its API.
package apply

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/flannel"
	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

var (
	//go:embed swap.sh
	swapScript string
	//go:embed apply.sh
	applyScript string
	//go:embed settings.sh
	settingsScript string
	script         = "fatal_pattern='" + observe.FatalPattern + "'\n" + components.TreeScript + flannel.StateScript + observe.BusyScript + swapScript + observe.UFWScript + settingsScript + observe.PackagesScript + originalsScript + hostSettingsScript + adoptionScript + applyScript
)

// Host does steps on h in order. done is told of each step that is over; an error names the step
// that went wrong, and nothing after it was tried.
func Host(ctx context.Context, h host.Host, steps []plan.Step, done func(plan.Step)) error {
	unread := false // a file that systemd takes no notice of yet
	for len(steps) > 0 {
		n := run(steps, isPut)
		if n > 0 {
			if err := put(ctx, h, steps[:n]); err != nil {
				return err
			}
			for _, s := range steps[:n] {
				done(s)
			}
			unread = unread || slices.ContainsFunc(steps[:n], isUnitFile)
			steps = steps[n:]
			continue
		}
		n = run(steps, func(s plan.Step) bool { return !isPut(s) })
		if err := operate(ctx, h, steps[:n], done); err != nil {
			return err
		}
		unread = unread && !slices.ContainsFunc(steps[:n], isUnit) // these begin with a reload
		steps = steps[n:]
	}
	if !unread {
		return nil
	}
	reload := strings.NewReader(fields("reload", "") + "\n")
	_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script, "apply"}, Stdin: reload, Root: true})
	return trim(err)
}

func isUnit(s plan.Step) bool { return s.Key.Kind == resource.KindUnit }

func isUnitFile(s plan.Step) bool { return strings.HasPrefix(s.Key.Name, unitDir) }

// unitDir is where systemd has the units of ours.
const unitDir = "/etc/systemd/system/"

// run is the number of leading steps for which is holds.
func run(steps []plan.Step, is func(plan.Step) bool) int {
	for i, s := range steps {
		if !is(s) {
			return i
		}
	}
	return len(steps)
}

func isPut(s plan.Step) bool {
	return s.Key.Kind.Executor() == resource.ByUpload && !s.Have.OnlyPermissions
}

func put(ctx context.Context, h host.Host, steps []plan.Step) error {
	var files []host.File
	var installed []resource.Artifact
	for _, s := range steps {
		switch r := s.Want.(type) {
		case resource.File:
			files = append(files, fileOf(r))
		case resource.Seed:
			files = append(files, fileOf(r.File))
		case resource.Artifact:
			files = append(files, host.File{Path: r.Path, Mode: r.Mode, Size: r.Size, SHA256: r.SHA256, Open: r.Open, Lazy: true})
			installed = append(installed, r)
		case resource.Upload:
			files = append(files, host.File{Path: r.Path, Mode: 0o600, Size: r.Size, SHA256: r.SHA256, Open: r.Open})
		default:
			return unsupported(s.Key.Kind)
		}
	}
	if err := validateFiles(ctx, h, steps); err != nil {
		return err
	}
	if err := saveOriginals(ctx, h, steps); err != nil {
		return err
	}
	if err := h.Put(ctx, files...); err != nil {
		if _, lost := errors.AsType[*host.UnreachableError](err); lost || ctx.Err() != nil {
			return fmt.Errorf("cannot upload %s: %w", describe(steps), err)
		}
		return err // Put names the file that failed
	}
	return Remember(ctx, h, installed)
}

func fileOf(r resource.File) host.File {
	return host.File{
		Path: r.Path, Mode: r.Mode, Owner: r.Owner, Size: int64(len(r.Content)), SHA256: resource.Sum(r.Content),
		Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(r.Content)), nil },
	}
}

// Remember writes down on the host that these artifacts have the digests that they should have,
// so that the next run need not read them.
func Remember(ctx context.Context, h host.Host, installed []resource.Artifact) error {
	if len(installed) == 0 {
		return nil
	}
	var stamps bytes.Buffer
	for _, a := range installed {
		fmt.Fprintf(&stamps, "installed\t%s\t%s\t%s\n", a.Path, a.SHA256, observe.StampName(a.Path))
	}
	if _, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script, "apply"}, Stdin: &stamps, Root: true}); err != nil {
		return fmt.Errorf("cannot save the checksums of the installed files in %s: %w", components.StampDir, trim(err))
	}
	return nil
}

// operate does steps that are commands in one session.
func operate(ctx context.Context, h host.Host, steps []plan.Step, done func(plan.Step)) error {
	var ops bytes.Buffer
	var order []plan.Step // the step of each line; a zero step for lines of ours
	for i, s := range steps {
		if s.Key.Kind == resource.KindUnit && (i == 0 || steps[i-1].Key.Kind != resource.KindUnit) {
			ops.WriteString(fields("reload", unitNames(steps[i:])) + "\n")
			order = append(order, plan.Step{})
		}
		if isPackage(s) && (i == 0 || !isPackage(steps[i-1])) {
			ops.WriteString(fields("install", packageNames(steps[i:])) + "\n")
			order = append(order, plan.Step{})
		}
		line, err := operation(s)
		if err != nil {
			return err
		}
		ops.WriteString(line + "\n")
		order = append(order, s)
	}
	if slices.ContainsFunc(steps, removesUnit) {
		ops.WriteString(fields("reload", "") + "\n")
	}
	lines, out := io.Pipe()
	finished := make(chan struct{})
	next := 0
	go func() {
		defer close(finished)
		for scan := bufio.NewScanner(lines); scan.Scan(); {
			if !strings.HasPrefix(scan.Text(), "ok\t") {
				continue // a program that the operation calls printed it
			}
			if next < len(order) && order[next].Want != nil {
				done(order[next])
			}
			next++
		}
		_, _ = io.Copy(io.Discard, lines) // after a line without end, the host must not be blocked
	}()
	_, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script, "apply"}, Stdin: &ops, Stdout: out, Root: true})
	out.Close()
	<-finished
	if err != nil {
		return fmt.Errorf("cannot %s: %w", current(order, next), trim(err))
	}
	return nil
}

// removesUnit reports whether a step removes a unit's file, which systemd still has in memory then.
func removesUnit(s plan.Step) bool {
	return (s.Key.Kind == resource.KindNoFile || s.Key.Kind == resource.KindOriginal) && isUnitFile(s)
}

// unitNames are the units that follow each other, separated by spaces: no unit of ours has one in
// its name.
func unitNames(steps []plan.Step) string {
	var names []string
	for _, s := range steps[:run(steps, isUnit)] {
		if resource.SettingOf(s.Want) == nil { // The others are enabled after their state is saved.
			names = append(names, s.Key.Name)
		}
	}
	return strings.Join(names, " ")
}

func current(order []plan.Step, next int) string {
	for ; next < len(order); next++ {
		if s := order[next]; s.Want != nil {
			return s.Describe()
		}
	}
	return "apply the steps"
}

// codeChanged is the script's exit code where somebody else changes files at the same time.
const codeChanged = 3

// trim drops the script's text and its own lines from a failed command: what the programs printed says more.
func trim(err error) error {
	exit, ok := err.(*host.ExitError)
	if !ok {
		return err
	}
	short := *exit
	short.Args = nil
	lines := strings.SplitAfter(exit.Stdout, "\n")
	short.Stdout = strings.Join(slices.DeleteFunc(lines, func(l string) bool { return strings.HasPrefix(l, "ok\t") }), "")
	if exit.Code == codeChanged {
		return remedy.With(changedError{&short}, remedy.Do("run the same command again to restore the file"))
	}
	return &short
}

// changedError names the files that sha256sum reported, in place of the script's output.
type changedError struct{ exit *host.ExitError }

func (e changedError) Error() string {
	var paths []string
	for line := range strings.Lines(e.exit.Stderr) {
		if path, _, failed := strings.Cut(line, ": FAILED"); failed {
			paths = append(paths, path)
		}
	}
	if len(paths) == 0 {
		return e.exit.Error()
	}
	return "another process changed " + strings.Join(paths, ", ") + " during this run"
}

func (e changedError) Unwrap() error { return e.exit }

// sums is what the script holds a unit's files to: "SUM PATH SUM PATH ..."; none of ours has a space.
// It omits the files of the host settings that the shell would split or expand.
func sums(reads []resource.Read) string {
	var out []string
	for _, r := range reads {
		if r.SHA256 != "" && !strings.ContainsAny(r.Path, " *?[") {
			out = append(out, r.SHA256, r.Path)
		}
	}
	return strings.Join(out, " ")
}

func fields(f ...string) string { return strings.Join(f, "\t") }

func describe(steps []plan.Step) string {
	if len(steps) == 1 {
		return steps[0].Want.Title()
	}
	return fmt.Sprintf("%s and %d more", steps[0].Want.Title(), len(steps)-1)
}
