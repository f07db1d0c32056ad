package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/provision/remedy"
)

// synonyms are the names that other tools use for our commands.
var synonyms = map[string][]string{
	"up":            {"apply", "create", "install", "deploy", "start", "update", "join"},
	"down":          {"destroy", "delete", "reset"},
	"plan":          {"diff", "preview", "refresh"},
	"history":       {"log"},
	"spec init":     {"init", "new"},
	"spec validate": {"validate", "lint"},
	"spec show":     {"show"},
	"spec import":   {"import"},
	"status":        {"output", "cluster-info"},
	"kubeconfig":    {"config"},
	"unlock":        {"force-unlock"},
	"etcd backup":   {"backup", "snapshot"},
	"etcd restore":  {"restore"},
}

var kubectlCommands = strings.Fields("annotate apply auth cordon cp create delete describe drain edit events exec explain expose get label logs patch port-forward rollout run scale taint top uncordon wait")

// suggestCommands returns the commands that an unknown word may stand for.
func suggestCommands(cmd *cobra.Command, word string) []string {
	if !cmd.HasParent() {
		var out []string
		for ours, theirs := range synonyms {
			if slices.Contains(theirs, word) {
				out = append(out, ours)
			}
		}
		if slices.Contains(kubectlCommands, word) {
			kubectl := `"` + cmd.Name() + " kubectl -- " + word + ` ..."`
			if len(out) > 0 {
				out[0], kubectl = out[0]+" (for the whole cluster)", kubectl+" (for objects in it)"
			}
			out = append(out, kubectl)
		}
		if len(out) > 0 {
			return out
		}
	}
	cmd.SuggestionsMinimumDistance = 2 // Cobra sets its default only for its own messages.
	return cmd.SuggestionsFor(word)
}

// explainFlag adds the right command to the error about an unknown flag. It repeats no argument, which may be a secret.
func explainFlag(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() && cmd.Use == cmd.Name() && cmd.Flags().NArg() > 0 {
		return knownSubcommand(cmd, cmd.Flags().Args())
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	is := func(names ...string) bool { // Terraform's flags have one dash.
		long, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "=")
		return slices.Contains(names, long) || long == "" && slices.Contains(names, unknown.GetSpecifiedName())
	}
	path := strings.Fields(cmd.CommandPath())
	switch {
	case strings.Contains(cmd.Use, "[-- "):
		return remedy.With(err, remedy.Do("put -- before the other program's arguments").Run(path...).
			Args(strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(strings.Join(placeholders(cmd), " ")))...))
	case is("f", "c", "file", "filename", "config", "spec", "var-file") && strings.Contains(cmd.Use, "SPEC"):
		return remedy.With(err, remedy.Do("pass the spec as an argument").Run(path...).Args("SPEC"))
	case is("auto-approve", "force", "non-interactive") && cmd.Flag("yes") != nil:
		return remedy.With(err, remedy.Do("to skip the confirmation, pass --yes"))
	case is("json") && cmd.Flag("output") != nil:
		return remedy.With(err, remedy.Do("for JSON output, pass -o json"))
	case is("dry-run", "plan", "preview", "check") && previews[cmd.Name()] != "":
		return remedy.With(err, remedy.Do("to see the changes without applying them, run").Run(cmd.Root().Name()).Args(strings.Fields(previews[cmd.Name()])...))
	case is("plan", "preview") && cmd.Flag("dry-run") != nil:
		return remedy.With(err, remedy.Do("to see the changes without applying them, pass --dry-run"))
	}
	return err
}

// previews has the read-only counterparts of commands.
var previews = map[string]string{"up": "plan SPEC", "plan": "plan SPEC", "upgrade": "upgrade plan SPEC", "reboot": "reboot SPEC --plan"}

// placeholders returns the words of a usage line between the command's name and its first flag.
func placeholders(cmd *cobra.Command) []string {
	arguments, _, _ := strings.Cut(cmd.Use, " --")
	return strings.Fields(arguments)[1:]
}

// explainArguments names the missing or surplus argument, where Cobra would print a count.
func explainArguments(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		explainArguments(sub)
	}
	validate, names := cmd.Args, placeholders(cmd)
	if validate == nil || len(names) == 0 || cmd.Name() == "help" {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := validate(cmd, args)
		switch {
		case err == nil:
		case len(args) < len(names) && !strings.HasPrefix(names[len(args)], "["):
			return fmt.Errorf("missing %s; usage: %s", strings.TrimSuffix(names[len(args)], "..."), cmd.UseLine())
		case len(args) > len(names) && !strings.Contains(cmd.Use, "..."):
			return fmt.Errorf("unexpected argument %q; usage: %s", args[len(names)], cmd.UseLine())
		}
		return err
	}
}
