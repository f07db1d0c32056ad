package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/phases/engine"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// addRolloutFlags is for commands that disrupt nodes. It also notes how to repeat the command, for "status" and "resume".
// See addControls for readOnly.
func (o *clusterOptions) addRolloutFlags(cmd *cobra.Command, readOnly ...*bool) {
	o.addSkipCheckFlag(cmd)
	cmd.PreRun = func(cmd *cobra.Command, args []string) {
		o.resume = resumeCommand(cmd, args)
		o.request = state.Request{Run: flagValue(cmd, "run"), SkipChecks: o.skipChecks, PauseAfter: flagValue(cmd, "pause-after")}
	}
	o.addAllowFlag(cmd)
	o.addControls(cmd, readOnly...)
}

func (o *clusterOptions) addSkipCheckFlag(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&o.skipChecks, "skip-check", nil,
		"skip the check with this `name` in this run; also NAME:HOST or workloads:NAMESPACE/NAME; can be repeated")
}

func (o *clusterOptions) addAllowFlag(cmd *cobra.Command) {
	cmd.Flags().Var(&o.allow, "allow", "refuse a plan whose impact has other `kinds` than these: "+strings.Join(allowValues(), ", "))
	_ = cmd.RegisterFlagCompletionFunc("allow", cobra.FixedCompletions(allowValues(), cobra.ShellCompDirectiveNoFileComp)) // The flag exists.
}

// allowFlag takes kinds of impact, separated by commas. It is nil until the flag is set.
type allowFlag []workflow.ImpactKind

const noImpact = "none"

func allowValues() []string { return append([]string{noImpact}, kindNames(workflow.ImpactKinds())...) }

func kindNames(kinds []workflow.ImpactKind) []string {
	out := make([]string, len(kinds))
	for i, kind := range kinds {
		out[i] = string(kind)
	}
	return out
}

func (f *allowFlag) Type() string { return "kinds" }

func (f *allowFlag) String() string {
	if *f == nil {
		return ""
	}
	return cmp.Or(strings.Join(kindNames(*f), ","), noImpact)
}

func (f *allowFlag) Set(text string) error {
	*f = append(allowFlag{}, *f...)
	for name := range strings.SplitSeq(text, ",") {
		if !slices.Contains(allowValues(), name) {
			return fmt.Errorf("%q is not one of these kinds: %s", name, strings.Join(allowValues(), ", "))
		}
		if name != noImpact {
			*f = append(*f, workflow.ImpactKind(name))
		}
	}
	return nil
}

// deadlineFlag takes a duration from now, or a time.
type deadlineFlag struct {
	engine.Deadline
	text string
}

func (f *deadlineFlag) String() string { return f.text }
func (f *deadlineFlag) Type() string   { return "time" }

func (f *deadlineFlag) Set(text string) (err error) {
	f.text = text
	if d, err := time.ParseDuration(text); err == nil && d > 0 {
		f.Time = time.Now().Add(d)
		return nil
	}
	if f.Time, err = time.Parse(time.RFC3339, text); err != nil || f.IsZero() {
		return errors.New("must be a positive duration such as 45m, or a time with its zone such as 2030-01-31T06:00:00Z")
	}
	return nil
}

// resumeCommand returns the command that continues an invocation, with a placeholder for the path of the spec.
func resumeCommand(cmd *cobra.Command, args []string) remedy.Command {
	words := append(strings.Fields(cmd.CommandPath()), state.SpecPlaceholder)
	if cmd.Flags().Lookup("clusters") == nil { // Otherwise, the further arguments are other specs.
		words = append(words, args[1:]...)
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !state.IsResumed(f.Name) || cmd.InheritedFlags().Lookup(f.Name) != nil {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch {
			case f.Name == "run":
				words = append(words, strings.Fields(state.RunPlaceholder)...)
			case f.NoOptDefVal == value:
				words = append(words, "--"+f.Name)
			default:
				words = append(words, "--"+f.Name+"="+value)
			}
		}
	})
	return words
}
