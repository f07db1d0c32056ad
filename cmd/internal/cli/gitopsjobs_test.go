package cli

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"clusterctl/cmd/internal/view"
	"clusterctl/e2e/phasetest"
)

// playRun runs a script in place of a command's work. If the script uses $JOB, which is the process of the job, playRun then
// requires exactly one SIGTERM, and takes a moment to stop.
func playRun(script string) error {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM)
	cmd := exec.Command("bash", "-ec", script) //nolint:noctx // The process ends with this command.
	cmd.Env, cmd.Stderr = append(os.Environ(), fmt.Sprint("JOB=", os.Getppid())), os.Stderr
	if err := cmd.Run(); err != nil || !strings.Contains(script, "$JOB") {
		return err
	}
	select {
	case <-signals:
	case <-time.After(time.Minute):
		return errors.New("no signal has arrived")
	}
	select {
	case <-signals:
		return errors.New("a second signal has arrived")
	case <-time.After(time.Second):
		return nil
	}
}

func TestPipelineAppliesOnlyTheApprovedPlan(t *testing.T) {
	const otherPlan = "is not the saved plan for this content of clusters/"
	c := newCheckout(t, "0")
	c.env = append(c.env, playInBucket+"=1")
	author := c.another(t, "author")
	up := func(code int, says, before string) string {
		t.Helper()
		author.bash(t, 0, author.dir, before+"; git add --all; git commit --quiet --allow-empty --message change; git push --quiet origin main")
		out := c.bash(t, code, c.dir, "ci/pipeline.sh up")
		if !strings.Contains(out, says) {
			t.Errorf("after %s, want %q:\n%s", before, says, out)
		}
		return out
	}
	_, id, _ := strings.Cut(up(1, "this plan needs an approval", "echo 'a: reviewed' >clusters/values.yaml"), "run the up job with the plan ID ")
	c.wantCalls(t, planAll)
	c.bash(t, 0, c.dir, "grep -q 'Plan ID: "+strings.TrimSpace(id)+"' plan.md; rm $"+playCalls)
	c.bash(t, 1, c.dir, "PLAN=other ci/pipeline.sh up")

	c.env = append(c.env, "PLAN="+strings.TrimSpace(id), "DEADLINE_MINUTES=5")
	up(1, otherPlan, "echo 'b: later' >>clusters/values.yaml")
	up(1, otherPlan, `printf '# why\na: reviewed # how\n' >clusters/values.yaml; git fetch --quiet origin refs/clusterctl-plans/saved:refs/reviewed
tree=$(printf '100644 blob %s\tplan.json\n' "$(echo other | git hash-object -w --stdin)" | git mktree)
git push --quiet origin "+$(git commit-tree -m plan "$tree"):refs/clusterctl-plans/saved"`)
	up(0, "", "git push --quiet origin +refs/reviewed:refs/clusterctl-plans/saved")
	up(1, otherPlan, "true")

	c.env = append(c.env, "PLAN=", "GITHUB_EVENT_NAME=push")
	up(0, "already applied", "echo '# comment' | tee -a ci/audit-ignore.yaml >>clusters/dev.yaml")
	if calls := c.called(t); len(calls) != 2 || !strings.HasPrefix(calls[1], upDev+" --approved --deadline 20") {
		t.Errorf("called %q", calls)
	}
}

func TestPipelineAppliesAMergeUnattendedOnlyWithinItsLimits(t *testing.T) {
	const drift, limited = "plan clusters/ --detailed-exitcode", upDev + " --allow none"
	c := newCheckout(t, "0").planned(t)
	c.env = append(c.env, playInBucket+"=1", "GITHUB_EVENT_NAME=push", playScript+`=cat clusters/values.yaml >>../seen 2>/dev/null || echo none >>../seen`)
	c.bash(t, 0, c.dir, "ci/pipeline.sh up; echo new >clusters/values.yaml; git add --all; git commit --quiet --message merge; git push --quiet origin main")
	c.env = append(c.env, "PLAN=")
	for _, row := range []struct {
		codes, says string
		calls       []string
	}{
		{drift + "=2", "a cluster may differ from the content that was last applied", []string{planAll, drift}},
		{limited + "=3", "this change cannot be applied unattended", []string{planAll, drift, listSpecs, limited}},
	} {
		if out := c.bash(t, 1, c.dir, "rm $"+playCalls+"; "+playCodeOf+"='"+row.codes+"' ci/pipeline.sh up"); !strings.Contains(out, row.says+": review the plan, and run the up job with the plan ID ") {
			t.Errorf("with %s:\n%s", row.codes, out)
		}
		c.wantCalls(t, row.calls...)
	}
	if seen := c.bash(t, 0, c.dir, "rm ../seen $"+playCalls+"; ci/pipeline.sh up >/dev/null; ci/pipeline.sh up; git diff --exit-code HEAD; cat ../seen"); seen != "this content of clusters/ is already applied\nnew\nnone\nnew\n" {
		t.Errorf("the drift check must see the previous content, and the other commands the new one:\n%s", seen)
	}
	c.wantCalls(t, planAll, drift, listSpecs, limited)
}

