// Package cli is the commands: one file each, with options, flags and run.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/release"
	"clusterctl/phases/backup/rehearsal"
	"clusterctl/phases/diagnostics/audit"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/redact"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Execute runs the command line args, without the program's name, and returns the exit code.
// When ctx is cancelled the command finishes the step in progress and stops.
func Execute(ctx context.Context, args []string, s Streams) int {
	s.filter = new(redact.Filter)
	s.Out = view.Filtered{Writer: s.Out, Filter: s.filter.Result}
	root := newRootCommand(s)
	if args == nil {
		args = []string{} // cobra reads os.Args when it is given nil
	}
	root.SetArgs(args)
	started := markStart(root)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && !*started {
		err = asUsage(err)
	}
	code := exitCode(ctx, err)
	report(s, cmd, err, code)
	return code
}

// Commands returns the command tree, for generating man pages and shell completions.
func Commands() *cobra.Command { return newRootCommand(Streams{Out: io.Discard, Err: io.Discard}) }

func newRootCommand(s Streams) *cobra.Command {
	level := new(slog.LevelVar)
	level.Set(slog.LevelWarn)
	log := slog.New(slog.NewTextHandler(s.Err, &slog.HandlerOptions{Level: level, ReplaceAttr: filterLog(s.filter)}))

	root := &cobra.Command{
		Use:   "clusterctl",
		Short: "Create and manage Kubernetes clusters from a spec file",
		Long: "clusterctl creates and manages Kubernetes clusters from a declarative spec file.\n" +
			"To start, run \"clusterctl spec init dev.yaml\". Edit the spec and run \"clusterctl up\" to apply it.\n\n" +
			"SPEC defaults to $CLUSTERCTL_SPEC, or else to the only spec in the working directory. \"down\" and\n" +
			"commands with --yes never use the working directory.\n\n" +
			exitCodesHelp(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	root.PersistentFlags().TextVar(level, "log-level", level, "write logs of this `level` and above to stderr: debug, info, warn or error")
	addCommands(root, s, log)
	root.InitDefaultCompletionCmd("completion") // any argument: make it also when completion itself was not called
	root.InitDefaultHelpCmd()
	strict(root)
	addCompletions(root)
	explainArguments(root)
	makeSpecOptional(root, s)
	root.SetFlagErrorFunc(explainFlag)
	arrangeHelp(root)
	addVersionFlag(root)
	return root
}

// addVersionFlag makes "clusterctl --version" run the version command.
func addVersionFlag(root *cobra.Command) {
	show, help := root.Flags().Bool("version", false, "show the version"), root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if !*show {
			return help(cmd, args)
		}
		version, _, err := root.Find([]string{"version"})
		if err != nil {
			return err
		}
		return version.RunE(version, nil)
	}
}

// addCommands is the list of all commands, in the groups of the help text.
func addCommands(root *cobra.Command, s Streams, log *slog.Logger) {
	group := func(title string, cmds ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title})
		for _, c := range cmds {
			c.GroupID = title
			root.AddCommand(c)
		}
	}
	var all []*clusterOptions
	o := func() *clusterOptions {
		all = append(all, &clusterOptions{streams: s, log: log, filter: s.filter, publisher: release.Published()})
		return all[len(all)-1]
	}
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		cmd.SetContext(timescale.NewContext(cmd.Context()))
		for _, o := range all {
			o.ctx, o.invocation = cmd.Context(), strings.Join(strings.Fields(cmd.CommandPath())[1:], " ")
		}
		return refuseTrustedCheckout()
	}
	group("Daily use:", newPlanCommand(o()), newUpCommand(o()), newStatusCommand(o()), newDoctorCommand(o()), newKubectlCommand(o()))
	group("Lifecycle:", newUpgradeCommand(o()), newRebootCommand(o()), newReplaceCommand(o()), newAdoptCommand(o()), newPauseCommand(o()), newResumeCommand(o()), newDownCommand(o()))
	group("Access and security:", newKubeconfigCommand(o()), newSSHCommand(o()), newCertsCommand(o()), newAuditCommand(o()))
	group("Backups and state:", newEtcdCommand(o()), newStateCommand(o()), newUnlockCommand(o()))
	group("Diagnostics:", newHistoryCommand(o()), newShowCommand(o()), newSupportBundleCommand(o()), newConformanceCommand(o()))
	group("Specs and bundles:", newSpecCommand(s, o()), newBundleCommand(s), newPipelineCommand(s))
	root.AddCommand(newVersionCommand(s, release.Supported))
}

