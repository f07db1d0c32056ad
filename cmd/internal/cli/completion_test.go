package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/inventory"
)

func TestCompletionOffersValuesFromTheSpecAndLocalFiles(t *testing.T) {
	c := newOfflineCluster(t)
	t.Chdir(filepath.Dir(c.path))
	bucket := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("completion requested %s", r.URL) }))
	t.Cleanup(bucket.Close)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	c.edit(`workers: [{name: web, hosts: [{name: web-1, address: web-1.invalid}]}, {name: db, hosts: [{name: db-1, address: db-1.invalid}]}]
  state: {unencrypted: true, s3: {bucket: states, endpoint: "` + bucket.URL + `"}}
  etcd: {backupBucket: {bucket: backups, endpoint: "` + bucket.URL + `"}}`)
	snapshot, err := c.state().BackupPath("etcd-1.db")
	noError(t, err, os.WriteFile(snapshot, nil, 0o600), c.state().SaveInventory(inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-0"}, {Name: "cp-1"}}}),
		os.WriteFile("local.yaml", []byte("apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: lab}\nspec: {kubernetes: {version: v1.37.4}, provider: {local: {}}, controlPlane: {replicas: 1}, workers: [{name: a, replicas: 2}]}\n"), 0o600))
	for line, want := range map[string]string{
		"ssh dev.yaml ":                        "cp-1 web-1 db-1 :4",
		"ssh dev.yaml cp-1 ":                   ":0",
		"ssh missing.yaml ":                    ":4",
		"replace local.yaml ":                  "lab-cp-1 lab-a-1 lab-a-2 :4",
		"replace dev.yaml cp-1 ":               ":4",
		"reboot dev.yaml web-1 ":               "cp-1 db-1 :4",
		"plan dev.yaml ":                       "yaml yml :8",
		"up dev.yaml --phase api":              "apiserver :4",
		"up dev.yaml --allow-remove ":          "cp-0 :4",
		"upgrade dev.yaml --workers web,":      "web,db :4",
		"upgrade plan dev.yaml --workers ":     "web db :4",
		"upgrade dev.yaml --pause-after w":     "web-1 :4",
		"certs rotate dev.yaml --only etcd":    "etcd etcd-peer :4",
		"certs rotate dev.yaml --ca cluster,f": "cluster,front-proxy :4",
		"history dev.yaml ":                    "latest :4",
		"etcd restore dev.yaml --from ":        "latest members s3://latest cp-1:latest .clusterctl/dev/backups/etcd-1.db :0",
	} {
		_, out, _ := runCLI(t, append([]string{"__complete"}, strings.Split(line, " ")...)...)
		if got := strings.Join(strings.Fields(out), " "); got != want {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
}

func TestCompletionsNameExistingFlagsAndArguments(t *testing.T) {
	for path, own := range completions {
		cmd, rest, err := Commands().Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			t.Fatalf("%s: unknown command", path)
		}
		for name := range own {
			if _, found := cmd.GetFlagCompletionFunc(strings.TrimPrefix(name, "--")); !found && !slices.Contains(strings.Fields(cmd.Use), name) {
				t.Errorf("%s has no %s", path, name)
			}
		}
	}
}

func TestCommandsOfOtherToolsSuggestOurs(t *testing.T) {
	const apply = `up (for the whole cluster) or "clusterctl kubectl -- apply ..." (for objects in it)`
	for line, want := range map[string]string{"apply": apply, "apply -f cluster.yaml": apply, "destroy cluster.yaml --yes": "down", "diff cluster.yaml": "plan"} {
		if code, _, errOut := runCLI(t, strings.Fields(line)...); code != exitUsage || !strings.Contains(errOut, "did you mean "+want+"?") {
			t.Errorf("%s: exit code %d, stderr %q", line, code, errOut)
		}
	}
}