func TestPipelinePreviewsARequestWithoutSecrets(t *testing.T) {
	c := newCheckout(t, "real")
	const request = `unset SSH_PRIVATE_KEY CLUSTERCTL_AGE_IDENTITY PUSH_TOKEN; git remote remove origin
printf %s "$SPEC" >clusters/dev.yaml; git commit --quiet --all --message base
sed -i 's/kubernetes: {/&kubeletConfig: {maxPods: 51}, /' clusters/dev.yaml; git commit --quiet --all --message request
BASE=HEAD^ ci/pipeline.sh check >/dev/null; cat plan.md`
	c.env = append(c.env, "SPEC="+phasetest.SSHSpec("v1.37.4", 1, 1, ""))
	if summary := c.bash(t, 0, c.dir, request); !strings.Contains(summary, "maxPods") || !strings.Contains(summary, "kubelet") {
		t.Errorf("the summary is\n%s", summary)
	}
}

func TestPipelineGivesEveryJobThePulumiOfTheCache(t *testing.T) {
	c := newCheckout(t, "0")
	c.env = append(c.env, playInBucket+"=1", playScript+`=test -e "$CLUSTERCTL_CACHE/pulumi/bin/pulumi"; test "$PULUMI_CREDENTIALS_PATH" = "$HOME"; touch "$CLUSTERCTL_CACHE/$NAME"`)
	const onRunner = `unset CLUSTERCTL_CACHE XDG_CACHE_HOME; export HOME=$PWD/../home; `
	c.bash(t, 0, c.dir, onRunner+`install -D /dev/null ~/.cache/clusterctl/pulumi/bin/pulumi; for job in plan drift backup audit; do NAME=$job ci/pipeline.sh $job; done; rm plan.md`)
	if out := c.bash(t, 0, c.dir, onRunner+"ls ~/.cache/clusterctl"); out != "audit\nbackup\ndrift\nplan\npulumi\n" {
		t.Errorf("the cache has\n%s", out)
	}
}

// playBackups prints the list of backups as the real command does.
func playBackups() int {
	var list view.Backups
	for path := range strings.FieldsSeq(os.Getenv(playListing)) {
		list.Backups = append(list.Backups, view.Backup{Path: path})
	}
	if view.NewOutput(os.Stdout, view.JSON).Backups(list, time.Now()) != nil {
		return 99
	}
	return 0
}

func TestPipelineDeletesOnlyUploadedSnapshots(t *testing.T) {
	const local, uploaded = "clusters/.clusterctl/dev/backups/etcd-1.db", " s3://backups/dev/etcd-1.db.age"
	for name, row := range map[string]struct {
		listed         string
		result, wanted int
		kept           bool
	}{
		"Uploaded":            {local + uploaded, 0, 0, false},
		"UploadedAndFailed":   {local + uploaded, exitUnreachable, exitUnreachable, false},
		"NoBucket":            {local, 0, 1, true},
		"UploadFailed":        {local + " s3://backups/dev/etcd-0.db.age", exitUnreachable, exitUnreachable, true},
		"SameNameInOtherSpec": {"clusters/.clusterctl/prod/backups/etcd-1.db" + uploaded, 0, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t, fmt.Sprint(row.result))
			c.env = append(c.env, playListing+"="+row.listed, playScript+"=mkdir -p clusters/.clusterctl/dev/backups; touch clusters/.clusterctl/dev/backups/etcd-1.db{,.json,.state.age}")
			out := c.bash(t, row.wanted, c.dir, "ci/pipeline.sh backup")
			want := ""
			if row.kept {
				want = "../state/clusterctl/dev/backups/etcd-1.db\n../state/clusterctl/dev/backups/etcd-1.db.json\n../state/clusterctl/dev/backups/etcd-1.db.state.age\n"
			}
			if got := c.bash(t, 0, c.dir, "find .. -name 'etcd-1*' | LC_ALL=C sort"); got != want || strings.Contains(out, "kept the snapshot") != row.kept {
				t.Errorf("the runner has\n%safter\n%s", got, out)
			}
		})
	}
}

