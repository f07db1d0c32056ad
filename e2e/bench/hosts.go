package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"clusterctl/e2e/sim"
	"clusterctl/provision/host/sshkey"
)

// measureHosts runs plan and an up that has nothing to do against hosts that are SSH servers in this
// process: half as many first, to see how the time grows.
func measureHosts(ctx context.Context, b *bench) ([]row, error) {
	half, err := b.simulated(ctx, manyHosts/2)
	if err != nil {
		return nil, err
	}
	full, err := b.simulated(ctx, manyHosts)
	if err != nil {
		return nil, err
	}
	return []row{
		figure(fmt.Sprintf("plan, %d simulated hosts", manyHosts), full.plan.Seconds(), "s", 0),
		figure(fmt.Sprintf("up without changes, %d simulated hosts", manyHosts), full.up.Seconds(), "s", 0),
		figure("CPU time of the no-op up", full.cpu.Seconds(), "s", 0),
		figure("CPU time relative to half as many hosts", full.cpu.Seconds()/half.cpu.Seconds(), "", 2.5),
		figure("peak memory", float64(full.rss)/1e6, "MB", 400),
		figure("peak SSH sessions per host", float64(full.sessions), "", 8),
		figure("SSH logins per host, both runs", float64(full.logins)/manyHosts, "", 0),
	}, nil
}

// simulation is what was measured with so many hosts.
type simulation struct {
	plan, up, cpu    time.Duration
	rss              int64
	sessions, logins int
}

func (b *bench) simulated(ctx context.Context, hosts int) (out simulation, err error) {
	own := *b // what 1,000 hosts take is a figure of its own
	simulated, path, err := own.simulate(ctx, hosts)
	if err != nil {
		return out, err
	}
	defer simulated.Close()
	logins := simulated.Logins()
	if out.plan, err = own.clusterctl(ctx, "plan", path, "--detailed-exitcode"); err != nil {
		return out, err
	}
	if out.up, err = own.clusterctl(ctx, "up", path, "--yes"); err != nil {
		return out, err
	}
	out.cpu = own.cpu
	out.rss, out.sessions, out.logins = own.maxRSS, simulated.MostSessions(), simulated.Logins()-logins
	return out, nil
}

// simulate creates a cluster on simulated hosts, and returns its spec. It gives b a cache with their bundle.
func (b *bench) simulate(ctx context.Context, hosts int) (simulated *sim.Cluster, path string, err error) {
	dir, err := os.MkdirTemp(b.work, "hosts-")
	if err != nil {
		return nil, "", err
	}
	var names []string
	for i := range hosts {
		names = append(names, fmt.Sprint("host-", i+1))
	}
	if simulated, err = sim.Listen(ctx, ".", dir, names...); err != nil {
		return nil, "", err
	}
	b.cache, path = dir, filepath.Join(dir, "cluster.yaml")
	_, noKey := sshkey.Make(filepath.Join(dir, "key"), "bench")
	_, noBundle := sim.WriteTinyBundle(filepath.Join(dir, "bundles"), kubernetesVersion, sim.Arch)
	err = errors.Join(noKey, noBundle, os.WriteFile(path, fmt.Appendf(nil, `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: sim}
spec:
  kubernetes: {version: %s}
  provider: {ssh: {insecureHostKey: true, user: root, keyPath: key}}
  network: {podCIDR: 10.128.0.0/9}
  addons: {metrics: none}
  controlPlane: {hosts: %s}
  workers: [{name: default, hosts: %s}]
`, kubernetesVersion, simulated.Hosts(names[:3]...), simulated.Hosts(names[3:]...)), 0o600))
	if err == nil {
		_, err = b.clusterctl(ctx, "up", path, "--yes")
	}
	if b.maxRSS = 0; err != nil {
		simulated.Close()
	}
	return simulated, path, err
}
