package cli

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
)

func TestResumeCommandRepeatsWhatSelectsTheWork(t *testing.T) {
	for line, want := range map[string]string{
		"upgrade a.yaml --to v1.37.4 --workers a,b --pause-after w-1 --yes -o json": "clusterctl upgrade SPEC --to=v1.37.4 --workers=a --workers=b",
		"reboot a.yaml w-1 --run TOKEN=secret --if-needed --start-over":             "clusterctl reboot SPEC w-1 --if-needed --run COMMAND",
		"up a.yaml b.yaml --fail-fast --skip-check workloads --purge":               "clusterctl up SPEC --purge",
	} {
		o, root := &clusterOptions{}, &cobra.Command{Use: "clusterctl"}
		root.AddCommand(newUpCommand(o), newUpgradeCommand(o), newRebootCommand(o))
		for _, cmd := range root.Commands() {
			cmd.RunE = func(*cobra.Command, []string) error { return nil }
		}
		root.SetArgs(strings.Fields(line))
		if err := root.Execute(); err != nil || o.resume.String() != want {
			t.Errorf("%s: resumes with %q, want %q; error %v", line, o.resume, want, err)
		}
	}
}

func TestFailFastListsTheClustersThatWereNotStarted(t *testing.T) {
	var out, stderr strings.Builder
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	o := &clusterOptions{ctx: t.Context(), streams: Streams{In: strings.NewReader(""), Out: &out, Err: &stderr}, log: slog.New(slog.DiscardHandler),
		format: view.Text, clusters: 1, failFast: true}
	var started []string
	err := o.each(t.Context(), []string{clustersDir(t)}, view.ClusterTable{}, func(_ context.Context, s *session) error {
		started = append(started, s.Spec.Metadata.Name)
		return map[string]error{"b": errors.New("the rollout failed")}[s.Spec.Metadata.Name]
	})
	if strings.Join(started, " ") != "a b" || err == nil || err.Error() != "1 of 3 clusters failed; not started: c" || !strings.Contains(out.String(), "not started") {
		t.Errorf("started %v; error %v; output:\n%s", started, err, &out)
	}
}

func TestEveryCommandThatChangesAClusterHasTheControls(t *testing.T) {
	// These change no host and no API object, apart from locks, test pods and what the user runs through them.
	exempt := []string{
		"audit", "bundle", "certs check", "completion", "conformance", "doctor", "etcd backup", "etcd backups", "etcd extract", "etcd status", "help", "history",
		"kubeconfig", "kubectl", "pause", "pipeline", "plan", "show", "spec", "ssh", "state migrate", "state trust", "state waive", "status", "support-bundle", "unlock", "upgrade plan", "version",
	}
	missing := filepath.Join(t.TempDir(), "missing.yaml")
	required := map[string][]string{"certs revoke": {"--leaked", "state"}, "etcd import": {"objects.yaml"}, "etcd restore": {"--from", "latest"}, "replace": {"w-1"}}
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "clusterctl ")
		if cmd.Hidden || slices.Contains(exempt, name) {
			return
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
		if !strings.Contains(cmd.Use, "SPEC") && cmd.HasSubCommands() {
			return
		}
		line := slices.Concat(strings.Fields(name), []string{missing, "--deadline", "1h", "--dry-run=false", "-o", "json"}, required[name])
		_, out, errOut := runCLI(t, line...)
		var result view.Result
		if err := json.Unmarshal([]byte(out), &result); err != nil || result.Error == nil || result.Error.Code != "invalid-spec" {
			t.Errorf("%s lacks --deadline, --dry-run or the common result; call addControls, or list it as exempt:\n%s%s", name, out, errOut)
		}
	}
	walk(Commands())
}
