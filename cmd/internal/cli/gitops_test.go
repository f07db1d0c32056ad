package cli

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/testenv"
	"clusterctl/phases/audit"
	"clusterctl/phases/state"
	"clusterctl/provision/spec"

	"filippo.io/age"
	"go.yaml.in/yaml/v3"
)

// The test binary plays the program in the pipelines' scripts: what reaches no host is done really,
// the rest is written down and ends with the code that the test wants.
const (
	playCalls    = "CLUSTERCTL_TEST_CALLS"
	playCode     = "CLUSTERCTL_TEST_CODE"
	playInBucket = "CLUSTERCTL_TEST_BUCKET" // the state is not in Git
)

func TestMain(m *testing.M) {
	calls := os.Getenv(playCalls)
	if calls == "" {
		os.Exit(m.Run())
	}
	os.Exit(play(calls, os.Args[1:]))
}

func play(calls string, args []string) int {
	f, err := os.OpenFile(calls, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return 99
	}
	defer f.Close()
	if _, err := f.WriteString(strings.Join(args, " ") + "\n"); err != nil {
		return 99
	}
	s := Streams{In: strings.NewReader(""), Out: os.Stdout, Err: os.Stderr}
	if args[0] == "spec" || os.Getenv(playCode) == "real" {
		return Execute(context.Background(), args, s)
	}
	// The command line is held against the real program's.
	root := newRootCommand(s)
	cmd, rest, err := root.Find(args)
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	if err != nil {
		_, _ = os.Stderr.WriteString(err.Error() + "\n")
		return 98
	}
	key, _ := os.ReadFile(filepath.Join(os.Getenv("HOME"), ".ssh/id_ed25519"))
	hosts, _ := os.ReadFile(filepath.Join(os.Getenv("HOME"), ".ssh/known_hosts"))
	if string(key)+string(hosts) != "ssh-key\nhost-keys\n" {
		return exitUnreachable
	}
	if (args[0] == "up" || args[0] == "certs" || args[0] == "replace") && os.Getenv(playInBucket) == "" {
		if err := begin("clusters/dev.yaml"); err != nil {
			_, _ = os.Stderr.WriteString(err.Error() + "\n")
			return 97
		}
	}
	_, _ = os.Stdout.WriteString("### Cluster dev\n")
	return int(os.Getenv(playCode)[0] - '0')
}

// begin leaves what up does in an encrypted state: a run in the journal, and the identity of a new cluster.
func begin(spec string) error {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	d := state.Open(spec, "dev")
	d.Sealed.Recipients = []age.Recipient{key.Recipient()}
	j, err := d.Journal()
	if err != nil {
		return err
	}
	defer j.Close()
	run := time.Now().Format(time.RFC3339Nano)
	if err := j.Begin(time.Now(), run, "up"); err != nil {
		return err
	}
	_, found, err := d.Identity()
	if err != nil || found {
		return err
	}
	return d.SaveIdentity(state.Identity{Name: "dev", ClusterUID: run})
}

const gitopsExample = "../../../examples/gitops/"

// The calls of the up job in a checkout with one spec.
const listSpecs, upDev = "spec list clusters/", "up clusters/dev.yaml --yes --fail-fast"

// pipelines returns the two example pipelines.
func pipelines(t *testing.T) (github, gitlab map[string]any) {
	t.Helper()
	for name, into := range map[string]*map[string]any{".github/workflows/clusters.yaml": &github, ".gitlab-ci.yml": &gitlab} {
		text, err := os.ReadFile(gitopsExample + name)
		noError(t, err, yaml.Unmarshal(text, into))
	}
	return github, gitlab
}

// githubScripts are the run parts of a job.
func githubScripts(t *testing.T, pipeline map[string]any, job string) []string {
	t.Helper()
	var out []string
	for _, s := range pipeline["jobs"].(map[string]any)[job].(map[string]any)["steps"].([]any) {
		if run, ok := s.(map[string]any)["run"].(string); ok {
			out = append(out, run)
		}
	}
	return out
}

