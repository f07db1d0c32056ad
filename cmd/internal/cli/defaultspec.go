package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const specVariable = "CLUSTERCTL_SPEC"

// makeSpecOptional lets every command whose first argument is SPEC find the spec itself. The commands' own functions always
// get the complete arguments.
func makeSpecOptional(cmd *cobra.Command, s Streams) {
	for _, sub := range cmd.Commands() {
		makeSpecOptional(sub, s)
	}
	names := placeholders(cmd)
	if len(names) == 0 || !strings.HasPrefix(names[0], "SPEC") {
		return
	}
	cmd.Use = strings.Replace(cmd.Use, names[0], "["+names[0]+"]", 1)
	validate, preRun, run := cmd.Args, cmd.PreRun, cmd.RunE
	omitted := func(args []string) bool {
		switch dash := slices.Index(names, "[--"); {
		case len(args) == 0:
			return true
		case len(args) == 1 && names[len(names)-1] == "FILE": // Both arguments are paths.
			return spec.IsOtherFile(args[0])
		case len(names) == 1, isPath(args[0]), dash > 0 && cmd.ArgsLenAtDash() >= dash:
			return false
		}
		return validate(cmd, withFirst("SPEC", args)) == nil
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if omitted(args) {
			args = withFirst("SPEC", args)
		}
		return validate(cmd, args)
	}
	cmd.PreRun = nil
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if omitted(args) {
			path, err := defaultSpec(cmd, s.notes(view.Format(flagValue(cmd, "output"))))
			if err != nil {
				example := append(strings.Fields(cmd.CommandPath()), required(names)...)
				return &UsageError{remedy.With(err, remedy.Do("set CLUSTERCTL_SPEC, or name the spec file").Run(example...))}
			}
			args = withFirst(path, args)
		}
		if preRun != nil {
			preRun(cmd, args)
		}
		if err := run(cmd, args); err != nil {
			return withSpecPath(err, args[0])
		}
		return nil
	}
}

func withFirst(first string, args []string) []string { return append([]string{first}, args...) }

// isPath tells a spec from a host name or a kubectl command. An empty argument is a script's unset variable, which must not
// select another cluster.
func isPath(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && !info.IsDir() || arg == "" || strings.Contains(arg, "/") || spec.HasExtension(arg)
}

// flagValue returns "" if the command has no such flag.
func flagValue(cmd *cobra.Command, name string) string {
	if f := cmd.Flag(name); f != nil {
		return f.Value.String()
	}
	return ""
}

// defaultSpec returns the spec of a command line that names none.
func defaultSpec(cmd *cobra.Command, note func(string)) (string, error) {
	if path := os.Getenv(specVariable); path != "" {
		note("using " + path + " from " + specVariable)
		return path, nil
	}
	if cmd.Name() == "down" || flagValue(cmd, "yes") == "true" {
		return "", errors.New(`missing SPEC: "down" and --yes never use the spec in the working directory`)
	}
	found, err := specsIn(".", note)
	switch {
	case err != nil:
		return "", err
	case len(found.Specs) == 0:
		return "", remedy.With(errors.New("missing SPEC: the working directory has no spec"), remedy.Do("to start a new cluster, create one").Run("clusterctl", "spec", "init", "dev.yaml"))
	case len(found.Specs) > 1:
		return "", fmt.Errorf("missing SPEC: the working directory has several specs (%s)", strings.Join(found.Specs, ", "))
	}
	note("using " + found.Specs[0] + ", the only spec in this directory")
	return found.Specs[0], nil
}

// required returns the placeholders before the first optional one.
func required(names []string) []string {
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "[") }); i >= 0 {
		return names[:i]
	}
	return names
}