// addOutputFlag gives cmd -o, which chooses text or JSON for its results, or one of more.
func addOutputFlag(cmd *cobra.Command, f *view.Format, more ...view.Format) {
	if *f == "" {
		*f = view.Text
	}
	flag := view.FormatFlag{Format: f, Known: append([]view.Format{view.Text, view.JSON}, more...)}
	names := flag.Names()
	last := len(names) - 1
	cmd.Flags().VarP(flag, "output", "o", "output format: "+strings.Join(names[:last], ", ")+" or "+names[last])
	// The error is for a flag that does not exist; this one was made a line above.
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
}

// strict makes every command below cmd refuse what it does not know: a command that says
// nothing about arguments takes none, and one that only groups others takes only their names.
func strict(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		strict(c)
	}
	switch {
	case cmd.Name() == "help" && cmd.Parent() == cmd.Root():
		cmd.Args = knownTopic
	case cmd.Runnable() && cmd.Args == nil:
		cmd.Args = cobra.NoArgs
	case !cmd.Runnable() && cmd.HasSubCommands():
		cmd.Args = knownSubcommand
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
}

func knownSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := fmt.Errorf("unknown command %q for %q", args[0], cmd.CommandPath())
	if near := suggestCommands(cmd, args[0]); len(near) > 0 {
		err = fmt.Errorf("%w; did you mean %s?", err, strings.Join(near, " or "))
	}
	return err
}

// knownTopic refuses what "clusterctl help" would shrug off.
func knownTopic(cmd *cobra.Command, args []string) error {
	found, rest, err := cmd.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return remedy.With(fmt.Errorf("unknown help topic %q", strings.Join(args, " ")), remedy.Do("list the available help topics").Run(strings.Fields(found.CommandPath())...).Args("--help"))
	}
	return nil
}

// markStart reports through the pointer whether a command's own function was entered. What
// cobra finds before that is wrong usage: an unknown flag, a value, arguments, a missing flag.
func markStart(cmd *cobra.Command) *bool {
	started := new(bool)
	var mark func(*cobra.Command)
	mark = func(c *cobra.Command) {
		if run := c.RunE; run != nil {
			c.RunE = func(cmd *cobra.Command, args []string) error {
				*started = true
				return run(cmd, args)
			}
		}
		for _, sub := range c.Commands() {
			mark(sub)
		}
	}
	mark(cmd)
	return started
}

func asUsage(err error) error {
	if _, ok := errors.AsType[*UsageError](err); ok {
		return err
	}
	return &UsageError{err}
}

// errInterrupted replaces the errors of the work that a signal has canceled.
var errInterrupted = errors.New("interrupted")

// report tells why a command ended, when that is not yet told, and what to do next.
func report(s Streams, cmd *cobra.Command, err error, code int) {
	if view.ReadEnough(err) {
		return
	}
	var hint remedy.Steps
	switch code {
	case exitDone, exitChanges:
		return
	case exitInterrupted:
		if errors.Is(err, context.Canceled) {
			err = errInterrupted
		}
		hint = remedy.Do("run the same command again to continue")
	case exitUsage:
		if _, ok := errors.AsType[*UsageError](err); ok {
			hint = remedy.Do("run \"%s --help\" for usage", cmd.CommandPath())
		}
	}
	err = s.filter.Error(withSpecPath(withStateOwner(err), cmd.Flags().Arg(0)))
	if f := cmd.Flags().Lookup("output"); f != nil && f.Value.String() == string(view.JSON) {
		view.ErrorLine(s.Err, err, hint, errorCode(err, code), code)
		return
	}
	view.Error(s.Err, err, hint)
}

// Streams is what a command reads and writes. Out carries results only; progress, logs,
// questions and errors go to Err.
type Streams struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer

	Network Network // nil: SSH and TCP

	resumed *resumption    // set for the command that "resume" runs
	filter  *redact.Filter // learns the secrets of each spec that the command reads
}

// IsTerminal says whether a person can be asked: In and Err are both terminals.
func (s Streams) IsTerminal() bool { return view.IsTerminal(s.In) && view.IsTerminal(s.Err) }

// notes returns a function that prints a note to standard error.
func (s Streams) notes(format view.Format) func(string) {
	return func(text string) {
		view.Notes(s.Err, format).Emit(event.Event{Kind: event.Note, Text: s.filter.Message(text)})
	}
}

// The exit codes, part of the command contract.
const (
	exitDone        = 0
	exitFailed      = 1
	exitChanges     = 2
	exitUsage       = 3
	exitUnreachable = 4
	exitLocked      = 5
	exitAdvisories  = audit.ExitFindings
	exitRehearsal   = rehearsal.ExitFindings
	exitDeadline    = engine.ExitDeadline
	exitInterrupted = 130
	exitCrashed     = 134 // how shells report SIGABRT
)

