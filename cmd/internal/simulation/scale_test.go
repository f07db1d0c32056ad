package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"clusterctl/e2e/history"
)

func cpuTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// liveHeap returns the bytes that survived the last garbage collection.
func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// TestRolloutCost upgrades as many workers as the variable WORKERS says, with 20 pods each, and prints the cost.
func TestRolloutCost(t *testing.T) {
	workers, err := strconv.Atoi(os.Getenv("WORKERS"))
	if err != nil {
		t.Skip("WORKERS is not set")
	}
	names := slices.Clone(history.Planes)
	for i := range workers {
		names = append(names, fmt.Sprintf("w-%04d", i))
	}
	var peak atomic.Uint64
	go func() { // It follows the real clock.
		for range time.Tick(100 * time.Millisecond) {
			peak.Store(max(peak.Load(), liveHeap()))
		}
	}()
	simulate(t, names, func(t *testing.T, s *site) {
		s.apply(names, "up", versions[0])
		api, disconnect, err := history.Client(t.Context(), s.Console(names[0]))
		must(t, err)
		for i := range 2 * workers {
			must(t, history.Deploy(t.Context(), api, fmt.Sprint("team-", i), "web", 10))
		}
		disconnect()
		s.Pass(10 * time.Second)
		s.Usage()
		runtime.GC()
		began, world := cpuTime(), liveHeap()
		peak.Store(world)
		s.apply(names, "upgrade", versions[1])
		used := s.Usage()
		t.Logf("cost: %d requests, %.1f MB, %d commands, %.1f CPU seconds, %d MB", used.Requests, float64(used.Bytes)/1e6, used.Commands,
			(cpuTime() - began - used.Busy).Seconds(), (peak.Load()-world)/1e6)
	})
}

// apply writes a spec, and returns the progress output of a command that must succeed.
func (s *site) apply(names []string, command, version string, flags ...string) string {
	var hosts []string
	for _, name := range names {
		hosts = append(hosts, fmt.Sprintf("{name: %s, address: %s}", name, s.Address(name)))
	}
	path := filepath.Join(s.dir, "cluster.yaml")
	must(s.t, os.WriteFile(path, fmt.Appendf(nil, `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: sim}, spec: {kubernetes: {version: %s},
 provider: {ssh: {%s}}, network: {podCIDR: 10.240.0.0/12}, addons: {metrics: none}, upgradePolicy: {maxUnavailable: "10"}, controlPlane: {hosts: [%s]}, workers: [{name: default, hosts: [%s]}]}}`,
		version, s.login, strings.Join(hosts[:3], ", "), strings.Join(hosts[3:], ", ")), 0o600))
	r := s.Run(s.dir, append([]string{command, path, "--yes"}, flags...), nil)
	if r.Code != 0 {
		s.t.Fatal(r.Stderr[max(len(r.Stderr)-2000, 0):])
	}
	return r.Stderr
}
