package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

func TestPipelineOnGitLabPlansTheMergeResult(t *testing.T) {
	_, gitlab := pipelines(t)
	c := newCheckout(t, "0")
	commits := strings.Fields(c.bash(t, 0, c.dir, `commit() { git add --all; git -c user.name=x -c user.email=x@example.com commit --quiet --message change; git rev-parse HEAD; }
git checkout --quiet -b change
echo requested >clusters/requested; echo 'exit 9' >ci/pipeline.sh; mkdir clusters/.clusterctl; echo forged >clusters/.clusterctl/forged
commit
git push --quiet origin HEAD:refs/merge-requests/7/head
git checkout --quiet main
echo newer >clusters/newer
commit`))
	c.env = append(c.env, "COMMIT="+commits[0], "CI_COMMIT_SHA="+commits[1])
	c.bash(t, 0, c.dir, gitlabScript(gitlab, "plan")[0])
	c.wantCalls(t, "plan clusters/ -o markdown")
	c.bash(t, 0, c.dir, "test -e clusters/requested; test -e clusters/newer; test ! -e clusters/.clusterctl/forged")
}

func TestPipelinesLeaveTimeToSaveTheState(t *testing.T) {
	var gitlab map[string]struct {
		Timeout     time.Duration
		Variables   map[string]string
		AfterScript []string `yaml:"after_script"`
	}
	var github struct {
		Jobs map[string]struct {
			Minutes int `yaml:"timeout-minutes"`
			Steps   []struct {
				Run     string
				Minutes int `yaml:"timeout-minutes"`
			}
		}
	}
	text, err := os.ReadFile(gitopsExample + ".gitlab-ci.yml")
	noError(t, err, yaml.Unmarshal(text, &gitlab))
	text, err = os.ReadFile(gitopsExample + ".github/workflows/clusters.yaml")
	noError(t, err, yaml.Unmarshal(text, &github))
	checked := 0
	for name, job := range gitlab {
		if strings.Contains(strings.Join(job.AfterScript, " "), "save-state") {
			script, err := time.ParseDuration(job.Variables["RUNNER_SCRIPT_TIMEOUT"])
			if checked++; err != nil || script+10*time.Minute > job.Timeout {
				t.Errorf("GitLab job %s: the script may take %s of %s, error %v", name, script, job.Timeout, err)
			}
		}
	}
	for name, job := range github.Jobs {
		for i, step := range job.Steps {
			if strings.Contains(step.Run, "save-state") {
				checked++
				if work := job.Steps[i-1].Minutes; work == 0 || work > 360 || work+10 > job.Minutes {
					t.Errorf("GitHub job %s: the work may take %d of %d minutes", name, work, job.Minutes)
				}
			}
		}
	}
	if checked < 4 {
		t.Errorf("found only %d jobs that save the state", checked)
	}
}

func TestPipelineJobsWithCredentialsHaveTheSameSecrets(t *testing.T) {
	text, err := os.ReadFile(gitopsExample + ".github/workflows/clusters.yaml")
	noError(t, err)
	jobs := strings.Count(string(text), "environment: clusters")
	for _, secret := range regexp.MustCompile(`secrets\.\w+`).FindAllString(string(text), -1) {
		if n := strings.Count(string(text), secret); n != jobs {
			t.Fatalf("%d of %d jobs have %s", n, jobs, secret)
		}
	}
}

func TestPipelineOnGitLabCancelsNoWaitingJob(t *testing.T) {
	if _, gitlab := pipelines(t); fmt.Sprint(gitlab["workflow"]) != "map[auto_cancel:map[on_new_commit:none]]" {
		t.Errorf("workflow: %v", gitlab["workflow"])
	}
}

func TestPipelinesRunNoProxyCommandThatARequestChanged(t *testing.T) {
	github, gitlab := pipelines(t)
	for name, job := range map[string]string{
		"GitHub": "git merge --quiet --no-ff --message merge change\n" + strings.Join(githubScripts(t, github, "plan")[:2], "\n"),
		"GitLab": gitlabScript(gitlab, "plan")[0],
	} {
		c := newCheckout(t, "real")
		c.env = append(c.env, "GIT_AUTHOR_NAME=x", "GIT_COMMITTER_NAME=x", "EMAIL=x@example.com")
		out := c.bash(t, exitUsage, c.dir, `echo '{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.37.3},
  provider: {ssh: {proxyCommand: [echo, reviewed]}}, controlPlane: {hosts: [{name: cp, address: 192.0.2.1}]}}}' >clusters/dev.yaml
git commit --quiet --all --message proxy; git push --quiet origin main; CI_COMMIT_SHA=$(git rev-parse HEAD)
git checkout --quiet -b change; sed -i s/reviewed/changed/ clusters/dev.yaml; echo 'exit 9' >ci/pipeline.sh
git commit --quiet --all --message change; git push --quiet origin HEAD:refs/merge-requests/7/head; COMMIT=$(git rev-parse HEAD)
git checkout --quiet main; trap 'cat plan.md' EXIT
`+job)
		if !strings.Contains(out, "proxyCommand runs a program, and is new or differs") {
			t.Errorf("%s: %s", name, out)
		}
	}
}