// gitlabScript is the script of a job as GitLab joins it, and what follows it.
func gitlabScript(pipeline map[string]any, job string) []string {
	out := []string{strings.Join(gitlabLines(pipeline, job, "before_script", "script"), "\n")}
	if after := gitlabLines(pipeline, job, "after_script"); len(after) > 0 {
		out = append(out, strings.Join(after, "\n"))
	}
	return out
}

func gitlabLines(pipeline map[string]any, job string, parts ...string) (lines []string) {
	for _, part := range parts {
		list, _ := pipeline[job].(map[string]any)[part].([]any)
		for _, l := range list {
			lines = append(lines, l.(string))
		}
	}
	return lines
}

// checkout is a clone of a repository with a spec, and a PATH with the programs that scripts call.
type checkout struct {
	dir, origin, calls, summary string
	env                         []string
}

func newCheckout(t *testing.T, code string) *checkout {
	t.Helper()
	root := t.TempDir()
	c := &checkout{dir: filepath.Join(root, "work"), origin: filepath.Join(root, "origin.git"), calls: filepath.Join(root, "calls"), summary: filepath.Join(root, "summary")}
	bin := filepath.Join(root, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	noError(t, os.MkdirAll(filepath.Join(root, "release/bin"), 0o755), os.Symlink(self, filepath.Join(root, "release/bin/clusterctl")))
	for _, other := range []string{"gh", "curl"} { // what they would send is written down
		script := "#!/bin/sh\ncase \"$*\" in *file://*) PATH=${PATH#*:} exec curl \"$@\" ;; esac\necho " + other + " \"$@\" >>" + c.calls + "\ncase \"$*\" in *@-*) cat >>" + c.calls + " ;; esac\n"
		if err := os.WriteFile(filepath.Join(bin, other), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	c.env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), playCalls+"="+c.calls, playCode+"="+code, "GITHUB_STEP_SUMMARY="+c.summary,
		"SSH_PRIVATE_KEY=ssh-key", "RETRY_SECONDS=0", "PULL_REQUEST=7", "COMMENT_TOKEN=t0ken", "CI_API_V4_URL=https://gitlab.example/api/v4", "CI_PROJECT_ID=3", "MERGE_REQUEST=7",
		"CI_COMMIT_BRANCH=main", "CI_JOB_ID=12", "GITHUB_RUN_ID=12", "PUSH_TOKEN=t0ken", "CI_SERVER_HOST=gitlab.example", "CI_PROJECT_PATH=ops/clusters",
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_COUNT=2", "GIT_CONFIG_KEY_0=init.defaultBranch", "GIT_CONFIG_VALUE_0=main",
		"GIT_CONFIG_KEY_1=url."+c.origin+".insteadOf", "GIT_CONFIG_VALUE_1=https://clusterctl:t0ken@gitlab.example/ops/clusters.git")
	testenv.Commands(t, "curl", "git")
	c.bash(t, 0, root, "git init --quiet --bare origin.git && git clone --quiet origin.git work 2>/dev/null && mkdir work/clusters")
	if err := os.WriteFile(filepath.Join(c.dir, "clusters", "dev.yaml"), spec.Example("local"), 0o644); err != nil {
		t.Fatal(err)
	}
	noError(t, os.CopyFS(filepath.Join(c.dir, "ci"), os.DirFS(gitopsExample+"ci")), os.WriteFile(filepath.Join(c.dir, "clusters", "known_hosts"), []byte("host-keys\n"), 0o644))
	c.bash(t, 0, root, `tar -czf release.tar.gz -C release bin
sed -i "s|^url=.*|url=file://$PWD/release.tar.gz|; s|^sha256=.*|sha256=$(sha256sum <release.tar.gz | cut -c-64)|" work/ci/pipeline.sh`)
	c.bash(t, 0, c.dir, "git add . && git -c user.name=x -c user.email=x@example.com commit --quiet --message specs && git push --quiet origin HEAD:main && git checkout --quiet -B main origin/main")
	return c
}

// request makes the checkout that of a pull request as GitHub merges it, which GitLab has as a reference.
func (c *checkout) request(t *testing.T) *checkout {
	t.Helper()
	c.bash(t, 0, c.dir, "export GIT_AUTHOR_NAME=x GIT_AUTHOR_EMAIL=x@example.com GIT_COMMITTER_NAME=x GIT_COMMITTER_EMAIL=x@example.com\n"+
		"git checkout --quiet -b change && echo '# changed' >>clusters/dev.yaml && git commit --quiet --all --message change && git push --quiet origin HEAD:refs/merge-requests/7/head\n"+
		"git checkout --quiet main && git merge --quiet --no-ff --message merge change")
	c.env = append(c.env, "COMMIT="+strings.TrimSpace(c.bash(t, 0, c.dir, "git rev-parse change")), "CI_COMMIT_SHA="+strings.TrimSpace(c.bash(t, 0, c.dir, "git rev-parse HEAD")))
	return c
}

// another is a second clone, as it is now.
func (c *checkout) another(t *testing.T, name string) *checkout {
	t.Helper()
	out := *c
	out.dir = filepath.Join(filepath.Dir(c.dir), name)
	c.bash(t, 0, filepath.Dir(c.dir), "git clone --quiet origin.git "+name)
	return &out
}

// bash runs a script as the runners do.
func (c *checkout) bash(t *testing.T, code int, dir, script string) string {
	t.Helper()
	cmd := exec.Command("bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, c.env
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("exit code %d, want %d (%v):\n%s\n%s", got, code, err, script, out)
	}
	return string(out)
}

func (c *checkout) called(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(c.calls)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func (c *checkout) wantCalls(t *testing.T, want ...string) {
	t.Helper()
	if got := c.called(t); !slices.Equal(got, want) {
		t.Errorf("called\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}

// pushed tells what the last commit of the origin has.
func (c *checkout) pushed(t *testing.T) string {
	return c.bash(t, 0, c.origin, "git show --stat --format=%s main")
}

func TestGitHubPipelineDoesWhatThePageSays(t *testing.T) {
	github, _ := pipelines(t)
	c := newCheckout(t, "0").request(t)
	for _, s := range slices.Concat(githubScripts(t, github, "check"), githubScripts(t, github, "plan")) {
		c.bash(t, 0, c.dir, s)
	}
	c.wantCalls(t, "spec validate clusters/", "plan clusters/ -o markdown", "gh pr comment 7 --edit-last --create-if-none --body-file plan.md")
	if summary, _ := os.ReadFile(c.summary); !bytes.Contains(summary, []byte("### Cluster dev")) {
		t.Errorf("the summary is %q", summary)
	}

	c = newCheckout(t, "0")
	up := githubScripts(t, github, "up")
	for _, s := range slices.Concat(up, up[1:]) { // with nothing new the second time
		c.bash(t, 0, c.dir, s)
	}
	c.wantCalls(t, listSpecs, upDev)
	if got := c.pushed(t); !strings.Contains(got, "[skip ci]") || !strings.Contains(got, "journal.jsonl") {
		t.Errorf("pushed\n%s", got)
	}

	for code, want := range map[string]int{"0": 0, "2": 2, "4": 4} {
		c := newCheckout(t, code)
		drift := githubScripts(t, github, "drift")
		c.bash(t, want, c.dir, drift[0])
		c.bash(t, 0, c.dir, drift[1]+`; grep "Cluster dev" "$GITHUB_STEP_SUMMARY"`)
		c.wantCalls(t, "plan clusters/ --detailed-exitcode -o markdown")
	}
}

func TestPipelinesBackUpAndRotateEverySpec(t *testing.T) {
	github, gitlab := pipelines(t)
	for name, scripts := range map[string][]string{
		"GitHub": slices.Concat(githubScripts(t, github, "backup"), githubScripts(t, github, "rotate")),
		"GitLab": slices.Concat(gitlabScript(gitlab, "backup"), gitlabScript(gitlab, "rotate")),
	} {
		c := newCheckout(t, "0")
		c.bash(t, 0, c.dir, "cp clusters/dev.yaml 'clusters/pro d.yml'; echo 'replicas: 2' >clusters/values.yaml")
		for _, s := range scripts {
			c.bash(t, 0, c.dir, s)
		}
		c.wantCalls(t, listSpecs, "etcd backup --prune clusters/dev.yaml", "etcd backup --prune clusters/pro d.yml",
			listSpecs, "certs rotate --certificates-only --yes clusters/dev.yaml", "certs rotate --certificates-only --yes clusters/pro d.yml")
		if got := c.pushed(t); !strings.Contains(got, "journal.jsonl") {
			t.Errorf("%s pushed\n%s", name, got)
		}
	}
	triggers := github["on"].(map[string]any)["schedule"].([]any)
	for i, job := range []string{"drift", "backup", "rotate", "repair", "audit"} {
		want := "github.event.schedule == '" + triggers[i].(map[string]any)["cron"].(string) + "'"
		if got := github["jobs"].(map[string]any)[job].(map[string]any)["if"]; got != want {
			t.Errorf("%s runs if %s, want %s", job, got, want)
		}
	}
}

func TestPipelinesRepairAndSaveTheState(t *testing.T) {
	github, gitlab := pipelines(t)
	for name, scripts := range map[string][]string{"GitHub": githubScripts(t, github, "repair"), "GitLab": gitlabScript(gitlab, "repair")} {
		c := newCheckout(t, "0")
		for _, s := range scripts {
			c.bash(t, 0, c.dir, s)
		}
		c.wantCalls(t, listSpecs, "replace --unhealthy --yes clusters/dev.yaml")
		if got := c.pushed(t); !strings.Contains(got, "journal.jsonl") {
			t.Errorf("%s pushed\n%s", name, got)
		}
	}
}

func TestPipelinesAuditAndFailOnAdvisories(t *testing.T) {
	github, gitlab := pipelines(t)
	for _, script := range []string{githubScripts(t, github, "audit")[0], gitlabScript(gitlab, "audit")[0]} {
		c := newCheckout(t, strconv.Itoa(exitAdvisories))
		c.bash(t, exitAdvisories, c.dir, script)
		c.wantCalls(t, listSpecs, "audit --ignore ci/audit-ignore.yaml clusters/dev.yaml")
	}
	if _, err := audit.ReadExceptions(repositoryRoot + "/examples/gitops/ci/audit-ignore.yaml"); err != nil {
		t.Error(err)
	}
}

// GitHub's default is to cancel a waiting job when another one arrives, so a repair would cancel an up.
func TestPipelineQueuesJobsThatChangeClusters(t *testing.T) {
	github, _ := pipelines(t)
	for _, job := range []string{"up", "rotate", "repair"} {
		concurrency := github["jobs"].(map[string]any)[job].(map[string]any)["concurrency"].(map[string]any)
		if concurrency["group"] != "clusters" || concurrency["queue"] != "max" {
			t.Errorf("%s has the concurrency %v", job, concurrency)
		}
	}
}

func TestPipelineRetriesALockedCluster(t *testing.T) {
	for code, attempts := range map[int]int{exitLocked: 3, exitFailed: 1} {
		c := newCheckout(t, strconv.Itoa(code))
		c.bash(t, code, c.dir, "ci/pipeline.sh up")
		c.wantCalls(t, append([]string{listSpecs}, slices.Repeat([]string{upDev}, attempts)...)...)
	}
}

func TestPipelineCommitsNothingWithABucket(t *testing.T) {
	c := newCheckout(t, "0")
	c.bash(t, 0, c.dir, playInBucket+"=1 ci/pipeline.sh up; ci/pipeline.sh save-state")
	if got := c.pushed(t); !strings.HasPrefix(got, "specs") {
		t.Errorf("pushed\n%s", got)
	}
}

func TestPipelineStopsOnABadInstallation(t *testing.T) {
	c := newCheckout(t, "0")
	if out := c.bash(t, 1, c.dir, "SSH_PRIVATE_KEY= ci/pipeline.sh up"); !strings.Contains(out, "SSH_PRIVATE_KEY: is not set") {
		t.Errorf("without a key: %s", out)
	}
	if out := c.bash(t, 1, c.dir, "echo >>../release.tar.gz; ci/pipeline.sh up"); !strings.Contains(out, "did NOT match") {
		t.Errorf("with a changed archive: %s", out)
	}
	if _, err := os.Stat(c.calls); err == nil {
		t.Errorf("called %q", c.called(t))
	}
}

func TestProductionExampleIsValid(t *testing.T) {
	if code, out, errOut := run(t, "spec", "validate", gitopsExample+"clusters"); code != 0 {
		t.Errorf("%s%s", out, errOut)
	}
}

func TestPipelineRollsStagingFirstAndSkipsTheBase(t *testing.T) {
	c := newCheckout(t, "0")
	noError(t, os.Remove(filepath.Join(c.dir, "clusters/dev.yaml")), os.CopyFS(filepath.Join(c.dir, "clusters"), os.DirFS(gitopsExample+"clusters")))
	checked := c.bash(t, 0, c.dir, "sed -i 's/version: v.*/version: v1.36.8/' clusters/base.yaml; ci/pipeline.sh check")
	if want := "clusters/prod.yaml: valid, cluster prod, Kubernetes v1.36.8\nclusters/staging.yaml: valid, cluster staging, Kubernetes v1.36.8\n"; !strings.HasSuffix(checked, want) {
		t.Errorf("after a change to the base:\n%s", checked)
	}
	c.bash(t, 0, c.dir, "ci/pipeline.sh up; ci/pipeline.sh backup")
	c.wantCalls(t, "spec validate clusters/", listSpecs, "up clusters/staging.yaml clusters/prod.yaml --yes --fail-fast",
		listSpecs, "etcd backup --prune clusters/staging.yaml", "etcd backup --prune clusters/prod.yaml")
	c.bash(t, exitUsage, c.dir, "rm clusters/prod.yaml clusters/staging.yaml; ci/pipeline.sh backup")
}

func TestFailedPlanIsStillCommented(t *testing.T) {
	github, gitlab := pipelines(t)
	c := newCheckout(t, "4").request(t)
	scripts := githubScripts(t, github, "plan")
	c.bash(t, 4, c.dir, scripts[1])
	c.bash(t, 0, c.dir, scripts[2]) // if: always()
	c = newCheckout(t, "4").request(t)
	c.bash(t, 4, c.dir, gitlabScript(gitlab, "plan")[0])
	c.bash(t, 0, c.dir, gitlabScript(gitlab, "plan")[1])
	if calls := c.called(t); len(calls) != 3 || !strings.HasPrefix(calls[1], "curl") {
		t.Errorf("called %q", calls)
	}
}

func TestGitLabPipelineDoesWhatThePageSays(t *testing.T) {
	_, gitlab := pipelines(t)
	c := newCheckout(t, "0").request(t)
	c.bash(t, 0, c.dir, gitlabScript(gitlab, "check")[0])
	c.bash(t, 0, c.dir, strings.Join(gitlabScript(gitlab, "plan"), "\n"))
	c.wantCalls(t, "spec validate clusters/", "plan clusters/ -o markdown",
		"curl --silent --show-error --fail --header @- --data-urlencode body@plan.md https://gitlab.example/api/v4/projects/3/merge_requests/7/notes",
		"PRIVATE-TOKEN: t0ken") // by standard input, not as an argument

	c = newCheckout(t, "0")
	for _, s := range gitlabScript(gitlab, "up") {
		c.bash(t, 0, c.dir, s)
	}
	c.wantCalls(t, listSpecs, upDev)
	if got := c.pushed(t); !strings.Contains(got, "[skip ci]") || !strings.Contains(got, "journal.jsonl") {
		t.Errorf("pushed\n%s", got)
	}

	c = newCheckout(t, "2")
	c.bash(t, 2, c.dir, gitlabScript(gitlab, "drift")[0])
	c.wantCalls(t, "plan clusters/ --detailed-exitcode -o markdown")
}

// TestTheStateOfEveryRunArrives: jobs wait with the commit that they were begun for, and others push while one runs.
func TestTheStateOfEveryRunArrives(t *testing.T) {
	github, gitlab := pipelines(t)
	first := github["jobs"].(map[string]any)["up"].(map[string]any)["steps"].([]any)[0].(map[string]any)
	if with, _ := first["with"].(map[string]any); with["ref"] != "${{ github.ref }}" {
		t.Errorf("GitHub checks out %v, which is an old commit in a job that has waited", with["ref"])
	}
	pipelines := map[string][]string{"GitHub": append([]string{"git fetch --quiet && git checkout --quiet -B main origin/main"}, githubScripts(t, github, "up")...)}
	job := gitlabLines(gitlab, "up", "before_script", "script")
	pipelines["GitLab"] = append(job[:len(job)-2], gitlabLines(gitlab, "up", "after_script")...) // as if it were canceled
	const identity = "clusters/.clusterctl/dev/identity.json"
	for name, steps := range pipelines {
		t.Run(name, func(t *testing.T) {
			c := newCheckout(t, "0")
			waiting, other := c.another(t, "waiting"), c.another(t, "other")
			do := func(c *checkout, steps ...string) {
				for _, s := range steps {
					c.bash(t, 0, c.dir, s)
				}
			}
			work, keep := steps[:len(steps)-1], steps[len(steps)-1]
			do(c, steps...)
			do(waiting, work...)
			do(other, steps...)
			do(waiting, keep)
			if got := c.bash(t, 0, c.origin, "git show main:clusters/.clusterctl/dev/journal.jsonl"); strings.Count(got, `"started"`) != 3 || strings.Contains(got, "<<<") {
				t.Errorf("the journal has\n%s", got)
			}
			do(waiting, work...)
			do(waiting, "echo ours >"+identity)
			do(other, work...)
			do(other, "echo theirs >"+identity, keep)
			c.bash(t, 1, waiting.dir, keep)
			if got := c.bash(t, 0, c.origin, "git show main:"+identity+" state-12:"+identity); got != "theirs\nours\n" {
				t.Errorf("of two identities Git has\n%s", got)
			}
		})
	}
}

// TestEveryFileOfASpecBeginsAnUp: specs name files beside them, and a merge may change these alone.
func TestEveryFileOfASpecBeginsAnUp(t *testing.T) {
	github, gitlab := pipelines(t)
	filters := map[string]any{
		"GitHub": github["on"].(map[string]any)["push"].(map[string]any)["paths"],
		"GitLab": gitlab["up"].(map[string]any)["rules"].([]any)[0].(map[string]any)["changes"],
	}
	// Both match a path as a whole: * is within a folder, ** any number of them.
	glob := strings.NewReplacer(".", `\.`, "**/", "(.*/)?", "**", ".*", "*", "[^/]*")
	for name, filter := range filters {
		for path, want := range map[string]bool{
			"clusters/dev.yaml": true, "clusters/prod.yml": true, "clusters/rbac/a.yaml": true, "clusters/pki/ca.crt": true, "README.md": false,
		} {
			begins := false
			for _, pattern := range filter.([]any) { // the last one that matches decides
				pattern, not := strings.CutPrefix(pattern.(string), "!")
				if regexp.MustCompile("^" + glob.Replace(pattern) + "$").MatchString(path) {
					begins = !not
				}
			}
			if begins != want {
				t.Errorf("%s: a merge of %s begins an up: %t, want %t", name, path, begins, want)
			}
		}
	}
}

// TestNoPullRequestGetsAKey: whoever writes one writes what runs in its pipeline.
func TestNoPullRequestGetsAKey(t *testing.T) {
	github, gitlab := pipelines(t)
	if github["env"] != nil || gitlab["variables"] != nil {
		t.Error("every job has the same variables")
	}
	for name, job := range github["jobs"].(map[string]any) {
		text, err := yaml.Marshal(job)
		if err != nil {
			t.Fatal(err)
		}
		if open := strings.Contains(string(text), "'pull_request'"); open == strings.Contains(string(text), "secrets.") || open == strings.Contains(string(text), "environment: clusters") {
			t.Errorf("job %s:\n%s", name, text)
		}
	}
}

// TestTimersOfThePagesHaveWhatNobodyIsThereToSay: keys and passwords come from the environment, and a unit has none of its own.
func TestTimersOfThePagesHaveWhatNobodyIsThereToSay(t *testing.T) {
	const page = "backup.md"
	text, err := os.ReadFile("../../../docs/guides/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, unit, _ := strings.Cut(string(text), "```ini\n")
	unit, _, _ = strings.Cut(unit, "```")
	for _, want := range []string{"\nEnvironment=" + ageVariable + "=/", "\nEnvironmentFile=-/", sudoPasswordVariable + "=", "\nExecStart="} {
		if !strings.Contains(unit, want) {
			t.Errorf("%s: the unit lacks %q:\n%s", page, want, unit)
		}
	}
}
