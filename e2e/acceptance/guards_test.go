package acceptance

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeCLI logs its commands. Its "up" leaves a state and fails. The files in its directory make other commands fail.
const fakeCLI = `#!/bin/sh
cd "$(dirname "$0")"
printf '%s ' "$1" >>calls
[ ! -e "fail-$1" ] || exit 3
case $1 in
up) mkdir -p .clusterctl/disposable; cp "$2" created.yaml; [ ! -e interrupt ] || kill -INT "$PPID"; exit 1 ;;
down) rm -r .clusterctl ;;
esac
`

func TestRunAsksRefusesAndCleansUp(t *testing.T) {
	const text = "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: disposable}\nspec:\n  kubernetes: {version: v1.37.4}\n  provider: {local: {}}\n  controlPlane: {replicas: 1}\n"
	const all = "plan up support-bundle down "
	for name, c := range map[string]struct {
		existing, settings, answer string
		calls, says                string
	}{
		"existing state":  {existing: ".clusterctl/disposable", answer: "disposable", says: "may already exist"},
		"shared state":    {settings: "  state: {s3: {bucket: shared}, unencrypted: true}\n", answer: "disposable", says: "not disposable"},
		"refused plan":    {existing: "fail-plan", answer: "disposable", calls: "plan ", says: "exit code 3"},
		"no confirmation": {answer: "yes", calls: "plan ", says: "not confirmed"},
		"failed step":     {answer: "disposable", calls: all, says: "| Local | v1.36.8 to v1.37.4 | **creation failed**, down |"},
		"interrupt":       {existing: "interrupt", answer: "disposable", calls: all, says: "**creation failed**, down |"},
		"failed down":     {existing: "fail-down", answer: "disposable", calls: all, says: "is left behind"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			in := func(name string) string { return filepath.Join(dir, name) }
			must(t, os.MkdirAll(in(c.existing), 0o700))
			must(t, os.WriteFile(in("cli"), []byte(fakeCLI), 0o700))
			must(t, os.WriteFile(in("calls"), nil, 0o600))
			must(t, os.WriteFile(in("spec.yaml"), []byte(text+c.settings), 0o600))
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestAcceptance$", "-cli", in("cli"), "-results", in("results"), "-spec", in("spec.yaml"), "-from", "v1.36.8")
			cmd.Stdin = strings.NewReader(c.answer + "\n")
			out, err := cmd.CombinedOutput()
			if err == nil || !strings.Contains(string(out), c.says) {
				t.Errorf("got %v, want a failure with %q:\n%s", err, c.says, out)
			}
			if calls, err := os.ReadFile(in("calls")); string(calls) != c.calls {
				t.Errorf("the commands were %q, want %q: %v", calls, c.calls, err)
			}
			if created, _ := os.ReadFile(in("created.yaml")); c.calls == all && !strings.Contains(string(created), "version: v1.36.8") {
				t.Errorf("the cluster was created from:\n%s", created)
			}
			if _, err := os.Stat(in("disposable.acceptance.yaml")); (err == nil) != (c.existing == "fail-down") {
				t.Errorf("the copy of the spec must remain only with the cluster: %v", err)
			}
		})
	}
}