func TestPipelineSavesTheStateOfARunThatDoesNotStop(t *testing.T) {
	c := newCheckout(t, "0")
	c.bash(t, 0, c.dir, "ci/pipeline.sh rotate")
	c.env = append(c.env, playScript+"=kill -KILL $JOB; sleep 600")
	out := c.bash(t, 0, c.dir, "ci/pipeline.sh rotate || true; STOP_SECONDS=0.2 ci/pipeline.sh save-state")
	if got := c.pushed(t); !strings.Contains(out, "killing clusterctl") || !strings.Contains(got, "journal.jsonl") {
		t.Errorf("pushed\n%s\nafter\n%s", got, out)
	}
}

func TestPipelineWritesNoSecretThroughALink(t *testing.T) {
	c := newCheckout(t, "0")
	c.bash(t, 0, c.dir, `sed -i "s|^secret_files=(|& 'TOKEN clusters/secrets/token'|" ci/pipeline.sh; git commit --quiet --all --message secret; git push --quiet origin main`)
	c.bash(t, 0, c.dir, "mkdir clusters/chart; touch clusters/chart/Chart.yaml; ln -s chart clusters/secrets")
	if out := c.bash(t, 1, c.dir, "TOKEN=x ci/pipeline.sh plan"); !strings.Contains(out, "leads through a symbolic link") {
		t.Error(out)
	}
}

func TestPipelineStopsClusterctlAndLeavesNoSecret(t *testing.T) {
	const writes = `test -s clusters/secrets/token; cd clusters/.clusterctl/dev; echo >admin.kubeconfig; echo >backups/.incomplete; `
	for name, cancel := range map[string]string{
		"NoCancel": "", "GitHub": "kill -INT $JOB; kill -TERM $JOB", "GitLab": "kill -TERM -- -$JOB", "Kill": "kill -KILL $JOB",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t, "0")
			c.env = append(c.env, "TOKEN=x", playScript+"="+writes+cancel)
			out := c.bash(t, 0, c.dir, `sed -i "s|^secret_files=(|& 'TOKEN clusters/secrets/token'|" ci/pipeline.sh
mkdir -p clusters/.clusterctl/dev/backups; touch -d yesterday clusters/.clusterctl/dev/backups/old.db
setsid --wait env --default-signal ci/pipeline.sh rotate || echo failed
ci/pipeline.sh save-state; find "$RUNNER_TEMP" clusters/secrets clusters/.clusterctl/dev/{backups,*.kubeconfig} -type f 2>/dev/null || true`)
			if strings.Contains(out, "failed\n") != (cancel != "") || strings.Contains(out, "signal has arrived") || !strings.HasSuffix(out, "old.db\n") || strings.Count(out, "clusters/") != 1 || strings.Contains(out, c.temp) {
				t.Errorf("the job's output and its remaining files:\n%s", out)
			}
			if got := c.pushed(t); !strings.Contains(got, "journal.jsonl") {
				t.Errorf("the state that clusterctl wrote after the signal was not pushed:\n%s", got)
			}
		})
	}
}

func TestPipelineKeepsTheStateIfPushesFail(t *testing.T) {
	const job = "ci/pipeline.sh rotate; ci/pipeline.sh save-state"
	c := newCheckout(t, "0")
	reject := func(pattern string) {
		c.bash(t, 0, c.origin, `printf '#!/bin/sh\n! grep -q `+pattern+`\n' >hooks/pre-receive; chmod +x hooks/pre-receive`)
	}
	runs := func(want int, branch string) {
		t.Helper()
		if got := c.bash(t, 0, c.origin, "git show "+branch+":clusters/.clusterctl/dev/journal.jsonl"); strings.Count(got, `"started"`) != want {
			t.Errorf("want %d runs in the journal of %s:\n%s", want, branch, got)
		}
	}
	c.bash(t, 1, c.dir, "git config remote.origin.pushurl /nowhere; trap 'git config --unset remote.origin.pushurl' EXIT; ci/pipeline.sh rotate")
	c.bash(t, 0, c.dir, "test ! -e $"+playCalls)
	reject("heads/main")
	c.bash(t, 0, c.dir, job)
	fresh := c.another(t, "fresh")
	fresh.bash(t, 0, fresh.dir, job)
	runs(2, "clusterctl-state")

	reject("heads")
	c.bash(t, 1, c.dir, job)
	reject("nothing")
	c.bash(t, 0, c.dir, "git checkout --quiet --force -B main origin/main; git clean -qffdx; "+job)
	runs(4, "main")

	fresh.bash(t, 0, fresh.dir, "echo '# unreviewed' >>ci/pipeline.sh; git commit --quiet --all --message edit; git push --quiet origin HEAD:clusterctl-state")
	if out := c.bash(t, 1, c.dir, job); !strings.Contains(out, "changes files outside clusters/.clusterctl") {
		t.Error(out)
	}
}

