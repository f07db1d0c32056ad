package components_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components"
)

func TestMetricsDirectoryHasOnlyCurrentReports(t *testing.T) {
	dir := t.TempDir()
	publish := func(name, result string) (text string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-c", components.PublishMetrics, "publish", dir+"/metrics", name, "60", dir)
		cmd.Env = append(os.Environ(), "SERVICE_RESULT="+result)
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%v: %s", err, out)
		}
		moved := filepath.Join(t.TempDir(), "root") // as in the node exporter's pod
		if err := os.Rename(dir, moved); err != nil {
			t.Fatal(err)
		}
		dir = moved
		files, _ := filepath.Glob(dir + "/metrics/*")
		for _, file := range files {
			content, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			text += string(content)
		}
		return text
	}
	if err := errors.Join(os.WriteFile(dir+"/backup.timer", nil, 0o600), os.WriteFile(dir+"/renewal.timer", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := publish("backup", "exit-code"); !strings.Contains(got, `clusterctl_job_failed{name="backup"} 1`) || !strings.Contains(got, `interval_seconds{name="backup"} 60`) {
		t.Errorf("after a failure:\n%s", got)
	}
	if err := os.WriteFile(dir+"/backup.prom", []byte("report 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := publish("backup", "success"); !strings.Contains(got, `clusterctl_job_failed{name="backup"} 0`) || !strings.Contains(got, "report 1") {
		t.Errorf("after a success:\n%s", got)
	}
	if err := errors.Join(os.Remove(dir+"/backup.timer"), os.Remove(dir+"/backup.prom")); err != nil {
		t.Fatal(err)
	}
	if got := publish("renewal", "success"); strings.Contains(got, "backup") || !strings.Contains(got, `name="renewal"`) {
		t.Errorf("after the removal of the backups:\n%s", got)
	}
}