// ErrChanges is what plan --detailed-exitcode returns when the plan is not empty. It is an
// answer, not a failure: nothing is printed for it.
var ErrChanges = errors.New("the plan has changes")

// UsageError says that the command line is wrong.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// ExitCode is the process's exit code for this error.
func (e *UsageError) ExitCode() int { return exitUsage }

// usagef makes a UsageError.
func usagef(format string, args ...any) error {
	return &UsageError{fmt.Errorf(format, args...)}
}

// exitCode is the one place where an error becomes an exit code. An error type of any package
// chooses its own code with a method ExitCode() int; types and values that have none are in
// the list here. Once ctx is cancelled, by a signal, whatever a command returns is a
// consequence of that. When errors are joined the first that has a code decides.
func exitCode(ctx context.Context, err error) int {
	if err == nil {
		return exitDone
	}
	if ctx.Err() != nil {
		return exitInterrupted
	}
	if coded, ok := errors.AsType[interface {
		error
		ExitCode() int
	}](err); ok && !isChildProcess(coded) {
		return coded.ExitCode()
	}
	if _, ok := errors.AsType[*host.UnreachableError](err); ok {
		return exitUnreachable
	}
	switch {
	case errors.Is(err, ErrChanges):
		return exitChanges
	case errors.Is(err, context.Canceled):
		return exitInterrupted
	}
	return exitFailed
}

// isChildProcess reports whether err is the exit status of a program that clusterctl ran. Its exit codes mean something
// else than ours, so only commandError passes one on.
func isChildProcess(err error) bool {
	_, ok := err.(*exec.ExitError) // not errors.As: commandError wraps one
	return ok
}

// exitCodesHelp is the part of the help text that lists the exit codes.
func exitCodesHelp() string {
	var b strings.Builder
	b.WriteString("Exit codes:\n")
	for _, c := range []struct {
		code    int
		meaning string
	}{
		{exitDone, "success"},
		{exitFailed, "failure"},
		{exitChanges, "\"plan --detailed-exitcode\" found changes, or \"certs check\" found only warnings"},
		{exitUsage, "invalid spec or command line, or a refused operation"},
		{exitUnreachable, "a host is unreachable or rejected the login"},
		{exitLocked, "another clusterctl process holds the cluster lock or changed the cluster state"},
		{exitAdvisories, "\"audit\" found an advisory in linked code"},
		{exitRehearsal, "\"upgrade plan --rehearse\" found a problem"},
		{exitDeadline, "the run reached its --deadline or was paused, and work remains"},
		{exitInterrupted, "interrupted"},
		{exitCrashed, "clusterctl crashed (SIGABRT)"},
	} {
		fmt.Fprintf(&b, "  %-4d %s\n", c.code, c.meaning)
	}
	b.WriteString("\nWith multiple specs, the worst result sets the exit code. From worst to best: 130, 3, 1, 4, 5, 8, 6, 2, 0.\n")
	return strings.TrimRight(b.String(), "\n")
}

// newVersionCommand makes "clusterctl version". supported lists the Kubernetes versions that
// this build can install, newest first.
func newVersionCommand(s Streams, supported func() []string) *cobra.Command {
	var format view.Format
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Show the clusterctl version and supported Kubernetes versions",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return view.NewOutput(s.Out, format).Version(currentVersion(supported))
		},
	}
	addOutputFlag(cmd, &format)
	return cmd
}

// currentVersion describes this binary.
func currentVersion(supported func() []string) view.Version {
	info, _ := debug.ReadBuildInfo() // nil in a binary built without module support
	v := versionOf(info)
	v.Version, v.Format = cmp.Or(release.ToolVersion(), v.Version), release.NewestFormat
	v.Bundles = release.Published().Repository
	v.Kubernetes, v.Untested = supported(), slices.DeleteFunc(supported(), release.Tested)
	return v
}

// versionOf reads what the Go toolchain stamped into the binary: the module version (from the
// Git tag) and the commit.
func versionOf(info *debug.BuildInfo) view.Version {
	v := view.Version{Version: "unknown"}
	if info == nil {
		return v
	}
	v.Go = info.GoVersion
	if info.Main.Version != "" {
		v.Version = info.Main.Version
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			v.Commit = setting.Value
		case "vcs.modified":
			v.Modified = setting.Value == "true"
		}
	}
	return v
}
