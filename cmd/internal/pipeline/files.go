package pipeline

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"clusterctl/examples"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/remedy"
)

// Forge is a service that hosts the repository and runs its pipeline.
type Forge struct {
	Name, Config string
	Secrets      []Secret // that the jobs need for the forge itself
	Steps        []string // that remain after the files are written
}

// Forges returns the supported forges.
func Forges() []Forge {
	return []Forge{
		{Name: "github", Config: ".github/workflows/clusters.yaml", Steps: []string{
			"Create the environment \"clusters\" with these secrets, and restrict it to the branch main.",
			"Add a runner that reaches the hosts to the runner group \"clusters\". It needs bash, curl, flock, git and tar.",
			"Commit and push the files. The up job shows a plan and fails, because the first plan needs an approval.",
			"Review the plan, and run the workflow with the job up and the plan's ID.",
		}},
		{Name: "gitlab", Config: ".gitlab-ci.yml", Secrets: []Secret{{Name: "PUSH_TOKEN", Content: "a project access token with the scope write_repository"}}, Steps: []string{
			"Create these secrets as protected CI/CD variables. On the same page, allow pipeline variables for maintainers.",
			"Register a protected runner that reaches the hosts, with the tag \"clusterctl\". It needs bash, curl, flock, git and tar.",
			"Create a schedule for each value of JOB: drift (hourly), backup (every 6 hours), rotate (monthly), repair (every 20 minutes) and audit (daily).",
			"Commit and push the files. The up job shows a plan and fails, because the first plan needs an approval.",
			"Review the plan, and run a pipeline with JOB=up and the plan's ID in PLAN.",
		}},
	}
}

// SecretName returns the name under which the user creates a secret. GitHub reserves the prefix GITHUB_, in any case.
func (f Forge) SecretName(s Secret) string {
	if f.Name == "github" && strings.HasPrefix(strings.ToUpper(s.Name), "GITHUB_") {
		return "SPEC_" + s.Name
	}
	return s.Name
}

// NextSteps returns what the user must do after the files are written.
func (f Forge) NextSteps(n Needs) []string {
	if !n.Pulumi {
		return f.Steps
	}
	const afterRunner = 2
	return slices.Insert(slices.Clone(f.Steps), afterRunner,
		"Install the Pulumi CLI, version "+engine.OldestCLI+" or later, on the runner's PATH: https://www.pulumi.com/docs/install")
}

// AuditExceptions is the generated file whose content belongs to the user.
const AuditExceptions = "ci/audit-ignore.yaml"

// Archive is the release archive of clusterctl that jobs install.
type Archive struct{ URL, SHA256 string }

// File is a generated file, with a path relative to the root of the repository.
type File struct {
	Path, Content string
	Mode          fs.FileMode
}

// Files returns the example pipeline with the user's archive and secrets.
func Files(forge Forge, archive Archive, secrets []Secret) ([]File, error) {
	var variables, files strings.Builder
	for _, s := range secrets {
		fmt.Fprintf(&variables, "          %s: ${{ secrets.%s }}\n", s.Name, forge.SecretName(s))
		if s.File != "" {
			fmt.Fprintf(&files, "  %s\n", remedy.Word(s.Name+" "+s.File))
		}
	}
	edits := map[string]string{
		`(?m)^url=.*\nsha256=.*$`:            "url=" + remedy.Word(archive.URL) + "\nsha256=" + archive.SHA256,
		`(?m)^secret_files=\(\n(  .*\n)*`:    "secret_files=(\n" + files.String(),
		`(?m)# Secrets:\n(.*secrets\..*\n)*`: "# Secrets:\n" + variables.String(),
	}
	out := []File{{Path: forge.Config, Mode: 0o644}, {Path: "ci/pipeline.sh", Mode: 0o755}, {Path: AuditExceptions, Mode: 0o644}}
	for i, f := range out {
		text, err := examples.Pipeline.ReadFile("gitops/" + f.Path)
		if err != nil {
			return nil, err
		}
		for pattern, replacement := range edits {
			text = regexp.MustCompile(pattern).ReplaceAllLiteral(text, []byte(replacement))
		}
		out[i].Content = string(text)
	}
	return out, nil
}
