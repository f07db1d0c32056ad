package compat

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/host"
)

// directoryHost runs the real scripts on the files below root. Its systemd reports every unit as enabled and active.
type directoryHost struct {
	*hosttest.Fake
	root string
}

const fakeSystemd = `systemctl() { case $* in *UnitFileState*) echo enabled ;; *ActiveState*) echo active ;; esac; }
sync() { :; }
`

func (h directoryHost) rooted(text string) string {
	var pairs []string
	for _, dir := range []string{"/etc/", "/run/", "/var/lib/", "/proc/sys/"} {
		pairs = append(pairs, dir, h.root+dir)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (h directoryHost) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	requests, err := io.ReadAll(c.Stdin)
	if err != nil {
		return host.Result{}, err
	}
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", fakeSystemd + h.rooted(c.Args[2])}, c.Args[3:]...)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(h.rooted(string(requests))), os.Stderr
	out, err := cmd.Output()
	return host.Result{Stdout: bytes.ReplaceAll(out, []byte(h.root), nil)}, err
}

// filesIn returns the content of each file below dir.
func filesIn(t *testing.T, dir string) map[string]string {
	out := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			out[name] = string(read(t, filepath.Join(dir, name)))
		}
		return err
	}))
	return out
}

func TestReleasedHostOriginalsAreRestored(t *testing.T) {
	eachFormat3Release(t, func(t *testing.T) {
		h := directoryHost{hosttest.NewFake("cp-1"), t.TempDir()}
		must(t, os.CopyFS(h.root, os.DirFS("host/changed")))
		entries, err := filepath.Glob(h.root + resource.OriginalsDir + "/*.entry")
		must(t, err)
		for _, path := range entries {
			must(t, os.WriteFile(path, []byte(h.rooted(string(read(t, path)))), 0o600))
		}
		must(t, os.Mkdir(h.root+"/run", 0o755))

		_, report, err := observe.Host(t.Context(), h, nil, false)
		must(t, err)
		want := []resource.Original{
			{Host: "cp-1", Of: resource.KindFile, Name: "/etc/agent/conf.d/token", Setting: resource.Setting{Reader: "kubelet.service"}},
			{Host: "cp-1", Of: resource.KindFile, Name: "/etc/chrony.conf", Setting: resource.Setting{Reboot: true}, Existed: true},
			{Host: "cp-1", Of: resource.KindUnit, Name: "chrony.service", Setting: resource.Setting{Passive: true}, Existed: true, Enabled: true, Reads: true},
			{Host: "cp-1", Of: resource.KindSysctl, Name: "vm.max_map_count", Value: "65530"},
		}
		if !slices.Equal(report.Originals, want) {
			t.Fatalf("originals %+v, want %+v", report.Originals, want)
		}

		var steps []plan.Step
		for _, o := range report.Originals {
			steps = append(steps, plan.Step{Key: o.Key(), Verb: plan.Delete, Want: o})
		}
		must(t, apply.Host(t.Context(), h, steps, func(plan.Step) {}))
		must(t, os.Remove(h.root+resource.RebootMarker))
		if got, want := filesIn(t, h.root), filesIn(t, "host/original"); !maps.Equal(got, want) {
			t.Errorf("the host has %q, want %q", got, want)
		}
	})
}
