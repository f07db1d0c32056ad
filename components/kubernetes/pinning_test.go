package kubernetes

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAKubeletThatPinsHasSettingsForIt(t *testing.T) {
	for args, want := range map[string]string{
		"--v=2 --kube-reserved=cpu=1":                              "",
		"--cpu-manager-policy=none --memory-manager-policy=None":   "",
		"--cpu-manager-policy=static --reserved-cpus=0 --v=2":      "cpu-manager-policy=static reserved-cpus=0",
		"--memory-manager-policy=Static --reserved-memory=0:m=1Gi": "memory-manager-policy=Static reserved-memory=0:m=1Gi",
	} {
		if got := Pinning(strings.Fields(args)); got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}

// TestTheRecordOfPinsIsSetAsideWhereTheSettingsDiffer, there and back, and stays at any other start.
func TestTheRecordOfPinsIsSetAsideWhereTheSettingsDiffer(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "kubelet")
	state := filepath.Join(dir, "cpu_manager_state")
	start := func(settings string) {
		t.Helper()
		script := strings.ReplaceAll(forgetPins, "/var/lib/kubelet", dir)
		if out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", script, "sh", settings).CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("settings %q: %v: %s", settings, err, out)
		}
	}
	for i, c := range []struct {
		settings string
		stays    bool
	}{{"", true}, {"static", false}, {"static", true}, {"static 0", false}, {"", false}, {"", true}} {
		if i > 0 {
			if err := os.WriteFile(state, []byte("{}"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		start(c.settings)
		if i > 0 && exists(state) != c.stays {
			t.Errorf("start %d with %q: the record stays: %v, want %v", i, c.settings, !c.stays, c.stays)
		}
	}
	if !exists(state + ".former") {
		t.Error("the record was deleted")
	}
	for _, settings := range []string{"static", ""} { // a kubelet that pinned before its settings were written down
		if err := errors.Join(os.Remove(filepath.Join(dir, "pinning")), os.WriteFile(state, []byte(`{"policyName":"static"}`), 0o600)); err != nil {
			t.Fatal(err)
		}
		if start(settings); exists(state) != (settings == "static") {
			t.Errorf("with %q the former record stays: %v", settings, exists(state))
		}
	}
}

// TestTheRecordOfPinsIsSetAsideWhereTheMachineWasResized: that of its processors, or of its memory. One that nobody knows
// the machine of stays.
func TestTheRecordOfPinsIsSetAsideWhereTheMachineWasResized(t *testing.T) {
	dir := t.TempDir()
	before := beforeKubelet([]string{"--cpu-manager-policy=static"}, dir)
	script := strings.ReplaceAll(before[len(before)-1][2], "/sys/devices/system", dir)
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for i, c := range []struct {
		online, memory string
		cpu, mem       bool // the record stays
	}{{"0-1", "4096", true, true}, {"0-1", "4096", true, true}, {"0-3", "4096", false, true}, {"0-3", "8192", true, false}, {"0", "8192", false, true}} {
		write("cpu/online", c.online)
		write("node/node0/meminfo", "Node 0 MemTotal: "+c.memory+" kB\nNode 0 MemFree: "+strings.Repeat("1", i+1)+" kB")
		write("cpu_manager_state", "{}")
		write("memory_manager_state", "{}")
		if out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", script).CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("start %d: %v: %s", i, err, out)
		}
		if cpu, mem := exists(filepath.Join(dir, "cpu_manager_state")), exists(filepath.Join(dir, "memory_manager_state")); cpu != c.cpu || mem != c.mem {
			t.Errorf("start %d: the records stay: %v and %v, want %v and %v", i, cpu, mem, c.cpu, c.mem)
		}
	}
	if len(beforeKubelet(nil, dir)) != 1 {
		t.Error("a kubelet that does not pin is restarted for it")
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
