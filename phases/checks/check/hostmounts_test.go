package check

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/provision/host"
)

func TestHostSettingsCannotMountOverData(t *testing.T) {
	mount := func(name, more string) string { return `units: [{name: ` + name + `, content: "[Mount]` + more + `"}]` }
	fstab := func(point string) string {
		return `files: [{path: /etc/fstab, content: "/dev/sdb ` + point + ` ext4 defaults"}]`
	}
	secrets := phasetest.NewSecrets(t)
	for name, c := range map[string]struct {
		before, after string
		stopped       bool // the unit of before does not run
		fresh         bool // no host runs anything yet
		want          string
	}{
		"etcd's directory":        {after: mount("var-lib-etcd.mount", ""), want: "cp-1"},
		"a parent":                {after: mount("var-lib.mount", ""), want: "cp-1 worker-1"},
		"an automount":            {after: mount("var-lib-kubelet.automount", ""), want: "cp-1 worker-1"},
		"a unit that is disabled": {after: `units: [{name: opt.mount, enabled: false, content: "[Mount]"}]`, want: "cp-1 worker-1"},
		"another device":          {before: mount("var-lib-etcd.mount", ""), after: mount("var-lib-etcd.mount", `\nWhat=/dev/sdc`), want: "cp-1"},
		"fstab":                   {after: fstab("/var/lib/containerd/"), want: "cp-1 worker-1"},
		"fstab of a mounted disk": {after: fstab("/var")},
		"another directory":       {after: mount("var-lib-longhorn.mount", "")},
		"a new cluster":           {after: mount("var-lib-etcd.mount", ""), fresh: true},
		"a repair":                {before: mount("var-lib-etcd.mount", ""), after: mount("var-lib-etcd.mount", ""), stopped: true},
	} {
		t.Run(name, func(t *testing.T) {
			text := func(settings string) string {
				return phasetest.SSHSpec(phasetest.NewVersion, 1, 1, "  host: {"+settings+"}\n")
			}
			old, model := phasetest.ClusterOf(t, text(c.before), secrets), phasetest.ClusterOf(t, text(c.after), secrets)
			if !c.fresh {
				model.Facts, model.Running = phasetest.Installed(t, old), phasetest.Runs(old)
			}
			if key := (resource.Unit{Host: "cp-1", Name: "var-lib-etcd.mount"}).Key(); c.stopped {
				model.Facts[key] = resource.Fact{Exists: true, Enabled: true, Digest: model.Facts[key].Digest}
			}
			stage := phasetest.StageOf(t, model)
			for _, fake := range stage.Fakes {
				fake.Handle(func(_ context.Context, cmd host.Cmd) (host.Result, error) {
					if point, source := cmd.Args[4], cmd.Args[5]; source != "" && point != "/var" {
						return host.Result{}, &host.ExitError{Code: 1}
					}
					return host.Result{}, nil
				}, "sh")
			}
			found, err := hiddenData(t.Context(), Input{Env: stage.Env, Planned: phasetest.PlanOf(t, model, phases.Up(), model.Facts)})
			var hosts []string
			for _, f := range found {
				hosts = append(hosts, f.Host)
				if !f.IsRefusal() || f.Remedy.String() != "set up such a mount before a host joins the cluster, for example in a new pool; see docs/guides/host-settings.md" {
					t.Errorf("got %v", f)
				}
			}
			if got := strings.Join(hosts, " "); got != c.want || err != nil {
				t.Errorf("refused on %q, want %q; error %v", got, c.want, err)
			}
		})
	}
}

func TestFstabMayOnlyNameWhatIsMounted(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		point, current, source string
		keeps                  bool
	}{
		"no line":                       {point: "/proc", keeps: true},
		"an unchanged line":             {point: dir, current: "/dev/sdb", source: "/dev/sdb", keeps: true},
		"the mounted source":            {point: "/proc", source: "/proc/.", keeps: true},
		"a removed line without effect": {point: dir, current: "/dev/sdb", keeps: true},
		"a new mount":                   {point: dir, source: "/dev/sdb"},
		"a mount over a mount":          {point: "/proc", source: dir},
		"another device":                {point: "/proc", current: "proc", source: "/dev/sdb"},
		"a removed line":                {point: "/proc", current: "proc"},
	} {
		text, file := "", filepath.Join(dir, "fstab")
		if c.current != "" {
			text = c.current + " " + c.point + " auto defaults 0 0\n"
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", keepsMountScript, "fstab", c.point, c.source, file).CombinedOutput()
		if (err == nil) != c.keeps || len(out) > 0 {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
}
