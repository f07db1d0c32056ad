package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func expectPrinted(t *testing.T, wantCode int, lines map[string]string) {
	t.Helper()
	for line, want := range lines {
		if code, out := printed(t, line); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want %d and %q: %s", line, code, wantCode, want, out)
		}
	}
}

func TestMistakesNameTheRightCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv(specVariable, "")
	expectPrinted(t, exitUsage, map[string]string{
		"up":                         "to start a new cluster, create one: clusterctl spec init dev.yaml",
		"kubectl get pods":           "set CLUSTERCTL_SPEC, or name the spec file: clusterctl kubectl SPEC run",
		"kubectl a.yaml get pods -A": "put -- before the other program's arguments: clusterctl kubectl SPEC -- ARGUMENTS...",
		"ssh a.yaml cp-1 ls -l":      "clusterctl ssh SPEC HOST -- COMMAND...",
		"ssh a.yaml":                 "missing HOST",
		"replace a.yaml":             "missing HOST",
		"bundle diff a":              "missing TO",
		"unlock a.yaml b.yaml":       `unexpected argument "b.yaml"`,
		"delete pod web":             `"clusterctl kubectl -- delete ..." (for objects in it)`,
		"init":                       "did you mean spec init?",
		"validate -f a.yaml":         "did you mean spec validate?",
		"get pods -A":                "clusterctl kubectl -- get",
		"up -f a.yaml":               "pass the spec as an argument: clusterctl up SPEC",
		"up --check":                 "to see the changes without applying them, run: clusterctl plan SPEC",
		"upgrade --preview":          "clusterctl upgrade plan SPEC",
		"etcd defrag --preview":      "to see the changes without applying them, pass --dry-run",
		"up --auto-approve":          "to skip the confirmation, pass --yes",
		"down -auto-approve":         "pass --yes",
		"plan -json":                 "for JSON output, pass -o json",
	})
}

func TestSpecIsOptionalWhereItIsUnambiguous(t *testing.T) {
	c := newOfflineCluster(t)
	t.Chdir(filepath.Dir(c.path))
	t.Setenv(specVariable, "")
	expectPrinted(t, exitDone, map[string]string{"spec validate": "using dev.yaml, the only spec", "etcd backups -o json": `"using dev.yaml`, "__complete down --forget c": "cp-1"})
	expectPrinted(t, exitUsage, map[string]string{
		"down": "never use", "up --yes": "never use", "reboot cp-1 -y": "never use", "ssh cp-9 -- ls": `host "cp-9" not found in dev.yaml`,
		"plan prod": "open prod", "reboot prod.yaml": "open prod.yaml", "kubectl prod -- get pods": "open prod", "replace prod cp-1": "open prod",
	})
	noError(t, os.WriteFile("shop.yaml", []byte("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"), 0o600))
	expectPrinted(t, exitUsage, map[string]string{"etcd import dev.yaml": "missing FILE"})
	if _, _, stderr := runCLI(t, "etcd", "import", "shop.yaml"); !strings.Contains(stderr, "using dev.yaml") {
		t.Errorf("etcd import does not use the only spec:\n%s", stderr)
	}
	expectPrinted(t, exitDone, map[string]string{"spec init Prod_EU.yaml": "review the file, then create the cluster: clusterctl up Prod_EU.yaml"})
	expectPrinted(t, exitUsage, map[string]string{"status": "several specs (Prod_EU.yaml, dev.yaml)"})
	t.Setenv(specVariable, "Prod_EU.yaml")
	expectPrinted(t, exitDone, map[string]string{"spec validate": "from CLUSTERCTL_SPEC Prod_EU.yaml: valid, cluster prod-eu,", "spec validate dev.yaml": "cluster dev,"})
	noError(t, os.Remove("Prod_EU.yaml"))
	expectPrinted(t, exitUsage, map[string]string{"down --yes": "open Prod_EU.yaml"})
}

func TestHelpStartsWithTheDailyCommands(t *testing.T) {
	_, out, _ := runCLI(t, "--help")
	var first []string
	for _, m := range regexp.MustCompile(`(?m)^  (\S+)  `).FindAllStringSubmatch(out, 5) {
		first = append(first, m[1])
	}
	if got := strings.Join(first, " "); got != "plan up status doctor kubectl" {
		t.Errorf("the help starts with %s:\n%s", got, out)
	}
	expectPrinted(t, exitDone, map[string]string{"__complete spec init --provider v": "vsphere"})
}

func TestUnreadableStateHasARemedy(t *testing.T) {
	err := withStateOwner(&fs.PathError{Op: "open", Path: ".clusterctl/dev/secrets.age", Err: fs.ErrPermission})
	if !strings.HasSuffix(err.Error(), "; run the command as the user who owns the state directory, which is root for a local cluster") {
		t.Error(err)
	}
}
