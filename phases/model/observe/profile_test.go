package observe

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestProfileScriptRecordsThisMachine(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("hosts are Linux")
	}
	script := strings.ReplaceAll(mountsScript+profileScript, "/var/lib/clusterctl", t.TempDir())
	run := func(action string) History {
		out, err := exec.Command("sh", "-c", script, "profile", action).Output()
		if err != nil {
			t.Fatal(err)
		}
		return ParseHistory(string(out))
	}
	root, release := Item{"mount", "/"}, Item{"kernel", "release"}
	if h := run("read"); !h.Recorded.IsZero() || len(h.Then) > 0 || h.Now[root] == "" || h.Now[release] == "" {
		t.Errorf("without a record: %+v", h)
	}
	began := time.Now().Add(-time.Minute)
	run("record")
	if h := run("read"); h.Recorded.Before(began) || h.Then[root] != h.Now[root] || h.Then[release] != h.Now[release] {
		t.Errorf("with a record: %+v", h)
	}
}
