package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/report/redact"
	"clusterctl/provision/cloud"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// newSpecCommand makes "clusterctl spec". Its commands change no host.
func newSpecCommand(streams Streams, o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "spec",
		Short: "Create, import and validate spec files",
	}
	cmd.AddCommand(newSpecInitCommand(streams), newSpecImportCommand(o), newSpecValidateCommand(streams), newSpecShowCommand(streams),
		newSpecListCommand(streams), newSpecSchemaCommand(streams))
	return cmd
}

// specInitOptions are the flags of "clusterctl spec init".
type specInitOptions struct {
	provider, name, kubernetes string
	file                       string
}

func newSpecInitCommand(streams Streams) *cobra.Command {
	o := specInitOptions{file: "-"}
	cmd := &cobra.Command{
		Use:   "init [FILE|-]",
		Short: "Generate a commented starter spec",
		Long: "Writes a complete spec file with comments, to standard output or to FILE.\n" +
			"A file that exists is never overwritten.",
		Example: "  clusterctl spec init --provider local dev.yaml\n  clusterctl spec init --provider ssh --name prod prod.yaml",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.file = args[0]
			}
			if name := o.nameOfFile(); name != o.provider && slices.Contains(spec.ExampleKinds(), name) && !cmd.Flags().Changed("provider") {
				streams.notes(view.Text)(fmt.Sprintf("warning: %s is a file name, and the spec uses the %s provider; %s", o.file, o.provider,
					remedy.Do("to choose the provider, add --provider %s", name)))
			}
			return o.run(streams)
		},
	}
	kinds := strings.Join(spec.ExampleKinds(), " or ")
	cmd.Flags().StringVar(&o.provider, "provider", spec.ExampleKinds()[0], "host provider: `"+kinds+"`")
	cmd.Flags().StringVar(&o.name, "name", "", "the cluster's `name` (default: FILE without its extension, or dev)")
	cmd.Flags().StringVar(&o.kubernetes, "kubernetes", "", "the Kubernetes `version`, as x.y.z")
	return cmd
}

func (o specInitOptions) run(streams Streams) error {
	name := cmp.Or(o.name, o.nameOfFile())
	text, err := spec.New(o.provider, name, o.kubernetes)
	if err != nil {
		return &UsageError{err}
	}
	if o.file == "-" {
		_, err := streams.Out.Write(text)
		return err
	}
	if err := createFile(o.file, text); err != nil {
		return err
	}
	_, err = fmt.Fprintf(streams.Err, "Wrote the spec of cluster %s to %s.\nNext, %s\n", spec.NameIn(o.file), o.file,
		remedy.Do("review the file, then create the cluster").Run("clusterctl", "up", o.file))
	return err
}

// nameOfFile returns the longest valid cluster name that the file's name starts with, or "".
func (o specInitOptions) nameOfFile() string {
	stem := strings.ToLower(strings.TrimSuffix(filepath.Base(o.file), filepath.Ext(o.file)))
	name := strings.Trim(regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(stem, "-"), "-")
	for ; name != ""; name = name[:len(name)-1] {
		if _, err := spec.New(o.provider, name, ""); err == nil {
			break
		}
	}
	return name
}

// createFile writes a new file and refuses to touch one that exists.
func createFile(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, os.ErrExist) {
		return fileExists(path)
	}
	if err != nil {
		return fmt.Errorf("cannot write spec: %w", err)
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path) // half a spec would be refused the next time
		return fmt.Errorf("cannot write spec: %w", err)
	}
	return nil
}

// SpecCheck is the answer of "clusterctl spec validate -o json".
type SpecCheck struct {
	Schema string          `json:"schema"` // version of this shape, always v1
	Valid  bool            `json:"valid"`  // all files are
	Files  []SpecFileCheck `json:"files"`  // in the order of the command line
}

// SpecFileCheck is one file of a SpecCheck.
type SpecFileCheck struct {
	Path     string         `json:"path"`
	Valid    bool           `json:"valid"`
	Cluster  string         `json:"cluster,omitempty"`    // name, when valid
	Version  string         `json:"kubernetes,omitempty"` // version, when valid
	Problems []spec.Problem `json:"problems"`             // by line; never null
}

func newSpecValidateCommand(streams Streams) *cobra.Command {
	var format view.Format
	cmd := &cobra.Command{
		Use:   "validate SPEC...",
		Short: "Validate spec files",
		Long: "Validates spec files, or all specs in a directory, and reports every problem. Clusters that list\n" +
			"each other in spec.peers must not have overlapping pod, Service or host addresses. Exits with 3 if a\n" +
			"spec or a file in spec.addons.manifests is invalid. Does not connect to hosts or render charts.",
		Example: "  clusterctl spec validate cluster.yaml\n  clusterctl spec validate clusters/ -o json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if i := slices.Index(args, "-"); i >= 0 {
				args[i] = "/dev/stdin"
			}
			return validateSpecs(streams, format, args)
		},
	}
	addOutputFlag(cmd, &format)
	return cmd
}

