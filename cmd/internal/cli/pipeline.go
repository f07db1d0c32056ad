package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/pipeline"
	"clusterctl/cmd/internal/view"
	"clusterctl/components/release"
	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

type pipelineOptions struct {
	archive    pipeline.Archive
	stateInGit bool
}

func newPipelineCommand(streams Streams) *cobra.Command {
	var o pipelineOptions
	initialize := &cobra.Command{
		Use:   "init github|gitlab",
		Short: "Write the CI pipeline for the specs in clusters/",
		Long: "Writes the pipeline's files in the current directory, which must be the root of a Git repository.\n" +
			"Lists the secrets that the specs in clusters/ need, and the remaining steps. Overwrites no file.",
		Example:   "  clusterctl pipeline init github --url https://downloads.example.com/clusterctl.tar.gz --sha256 \"$SUM\"",
		Args:      cobra.ExactArgs(1),
		ValidArgs: []string{"github", "gitlab"},
		RunE:      func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), streams, args[0]) },
	}
	initialize.Flags().StringVar(&o.archive.URL, "url", "", "`URL` of the release archive of clusterctl that jobs download")
	initialize.Flags().StringVar(&o.archive.SHA256, "sha256", "", "SHA-256 `checksum` of that archive")
	initialize.Flags().BoolVar(&o.stateInGit, "state-in-git", false, "accept specs whose state is not in a bucket; jobs then commit the encrypted state")
	cmd := &cobra.Command{Use: "pipeline", Short: "Set up a GitOps pipeline"}
	cmd.AddCommand(initialize)
	return cmd
}

func (o pipelineOptions) run(ctx context.Context, streams Streams, name string) error {
	i := slices.IndexFunc(pipeline.Forges(), func(f pipeline.Forge) bool { return f.Name == name })
	if i < 0 {
		return usagef("unknown CI service %q: must be github or gitlab", name)
	}
	forge := pipeline.Forges()[i]
	if u, err := url.Parse(o.archive.URL); err != nil || u.Scheme == "" || !regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString(o.archive.SHA256) {
		return usagef("--url must be the URL of a release archive of clusterctl, and --sha256 its checksum of 64 hexadecimal digits")
	}
	needs, err := o.needs(streams)
	if err != nil {
		return err
	}
	needs = checkRepository(ctx, forge, needs)
	files, err := pipeline.Files(forge, o.archive, needs.Secrets)
	if err != nil {
		return err
	}
	written, err := writePipeline(files)
	if err != nil {
		return err
	}
	for _, warning := range needs.Warnings {
		streams.notes(view.Text)("warning: " + warning)
	}
	var text strings.Builder
	for _, f := range files {
		text.WriteString(map[bool]string{true: "Wrote ", false: "Kept "}[slices.Contains(written, f)] + f.Path + "\n")
	}
	text.WriteString("\nSecrets:\n")
	for _, s := range append(needs.Secrets, forge.Secrets...) {
		text.WriteString("  " + forge.SecretName(s) + "\t" + s.Content + "\n")
	}
	text.WriteString("\nNext steps:\n")
	for i, step := range forge.NextSteps(needs) {
		fmt.Fprintf(&text, "  %d. %s\n", i+1, step)
	}
	table := tabwriter.NewWriter(streams.Out, 0, 0, 2, ' ', 0)
	_, err = table.Write([]byte(text.String()))
	return errors.Join(err, table.Flush())
}

func (o pipelineOptions) needs(streams Streams) (pipeline.Needs, error) {
	for _, required := range []string{".git", pipeline.SpecDir} {
		if _, err := os.Stat(required); err != nil {
			return pipeline.Needs{}, remedy.With(remedy.Refuse("the current directory has no %s", required), remedy.Do("run this command in the root of a Git repository that has its specs in clusters/"))
		}
	}
	paths, err := specPaths([]string{pipeline.SpecDir}, streams.notes(view.Text))
	if err != nil {
		return pipeline.Needs{}, err
	}
	var specs []*spec.Cluster
	for _, l := range spec.LoadAll(paths) {
		if l.Err != nil {
			return pipeline.Needs{}, l.Err
		}
		if l.Cluster.Spec.Bundle == nil && release.Published().Repository == "" {
			streams.notes(view.Text)(fmt.Sprintf("warning: %s: jobs have no bundle to install; %s", l.Path, remedy.Do("push a bundle to a registry, and set spec.bundle")))
		}
		specs = append(specs, l.Cluster)
	}
	return pipeline.NeedsOf(specs, o.stateInGit)
}

// checkRepository warns about what would break the pipeline or leak a secret. A file that is in Git needs no CI secret.
func checkRepository(ctx context.Context, forge pipeline.Forge, needs pipeline.Needs) pipeline.Needs {
	git := func(args ...string) bool {
		_, err := gitBeside(ctx, ".git", args...)
		return err == nil
	}
	needs.Secrets = slices.DeleteFunc(needs.Secrets, func(s pipeline.Secret) bool {
		if s.File == "" || strings.HasPrefix(s.File, "~") {
			return false
		}
		tracked := git("ls-files", "--error-unmatch", "--", ":(literal)"+s.File)
		if tracked {
			needs.Warnings = append(needs.Warnings, s.File+" is in Git, so jobs use that copy; "+remedy.Do("if it is secret, remove it from Git and replace the secret").String())
		} else if !git("check-ignore", "--quiet", "--", s.File) {
			needs.Warnings = append(needs.Warnings, "Git does not ignore "+s.File+"; "+remedy.Do("add it to .gitignore before you commit").String())
		}
		return tracked
	})
	if branch, _ := gitBeside(ctx, ".git", "branch", "--show-current"); forge.Name == "github" && branch != "main" && !git("rev-parse", "--verify", "main") {
		needs.Warnings = append(needs.Warnings, "the repository has no branch main; "+remedy.Do("replace main with your default branch in the workflow").String())
	}
	return needs
}

// writePipeline returns the files that were missing. It writes nothing if a script or a configuration exists with other content.
func writePipeline(files []pipeline.File) (missing []pipeline.File, err error) {
	for _, f := range files {
		if _, err := os.Lstat(f.Path); errors.Is(err, fs.ErrNotExist) {
			missing = append(missing, f)
		} else if old, _ := spec.ReadFile(f.Path, spec.MaxTextSize); string(old) != f.Content && f.Path != pipeline.AuditExceptions {
			return nil, remedy.With(remedy.Refuse("%s already exists, so no file was written", f.Path), remedy.Do("move that file away, run the command again, and compare the two"))
		}
	}
	for _, f := range missing {
		if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
			return nil, err
		}
		if err := file.Write(f.Path, []byte(f.Content), f.Mode); err != nil {
			return nil, err
		}
	}
	return missing, nil
}
