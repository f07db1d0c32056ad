package cli

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

const sharedBase = `apiVersion: clusterctl/v1alpha1
kind: Cluster
spec:
  kubernetes: {version: v1.37.4} # shared
  provider: {local: {}}
  controlPlane: {replicas: 1}
`

// enterFiles writes files to a new working directory.
func enterFiles(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		noError(t, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644))
	}
}

func TestBasesAreNotClusters(t *testing.T) {
	enterFiles(t, map[string]string{
		"c/base.yaml":      sharedBase,
		"c/unused.yaml":    "apiVersion: clusterctl/v1alpha1\nspec: {addons: {ingress: traefik}}",
		"c/prod.yaml":      "extends: base.yaml\nmetadata: {name: prod}",
		"c/.yamllint.yaml": "extends: default",
		"bases/a.yaml":     "apiVersion: clusterctl/v1alpha1\nspec: {addons: {ingress: traefik}}",
		"lost/name.yaml":   sharedBase,
		"lost/syntax.yaml": "apiVersion: clusterctl/v1alpha1\nspec: {",
		"lost/typo.yaml":   "apiVersion: clusterctl/v1alpha1\nmetdata: {name: a}",
		"named/a.yaml":     sharedBase + "metadata: {name: a}",
		"named/b.yaml":     "extends: a.yaml\nmetadata: {name: b}",
	})
	for args, want := range map[string][]string{
		"c":                       {"c/prod.yaml"},
		"c/base.yaml c/prod.yaml": {"c/prod.yaml"},
		"c/base.yaml":             {"c/base.yaml"},
		"lost":                    {"lost/name.yaml", "lost/syntax.yaml", "lost/typo.yaml"},
		"named":                   {"named/a.yaml", "named/b.yaml"},
	} {
		if code, out, message := runCLI(t, strings.Fields("spec list "+args)...); code != 0 || !slices.Equal(strings.Fields(out), want) {
			t.Errorf("%s: got %q, want %q; %s", args, out, want, message)
		}
	}
	if code, out, _ := runCLI(t, "spec", "list", "missing"); code != exitUsage || out != "" {
		t.Errorf("exit code %d for a missing directory: %s", code, out)
	}
	if code, _, message := runCLI(t, "spec", "validate", "bases"); code != exitUsage || !strings.Contains(message, "directory bases has only bases") {
		t.Errorf("exit code %d: %s", code, message)
	}
}

func TestBaseWithANameIsNotPlannedAsACluster(t *testing.T) {
	enterFiles(t, map[string]string{"base.yaml": sharedBase + "metadata: {name: base}", "prod.yaml": "extends: base.yaml\nmetadata: {name: prod}"})
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	const want = "base.yaml:7: metadata.name: must not be set in a base, and prod.yaml extends this file"
	if code, out, message := runCLI(t, "plan", "."); code != exitUsage || !strings.Contains(out+message, want) {
		t.Errorf("exit code %d: %s%s", code, out, message)
	}
	if code, _, message := runCLI(t, "spec", "validate", "base.yaml"); code != 0 {
		t.Errorf("exit code %d for the file alone: %s", code, message)
	}
}

func TestSpecValidateNamesTheBaseInJSON(t *testing.T) {
	enterFiles(t, map[string]string{"base.yaml": sharedBase + "  network: {cni: weave}", "prod.yaml": "extends: base.yaml\nmetadata: {name: prod}"})
	code, out, _ := runCLI(t, "spec", "validate", ".", "-o", "json")
	var check SpecCheck
	noError(t, json.Unmarshal([]byte(out), &check))
	if code != exitUsage || len(check.Files) != 1 || len(check.Files[0].Problems) != 1 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	if f := check.Files[0]; f.Path != "prod.yaml" || f.Problems[0].File != "base.yaml" || f.Problems[0].Line != 7 {
		t.Errorf("got %s", out)
	}
}

func TestSpecValidateNamesTheBaseAfterLoading(t *testing.T) {
	for want, base := range map[string]string{
		"base.yaml:4: spec.kubernetes.version: ":  strings.Replace(sharedBase, "v1.37.4", "v1.99.0", 1),
		"base.yaml:7: spec.addons.manifests[0]: ": sharedBase + "  addons: {manifests: [{name: a, path: broken.yaml}]}",
	} {
		enterFiles(t, map[string]string{"base.yaml": base, "broken.yaml": "kind: [", "prod.yaml": "extends: base.yaml\nmetadata: {name: prod}"})
		if code, _, message := runCLI(t, "spec", "validate", "prod.yaml"); code != exitUsage || !strings.Contains(message, want) {
			t.Errorf("exit code %d, want %q in: %s", code, want, message)
		}
	}
}

func TestHistoryNoticesAnEditedBase(t *testing.T) {
	enterFiles(t, map[string]string{"base.yaml": sharedBase, "c/prod.yaml": "extends: ../base.yaml\nmetadata: {name: prod}", "c/.clusterctl/prod/journal.jsonl": ""})
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, step := range []struct {
		script   string
		modified bool
	}{
		{"git init --quiet && git add c && git -c user.name=x -c user.email=x@example.com commit --quiet --message spec", true},
		{"git add . && git -c user.name=x -c user.email=x@example.com commit --quiet --message base", false},
		{"echo >>c/.clusterctl/prod/journal.jsonl", false},
		{"echo >>base.yaml", true},
	} {
		noError(t, exec.CommandContext(t.Context(), "sh", "-c", step.script).Run())
		c, err := spec.Load("c/prod.yaml")
		noError(t, err)
		if origin := originOf(t.Context(), c); origin.Commit == "" || origin.Modified != step.modified {
			t.Errorf("after %s: %+v", step.script, origin)
		}
	}
}

func TestSpecShowPrintsSourcesAndHidesSecrets(t *testing.T) {
	enterFiles(t, map[string]string{
		"base/all.yaml": sharedBase + "  host: {files: [{path: /etc/motd, source: motd}, {path: /etc/token, secret: true}]}",
		"prod.yaml":     "extends: base/all.yaml\nmetadata: {name: prod}\nspec:\n  controlPlane: {replicas: 3}\n  host: {files: [{path: /etc/token, content: swordfish}]}",
	})
	const want = `apiVersion: clusterctl/v1alpha1 # base/all.yaml:1
kind: Cluster # base/all.yaml:2
metadata:
  name: prod # prod.yaml:2
spec:
  kubernetes:
    version: v1.37.4 # base/all.yaml:4
  provider:
    local: {} # base/all.yaml:5
  controlPlane:
    replicas: 3 # prod.yaml:4
  host:
    files:
      - path: /etc/motd # base/all.yaml:7
        source: base/motd # base/all.yaml:7
      - path: /etc/token # prod.yaml:5
        secret: true # base/all.yaml:7
        content: !hidden secret # prod.yaml:5
`
	if code, out, message := runCLI(t, "spec", "show", "prod.yaml", "--sources"); code != 0 || out != want {
		t.Errorf("exit code %d: %s\n%s", code, message, out)
	}
	noError(t, os.WriteFile("shown.yaml", []byte(want), 0o644))
	if code, out, _ := runCLI(t, "spec", "show", "shown.yaml"); code != exitUsage || out != "" {
		t.Errorf("a spec with a hidden secret was accepted with exit code %d: %s", code, out)
	}
	if _, out, _ := runCLI(t, "spec", "show", "prod.yaml", "--show-secrets"); !strings.Contains(out, "content: swordfish\n") || strings.Contains(out, "#") {
		t.Errorf("got %s", out)
	}
}