// validateSpecs shows the answer for all files, then gives the problems of all as one error.
func validateSpecs(streams Streams, format view.Format, args []string) error {
	paths, err := specPaths(args, streams.notes(format))
	if err != nil {
		return err
	}
	answer := SpecCheck{Schema: "v1", Valid: true}
	var errs []error
	for _, loaded := range spec.LoadAll(paths) {
		if c := cmp.Or(loaded.Cluster, spec.Inspectable(loaded.Err)); c != nil {
			streams.filter.Add(func() []string { return redact.OfSpec(c, os.Environ()) })
			addPresetWarnings(c)
			for _, p := range c.Warnings {
				if !p.BlocksUp || loaded.Err != nil {
					streams.notes(format)(fmt.Sprintf("warning: %s:%d: %s", cmp.Or(p.File, c.File), p.Line, p))
				}
			}
		}
		if c := loaded.Cluster; c != nil {
			for _, reason := range cloud.CreationObstacles(c) {
				streams.notes(format)(fmt.Sprintf("warning: %s: \"up\" would not create this cluster: %s", c.File, reason))
			}
		}
		check, err := checkSpec(loaded)
		for i := range check.Problems {
			p := &check.Problems[i]
			p.Message, p.Suggestion = streams.filter.Message(p.Message), p.Suggestion.Map(streams.filter.Message)
		}
		answer.Files = append(answer.Files, check)
		if err != nil {
			answer.Valid = false
			errs = append(errs, err)
		}
	}
	if err := showSpecCheck(streams.Out, format, answer); err != nil {
		return err
	}
	return errors.Join(errs...)
}

// checkSpec is the answer for one file. One that cannot be read is a problem of the command line's
// like one that is wrong.
func checkSpec(l spec.Loaded) (SpecFileCheck, error) {
	check := SpecFileCheck{Path: l.Path}
	if wrong, ok := errors.AsType[*spec.Error](l.Err); ok {
		check.Problems = wrong.Problems
		return check, l.Err
	}
	err := l.Err
	if err == nil {
		err = checkRelease(l.Cluster)
	}
	if err != nil {
		check.Problems = append(check.Problems, specProblem("", err))
		return check, err
	}
	problems := manifestProblems(l.Cluster)
	if unworkable, ok := errors.AsType[*spec.Error](l.Cluster.Unworkable()); ok {
		problems = append(unworkable.Problems, problems...)
	}
	if len(problems) > 0 {
		check.Problems = problems
		return check, &spec.Error{Path: l.Path, Problems: problems}
	}
	check.Valid, check.Cluster, check.Version = true, l.Cluster.Metadata.Name, l.Cluster.Spec.Kubernetes.Version
	return check, nil
}

// showSpecCheck writes the files that are valid; as JSON, all. Problems as text are the error.
func showSpecCheck(w io.Writer, format view.Format, answer SpecCheck) error {
	if format == view.JSON {
		return view.NewOutput(w, format).JSON(answer)
	}
	for _, f := range answer.Files {
		if !f.Valid {
			continue
		}
		if _, err := fmt.Fprintf(w, "%s: valid, cluster %s, Kubernetes %s\n", f.Path, f.Cluster, f.Version); err != nil {
			return err
		}
	}
	return nil
}

func newSpecShowCommand(streams Streams) *cobra.Command {
	var options spec.ShowOptions
	var format view.Format
	cmd := &cobra.Command{
		Use:   "show SPEC",
		Short: "Print a spec merged with its bases",
		Long: "Prints a spec as one file, merged with the bases that it extends. The output has no comments or defaults,\n" +
			"and its paths are relative to SPEC. Exits with 3 if the spec is invalid.",
		Example: "  clusterctl spec show prod.yaml\n  clusterctl spec show prod.yaml --sources",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if options.JSON = format == view.JSON; options.JSON && options.Sources {
				return usagef("--sources cannot be used with JSON output")
			}
			text, err := spec.Show(args[0], options)
			if err != nil {
				return err
			}
			_, err = streams.Out.Write(text)
			return err
		},
	}
	addOutputFlag(cmd, &format, "yaml")
	cmd.Flags().BoolVar(&options.Sources, "sources", false, "add the file and line of each value as a comment")
	cmd.Flags().BoolVar(&options.Secrets, "show-secrets", false, "print the inline content of secret host files and units")
	return cmd
}

func newSpecListCommand(streams Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "list DIRECTORY...",
		Short: "List the cluster specs in directories, for scripts",
		Long: "Prints the path of each spec that other commands would process, one per line. It omits bases and other\n" +
			"YAML files, and does not validate the specs.",
		Example: "  clusterctl spec list clusters/",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			for _, arg := range args {
				if _, err := os.Stat(arg); err != nil {
					return &spec.ReadError{Err: err}
				}
			}
			paths, err := specPaths(args, streams.notes(view.Text))
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(streams.Out, strings.Join(paths, "\n"))
			return err
		},
	}
}

func newSpecSchemaCommand(streams Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of spec files, for editors",
		Long: "Prints the JSON Schema (draft 2020-12) of spec files with a description of every field.\n" +
			"For autocompletion and validation in an editor, save the output as FILE and start your spec with:\n\n  # yaml-language-server: $schema=FILE",
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			text, err := spec.Schema()
			if err != nil {
				return err
			}
			_, err = streams.Out.Write(text)
			return err
		},
	}
}
