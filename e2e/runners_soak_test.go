//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"clusterctl/e2e/harness"
)

// trigger starts a job: check, push, the name of a scheduled job, or with manual set, any job.
type trigger struct {
	job    string
	manual bool
	plan   string // the ID that a manual up job approves
}

// runner runs the pipeline of one forge with a third-party program.
type runner struct {
	forge string
	// command returns the shell command that runs a job in the checkout. It may write files to a directory.
	command func(t *testing.T, dir string, f *harness.Forge, secrets map[string]string, on trigger) string
	// cancel is a shell command that signals the job's script, whose process is $1, as the forge's own runner does.
	cancel string
}

func writeJSON[T any](t *testing.T, path string, value T) string {
	t.Helper()
	text, err := json.Marshal(value)
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// installRunners returns the runners, and the directories of their programs.
func installRunners(t *testing.T) (all []runner, path string) {
	dir := t.TempDir()
	path = dir + "/env/bin:" + dir + "/node_modules/.bin"
	harness.Command{Program: "bash", Args: []string{"-ec", `cd "$1"; PATH=$2:$PATH
		micromamba create --quiet --yes --prefix ./env --channel conda-forge act=0.2.87 nodejs=26.10 rsync
		npm install --silent --ignore-scripts --prefix . gitlab-ci-local@4.75.1`, "install", dir, path}}.Run(t).Exits(t, 0)
	return []runner{
		// The runner signals only the process that it has started.
		{"github", actCommand, `test "$(ps -o comm= -p $(ps -o ppid= -p $1))" = act; kill -INT $1`},
		{"gitlab", gitlabCommand, `kill -TERM $(ps -o ppid= -p $1) $1`},
	}, path
}

func actCommand(t *testing.T, dir string, f *harness.Forge, secrets map[string]string, on trigger) string {
	var payload struct {
		Schedule string            `json:"schedule,omitempty"`
		Inputs   map[string]string `json:"inputs,omitempty"`
	}
	event := "schedule"
	switch {
	case on.manual:
		event, payload.Inputs = "workflow_dispatch", map[string]string{"job": on.job, "plan": on.plan}
	case on.job == "push":
		event = "push"
	case on.job == "check":
		event, secrets = "pull_request", nil
	default:
		payload.Schedule = map[string]string{"drift": "17 * * * *", "backup": "37 */6 * * *", "rotate": "47 3 1 * *", "repair": "7,27,47 * * * *", "audit": "53 5 * * *"}[on.job]
	}
	all := map[string]string{"GITHUB_TOKEN": f.Token}
	maps.Copy(all, secrets)
	// act does not know concurrency.queue.
	return fmt.Sprintf(`sed '/ queue: /d' .github/workflows/clusters.yaml >%[1]s/workflow.yaml
		ACT_DISABLE_VERSION_CHECK=1 act %s -W %[1]s/workflow.yaml -e %[3]s --secret-file %s --action-cache-path %[1]s/act \
		-P clusters=-self-hosted -P ubuntu-latest=-self-hosted --container-daemon-socket - --no-cache-server --action-offline-mode`,
		dir, event, writeJSON(t, dir+"/event.json", payload), writeJSON(t, dir+"/secrets.yaml", all))
}

func gitlabCommand(t *testing.T, dir string, f *harness.Forge, secrets map[string]string, on trigger) string {
	variables := map[string]string{"CI_PIPELINE_SOURCE": "schedule", "JOB": on.job, "PUSH_TOKEN": f.Token, "CI_SERVER_URL": f.URL}
	maps.Copy(variables, secrets)
	switch {
	case on.manual:
		variables["CI_PIPELINE_SOURCE"], variables["PLAN"] = "web", on.plan
	case on.job == "push":
		variables["CI_PIPELINE_SOURCE"] = "push"
		delete(variables, "JOB")
	case on.job == "check":
		variables = map[string]string{"CI_PIPELINE_SOURCE": "merge_request_event", "CI_MERGE_REQUEST_DIFF_BASE_SHA": "HEAD^"}
	}
	file, err := filepath.Rel(dir+"/checkout", writeJSON(t, dir+"/variables.yaml", variables))
	if err != nil {
		t.Fatal(err)
	}
	return "gitlab-ci-local --force-shell-executor --evaluate-rule-changes=false --variables-file " + file
}
