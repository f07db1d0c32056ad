package harness

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/sys/mountinfo"
)

func downLeavesNothing(t *testing.T, c *Cluster, before trace) {
	if during := traces(t, c.Name); len(during.processes) == 0 || len(during.links) == 0 || len(during.mounts) == 0 {
		t.Errorf("the test sees nothing of a cluster that runs: %+v", during)
	}
	c.CLI(t, "down", c.Spec).Exits(t, 3).Says(t, "--yes")
	c.CLI(t, "down", c.Spec, "--yes", "-o", "json").Exits(t, 0).Says(t, `"kind":"note","text":"Cluster `+c.Name+` was deleted."`)
	if d := cmp.Diff(before, traces(t, c.Name), cmp.AllowUnexported(trace{})); d != "" {
		t.Errorf("left behind on this machine:\n%s", d)
	}
	if _, err := os.Stat(filepath.Dir(c.StateDir())); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("state is left: %v", err)
	}
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0).Says(t, "Nothing is left")
}

// trace is what the local hosts of a cluster leave on a machine.
type trace struct{ mounts, namespaces, links, cgroups, processes, files []string }

func traces(t *testing.T, name string) trace {
	t.Helper()
	network := networkOf(name)
	var tr trace
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mounts {
		if strings.Contains(m.Mountpoint, "/clusterctl/local/"+name+"/") || strings.Contains(m.Mountpoint, network) {
			tr.mounts = append(tr.mounts, m.Mountpoint)
		}
	}
	links, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range links {
		if l.Name == network {
			tr.links = append(tr.links, l.Name)
		}
	}
	tr.namespaces = Glob(t, "/run/netns/"+network+"*")
	tr.files = slices.Concat(Glob(t, "/var/lib/clusterctl/local/"+name), Glob(t, "/run/clusterctl/local/"+name))
	tr.cgroups = slices.Concat(Glob(t, "/sys/fs/cgroup/clusterctl/"+name), Glob(t, "/sys/fs/cgroup/*/clusterctl/"+name))
	for _, path := range Glob(t, "/proc/[0-9]*/cgroup") {
		data, err := os.ReadFile(path)
		if err == nil && bytes.Contains(data, []byte("/clusterctl/"+name+"/")) && !isZombie(filepath.Dir(path)) {
			tr.processes = append(tr.processes, path)
		}
	}
	return tr
}

// isZombie says whether a process is dead and only waits for the machine's process 1 to notice.
func isZombie(proc string) bool {
	stat, err := os.ReadFile(filepath.Join(proc, "stat"))
	_, rest, _ := bytes.Cut(stat, []byte(") "))
	return err != nil || bytes.HasPrefix(rest, []byte("Z"))
}

func Glob(t *testing.T, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return found
}
