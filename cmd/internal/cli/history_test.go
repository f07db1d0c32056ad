package cli

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/storage/state"
)

func commitAll(t *testing.T, dir string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", "git init --quiet; git add --all; git -c user.name=x -c user.email=x@example.com commit --quiet --message x; git rev-parse HEAD")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
	out, err := cmd.Output()
	noError(t, err)
	return strings.TrimSpace(string(out))
}

func TestHistoryRecordsWhoIssuedAKubeconfig(t *testing.T) {
	c := newOfflineCluster(t)
	commit := commitAll(t, filepath.Dir(c.path))
	for name, value := range map[string]string{
		"GITHUB_TRIGGERING_ACTOR": "sam", "GITHUB_SERVER_URL": "https://git.example.com", "GITHUB_REPOSITORY": "ops/clusters", "GITHUB_RUN_ID": "12",
	} {
		t.Setenv(name, value)
	}
	c.expect("history SPEC", 0, "has no recorded runs")
	if _, _, errOut := runCLI(t, "kubeconfig", c.path, "--user", "kim", "--group", "developers"); errOut != "" {
		t.Errorf("stderr: %s", errOut)
	}
	c.edit("peers: [prod]")
	if out := c.expect("kubeconfig SPEC --user jo --group system:masters --ttl 15m", 0, "this kubeconfig bypasses RBAC until"); !strings.HasPrefix(out, "apiVersion") {
		t.Errorf("stdout is not a kubeconfig: %.40s", out)
	}
	c.expect("kubeconfig SPEC", 0)

	var history view.History
	noError(t, json.Unmarshal([]byte(c.expect("history SPEC -o json", 0)), &history))
	if len(history.Runs) != 3 {
		t.Fatalf("%+v", history)
	}
	for i, want := range []string{"clusterctl:admin clusterctl:admins", "jo system:masters", "kim developers"} {
		r := history.Runs[i]
		if got := r.Credential.User + " " + strings.Join(r.Credential.Groups, ","); got != want || r.Credential.Serial == "" || r.Commit != commit || r.Modified != (i < 2) || r.User != holder().User {
			t.Errorf("run %d is %+v for %s, want %s", i, r, got, want)
		}
	}
	c.expect("history SPEC --limit 2", 0, "kubeconfig done issued to jo sam as ", commit[:8]+"-dirty", "https://git.example.com/ops/clusters/actions/runs/12")
	c.expect("history SPEC "+history.Runs[1].ID, 0, "Issued to: jo Groups: system:masters", "Commit: "+commit+" with uncommitted changes")
	c.expect("history SPEC 2", exitUsage, `3 runs match "2"`)
	if _, _, errOut := runCLI(t, "history", c.path, "x", "-o", "json"); !strings.Contains(errOut, "; list the runs: clusterctl history ") {
		t.Errorf("stderr: %s", errOut)
	}
}

func TestHistoryShowsTheStepsOfAFailedRun(t *testing.T) {
	c := newOfflineCluster(t)
	j, err := c.state().Journal()
	noError(t, err)
	at := time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)
	noError(t, j.Begin(at, "r1", "up"),
		j.Step(state.Entry{Time: at, Run: "r1", Phase: "etcd", Host: "cp-1", Step: "update file /etc/etcd.yaml", Result: state.Done}),
		j.Step(state.Entry{Time: at, Run: "r1", Phase: "etcd", Host: "cp-1", Step: "restart unit etcd.service", Result: state.Failed}),
		j.End(at.Add(time.Minute), "r1", "up", state.Failed, errors.New("address in use")), j.Close())
	c.expect("history SPEC", 0, "r1 2026-03-01 09:00 up failed 1 - - - -")
	want := `Run:          r1
Command:      up
Started:      2026-03-01T09:00:00Z
Result:       failed after 1m00s
Error:
| address in use

TIME      PHASE  HOST  RESULT  STEP
09:00:00  etcd   cp-1  done    update file /etc/etcd.yaml
09:00:00  etcd   cp-1  failed  restart unit etcd.service
`
	if got := c.expect("history SPEC latest", 0); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestHistoryOpensTheJournalsOfReleases(t *testing.T) {
	journals, err := filepath.Glob("../compat/testdata/releases/*/plain/journal.jsonl")
	if err != nil || len(journals) < 3 {
		t.Fatalf("journals %v, error %v", journals, err)
	}
	c := newOfflineCluster(t)
	for _, path := range journals {
		text, err := os.ReadFile(path)
		noError(t, err, os.WriteFile(filepath.Join(c.state().Path(), "journal.jsonl"), text, 0o600))
		c.expect("history SPEC", 0, " up done ")
	}
}