// TestPipelineConfigurations covers the settings that act and gitlab-ci-local ignore.
func TestPipelineConfigurations(t *testing.T) {
	var github struct {
		On struct {
			Push struct{ Paths, Branches []string }
		}
		Jobs map[string]struct {
			If          string
			Environment string
			Minutes     int `yaml:"timeout-minutes"`
			Concurrency struct{ Queue string }
			Steps       []struct {
				Env     map[string]string
				Minutes int `yaml:"timeout-minutes"`
			}
		}
	}
	var gitlab map[string]struct {
		Tags       []string
		Rules      []struct{ If string }
		Timeout    time.Duration
		Variables  map[string]string
		Group      string            `yaml:"resource_group"`
		AutoCancel map[string]string `yaml:"auto_cancel"`
	}
	text, err := os.ReadFile(gitopsExample + ".gitlab-ci.yml")
	noError(t, err, yaml.Unmarshal(text, &gitlab))
	text, err = os.ReadFile(gitopsExample + ".github/workflows/clusters.yaml")
	noError(t, err, yaml.Unmarshal(text, &github))
	run, up := github.Jobs["run"], gitlab["up"]
	script, _ := time.ParseDuration(up.Variables["RUNNER_SCRIPT_TIMEOUT"])
	deadline := func(variables map[string]string) time.Duration {
		d, err := time.ParseDuration(variables["DEADLINE_MINUTES"] + "m")
		noError(t, err)
		return d
	}
	open, _, _ := strings.Cut(string(text), "\n  run:\n")
	unknownSchedule := slices.ContainsFunc(regexp.MustCompile(`cron: (".*")`).FindAllStringSubmatch(string(text), -1), func(m []string) bool { return !strings.Contains(string(text), m[1]+`: "`) })
	var triggers struct{ On map[string]any }
	noError(t, yaml.Unmarshal(text, &triggers))
	onlyOnMain := true
	for name, job := range gitlab {
		if name != "workflow" && name != "check" {
			onlyOnMain = onlyOnMain && len(job.Rules) > 0 && !slices.ContainsFunc(job.Rules, func(r struct{ If string }) bool {
				return !strings.HasPrefix(r.If, "$CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && ") || strings.Contains(r.If, "||")
			})
		}
	}
	for claim, holds := range map[string]bool{
		"GitHub has no other trigger, such as pull_request_target": slices.Equal(slices.Sorted(maps.Keys(triggers.On)), []string{"pull_request", "push", "schedule", "workflow_dispatch"}),
		"a pull request starts only the check":                     len(github.Jobs) == 2 && github.Jobs["check"].If == "github.event_name == 'pull_request'" && strings.HasPrefix(run.If, "github.event_name != 'pull_request' && "),
		"GitHub gives credentials only to main":                    strings.HasSuffix(run.If, " && github.ref == 'refs/heads/main'"),
		"only a push to main starts a job":                         slices.Equal(github.On.Push.Branches, []string{"main"}),
		"GitLab runs only the check outside the default branch":    onlyOnMain,
		"a pull request gets no secret":                            !strings.Contains(open, "secrets.") && !strings.Contains(open, "environment:") && run.Environment == "clusters" && gitlab["check"].Tags == nil,
		"a new job cancels none that waits":                        run.Concurrency.Queue == "max" && gitlab["workflow"].AutoCancel["on_new_commit"] == "none",
		"jobs run one at a time":                                   up.Group != "" && gitlab["rotate"].Group == up.Group && gitlab["repair"].Group == up.Group && gitlab["drift"].Group == up.Group,
		"time remains to save the state":                           run.Steps[1].Minutes+20 <= run.Minutes && script > 0 && script+20*time.Minute <= up.Timeout,
		"the deadline precedes the timeout":                        deadline(run.Steps[1].Env)+time.Hour <= time.Duration(run.Steps[1].Minutes)*time.Minute && deadline(up.Variables)+time.Hour <= script,
		"a cancel leaves time for the state":                       run.Steps[2].Env["STOP_SECONDS"] == "${{ job.status == 'cancelled' && 180 || 480 }}",
		"every file of a spec starts up":                           slices.Equal(github.On.Push.Paths, []string{"clusters/**", "ci/**", "!clusters/.clusterctl/**"}),
		"every schedule on GitHub has a job":                       !unknownSchedule,
	} {
		if !holds {
			t.Errorf("it is not true that %s", claim)
		}
	}
}
