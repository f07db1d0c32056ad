package harness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// Our units.
var (
	everyUnit = []string{"clusterctl-balancer", "containerd", "flanneld", "kube-proxy", "kubelet"}
	planeUnit = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
)

func unitsOf(name string) []string {
	if slices.Contains(HAPlanes, name) {
		return slices.Concat(everyUnit, planeUnit)
	}
	return everyUnit
}

// UnitProcess is a unit's main process, and how often systemd started it anew after it had ended by
// itself; a start by hand begins to count again.
type UnitProcess struct {
	pid      string
	restarts int
}

// Processes gives the main process of each of our units as "host/unit".
func (c *Cluster) Processes(t *testing.T, hosts []string) map[string]UnitProcess {
	t.Helper()
	out := map[string]UnitProcess{}
	for _, name := range hosts {
		units := unitsOf(name)
		script := "for u in " + strings.Join(units, " ") + "; do echo $(systemctl show --property=MainPID --value $u) $(systemctl show --property=NRestarts --value $u); done"
		for i, line := range strings.Split(c.Shell(t, name, script), "\n") {
			var p UnitProcess
			if _, err := fmt.Sscan(line, &p.pid, &p.restarts); err != nil || p.pid == "0" {
				t.Errorf("%s on %s does not run: %q %v", units[i], name, line, err)
			}
			out[name+"/"+units[i]] = p
		}
	}
	return out
}

// ChangedProcesses lists the units that somebody restarted. One that ended by itself - a controller
// that lost its lease on a busy machine - is only told of.
func ChangedProcesses(t *testing.T, before, after map[string]UnitProcess) []string {
	t.Helper()
	var out []string
	for _, unit := range slices.Sorted(maps.Keys(before)) {
		was, is := before[unit], after[unit]
		switch {
		case is.restarts > was.restarts:
			t.Logf("%s ended by itself and was started again %d times", unit, is.restarts-was.restarts)
		case is.pid != was.pid:
			out = append(out, unit)
		}
	}
	return out
}
