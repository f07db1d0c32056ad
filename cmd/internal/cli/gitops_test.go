package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/testenv"
	"clusterctl/phases/diagnostics/audit"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"

	"filippo.io/age"
)

// The test binary plays the program in the pipelines' scripts: what reaches no host is done really,
// the rest is written down and ends with the code that the test wants.
const (
	playCalls    = "CLUSTERCTL_TEST_CALLS"
	playCode     = "CLUSTERCTL_TEST_CODE"
	playCodeOf   = "CLUSTERCTL_TEST_CODE_OF" // CALL=CODE overrides playCode for one call
	playInBucket = "CLUSTERCTL_TEST_BUCKET"  // the state is not in Git
	playScript   = "CLUSTERCTL_TEST_SCRIPT"  // see playRun
	playListing  = "CLUSTERCTL_TEST_LIST"    // the paths that "etcd backups" lists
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
	call := strings.ReplaceAll(strings.Join(args, " "), os.Getenv("HOME"), "~")
	if _, err := f.WriteString(call + "\n"); err != nil {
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
	if cmd.Name() == "backups" {
		return playBackups()
	}
	key, _ := os.ReadFile(filepath.Join(os.Getenv("HOME"), ".ssh/id_ed25519"))
	hosts, _ := os.ReadFile(filepath.Join(os.Getenv("HOME"), ".ssh/known_hosts"))
	if string(key)+string(hosts) != "ssh-key\nhost-keys\n" || os.Getenv("SSH_PRIVATE_KEY")+os.Getenv("PUSH_TOKEN") != "" {
		return exitUnreachable
	}
	if out := cmd.Flags().Lookup("out"); out != nil && out.Changed && os.WriteFile(out.Value.String(), []byte("a plan"), 0o600) != nil {
		return 99
	}
	if script := os.Getenv(playScript); script != "" {
		if err := playRun(script); err != nil {
			_, _ = os.Stderr.WriteString(err.Error() + "\n")
			return 96
		}
	}
	if (args[0] == "up" || args[0] == "certs" || args[0] == "replace") && os.Getenv(playInBucket) == "" {
		if err := begin("clusters/dev.yaml"); err != nil {
			_, _ = os.Stderr.WriteString(err.Error() + "\n")
			return 97
		}
	}
	_, _ = os.Stdout.WriteString("### Cluster dev\n")
	if code, ok := strings.CutPrefix(os.Getenv(playCodeOf), call+"="); ok {
		return int(code[0] - '0')
	}
	return int(os.Getenv(playCode)[0] - '0')
}

// begin leaves what up does in an encrypted state: a run in the journal, and the identity of a new cluster.
func begin(spec string) error {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	d := state.Open(spec, "dev")
	d.Sealed.Recipients, d.AllowUnverified = []age.Recipient{key.Recipient()}, true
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

// The calls of the up and plan jobs in a checkout with one spec.
const listSpecs, upDev, planAll = "spec list clusters/", "up clusters/dev.yaml --plan ~/plan.json --yes --fail-fast", "plan clusters/ --out ~/plan.json -o markdown"

// checkout is a clone of a repository with a spec, and a PATH with the programs that scripts call.
type checkout struct {
	dir, origin, calls, temp string
	env                      []string
}

func newCheckout(t *testing.T, code string) *checkout {
	t.Helper()
	root := t.TempDir()
	c := &checkout{dir: filepath.Join(root, "work"), origin: filepath.Join(root, "origin.git"), calls: filepath.Join(root, "calls"), temp: t.TempDir()}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	noError(t, os.MkdirAll(filepath.Join(root, "release/bin"), 0o755), os.Symlink(self, filepath.Join(root, "release/bin/clusterctl")))
	c.env = append(os.Environ(), playCalls+"="+c.calls, playCode+"="+code, "RUNNER_TEMP="+c.temp, "XDG_STATE_HOME="+root+"/state", "CLUSTERCTL_CACHE="+root+"/cache", "GITHUB_REF_NAME=main", "GITHUB_RUN_ID=12",
		"SSH_PRIVATE_KEY=ssh-key", "CLUSTERCTL_AGE_IDENTITY=age-key", "PUSH_TOKEN=t0ken", "RETRY_SECONDS=0", "GIT_AUTHOR_NAME=x", "GIT_COMMITTER_NAME=x", "EMAIL=x@example.com",
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=init.defaultBranch", "GIT_CONFIG_VALUE_0=main")
	testenv.Commands(t, "curl", "flock", "git")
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

// planned runs the plan job, forgets its call, and gives later jobs the ID of its plan.
func (c *checkout) planned(t *testing.T) *checkout {
	t.Helper()
	_, id, _ := strings.Cut(c.bash(t, 0, c.dir, playCode+"=0 ci/pipeline.sh plan; rm plan.md $"+playCalls), "Plan ID: ")
	c.env = append(c.env, "PLAN="+strings.TrimSpace(id))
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

func TestPipelineJobsRunForEverySpec(t *testing.T) {
	c := newCheckout(t, "0")
	c.bash(t, 0, c.dir, "cp clusters/dev.yaml 'clusters/pro d.yml'; echo 'replicas: 2' >clusters/values.yaml")
	var want []string
	for _, job := range [][2]string{{"backup", "etcd backup --prune"}, {"rotate", "certs rotate --certificates-only --yes"}, {"repair", "replace --unhealthy --yes"}, {"audit", "audit --ignore ci/audit-ignore.yaml"}} {
		c.bash(t, exitAdvisories, c.dir, playCode+"="+strconv.Itoa(exitAdvisories)+" ci/pipeline.sh "+job[0])
		want = append(want, listSpecs, job[1]+" clusters/dev.yaml", job[1]+" clusters/pro d.yml")
	}
	if out := c.bash(t, exitChanges, c.dir, playCode+"=2 ci/pipeline.sh drift"); !strings.Contains(out, "### Cluster dev") {
		t.Errorf("the log of the drift job is %q", out)
	}
	c.wantCalls(t, append(want, "plan clusters/ --detailed-exitcode -o markdown")...)
	if _, err := audit.ReadExceptions(repositoryRoot + "/examples/gitops/ci/audit-ignore.yaml"); err != nil {
		t.Error(err)
	}
}

func TestPipelineRetriesALockedCluster(t *testing.T) {
	for code, attempts := range map[int]int{exitLocked: 3, exitFailed: 1} {
		c := newCheckout(t, strconv.Itoa(code)).planned(t)
		c.bash(t, code, c.dir, "ci/pipeline.sh up")
		c.wantCalls(t, slices.Repeat([]string{listSpecs, upDev + " --approved"}, attempts)...)
	}
}

func TestPipelineCommitsNothingWithABucket(t *testing.T) {
	c := newCheckout(t, "0").planned(t)
	c.bash(t, 0, c.dir, playInBucket+"=1 ci/pipeline.sh up; ci/pipeline.sh save-state")
	if got := c.pushed(t); !strings.HasPrefix(got, "specs") {
		t.Errorf("pushed\n%s", got)
	}
}

func TestPipelineStopsOnABadInstallation(t *testing.T) {
	c := newCheckout(t, "0")
	if out := c.bash(t, 1, c.dir, "SSH_PRIVATE_KEY= ci/pipeline.sh up"); !strings.Contains(out, "SSH_PRIVATE_KEY is not set") {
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
	if code, out, errOut := runCLI(t, "spec", "validate", gitopsExample+"clusters"); code != 0 {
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
	c.wantCalls(t, "spec validate clusters/")
	c.planned(t).bash(t, 0, c.dir, "ci/pipeline.sh up; ci/pipeline.sh backup")
	c.wantCalls(t, listSpecs, "up clusters/staging.yaml clusters/prod.yaml --plan ~/plan.json --yes --fail-fast --approved",
		listSpecs, "etcd backup --prune clusters/staging.yaml", "etcd backup --prune clusters/prod.yaml")
	c.bash(t, exitUsage, c.dir, "rm clusters/prod.yaml clusters/staging.yaml; ci/pipeline.sh backup")
}

// TestTheStateOfEveryRunArrives: jobs wait with the commit that they were begun for, and others push while one runs.
func TestTheStateOfEveryRunArrives(t *testing.T) {
	const identity, work, keep = "clusters/.clusterctl/dev/identity.json", "ci/pipeline.sh rotate", "ci/pipeline.sh save-state"
	c := newCheckout(t, "0")
	waiting, other := c.another(t, "waiting"), c.another(t, "other")
	do := func(c *checkout, steps ...string) { c.bash(t, 0, c.dir, strings.Join(steps, "\n")) }
	do(c, work, keep, keep)
	do(waiting, "git checkout --quiet --detach", work)
	do(other, work, keep)
	do(waiting, keep)
	if got := c.bash(t, 0, c.origin, "git show main:clusters/.clusterctl/dev/journal.jsonl"); strings.Count(got, `"started"`) != 3 || strings.Contains(got, "<<<") {
		t.Errorf("the journal has\n%s", got)
	}
	if got := c.pushed(t); !strings.Contains(got, "[skip ci]") {
		t.Errorf("pushed\n%s", got)
	}
	do(waiting, work, "echo ours >"+identity)
	do(other, work, "echo theirs >"+identity, keep)
	c.bash(t, 1, waiting.dir, keep)
	if got := c.bash(t, 0, c.origin, "git show main:"+identity+" state-12:"+identity); got != "theirs\nours\n" {
		t.Errorf("of two identities Git has\n%s", got)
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
