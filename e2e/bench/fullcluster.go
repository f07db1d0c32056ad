package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The sizes of the full cluster, in pods.
const smallCluster, largeCluster = 1_000, 10_000

// farAway is the round trip of a slow link.
const farAway = 80 * time.Millisecond

// fullCommand is a command line without the spec. FILE stands for a new file.
type fullCommand struct {
	line      string
	roundTrip time.Duration
}

// readingCommands run with text output, with JSON output, and over a slow link.
var readingCommands = []string{"status", "plan", "up --yes", "doctor", "doctor --cis", "reboot --plan", "upgrade plan --to " + kubernetesVersion}

// fullCommands returns the commands in the order in which they run.
func fullCommands() (out []fullCommand) {
	for _, line := range readingCommands {
		out = append(out, fullCommand{line: line}, fullCommand{line: line + " -o json"}, fullCommand{line, farAway})
	}
	for _, line := range []string{
		"support-bundle --file FILE", "etcd backup", "etcd extract --from latest --kind secrets --to FILE",
		"certs rotate --ca cluster --yes", "certs rotate --ca cluster --restart-pods --yes", "certs rotate --encryption-key --yes",
		"upgrade plan --rehearse --to " + kubernetesVersion, "upgrade --yes --to " + kubernetesVersion,
	} {
		out = append(out, fullCommand{line: line})
	}
	return out
}

func (c fullCommand) String() string {
	name := strings.NewReplacer(" --yes", "", " --to "+kubernetesVersion, "", " --file FILE", "", " --to FILE", "", " --from latest", "").Replace(c.line)
	if c.roundTrip > 0 {
		return fmt.Sprintf("%s at %v", name, c.roundTrip)
	}
	return name
}

// measureFullCluster runs each command once on a small and on a large cluster. A failed command does not end the benchmark.
func measureFullCluster(ctx context.Context, b *bench) (out []row, err error) {
	small := map[fullCommand]cost{}
	for _, pods := range []int{smallCluster, largeCluster} {
		var failures []error
		failures = append(failures, b.onFullCluster(ctx, pods, func(c fullCluster) error {
			for _, command := range fullCommands() {
				if !b.commands.MatchString(command.String()) {
					continue
				}
				spent, err := c.costOf(ctx, command)
				if err != nil {
					failures = append(failures, err)
					continue
				}
				name := fmt.Sprintf("%v, %d pods", command, pods)
				fmt.Fprintf(os.Stderr, "  %s: %v\n", name, spent)
				out = append(out, row{figure: name, measured: spent.String(), target: "-"}, figure(name+": heap", spent.heapMB, "MB", 250))
				if before, ok := small[command]; ok {
					out = append(out, figure(name+": largest growth of a cost", spent.growthOver(before), "times", 12))
				}
				small[command] = spent
			}
			return nil
		}))
		err = errors.Join(err, errors.Join(failures...))
	}
	return out, err
}

// measureSecretsRewrite compares the rotation of the encryption key with that of the release which rewrote one Secret at a time.
func measureSecretsRewrite(ctx context.Context, b *bench) ([]row, error) {
	c, err := b.paired(ctx, b.serial, 1, func(b *bench, into samples) error {
		return b.onFullCluster(ctx, smallCluster, func(c fullCluster) error {
			c.link.roundTrip.Store(int64(farAway))
			return b.timed(ctx, into, "rotation", "certs", "rotate", c.spec, "--encryption-key", "--yes")
		})
	})
	return rows(c.relative("new encryption key, 2,000 Secrets, 80 ms round trip", "rotation", 0.25)), err
}

// fullCluster is a running cluster of two SSH hosts with the previous minor version.
type fullCluster struct {
	*bench
	spec string
	link *wan
}

// onFullCluster creates a cluster with that many pods, and calls run. The pods name nodes that do not exist, so that no kubelet
// runs them. The controllers that would delete them are off, and so is that of ReplicaSets until each has its pods.
func (b *bench) onFullCluster(ctx context.Context, pods int, run func(fullCluster) error) error {
	own, s := *b, &site{example: "local"} // The peak memory of these runs has its own target.
	return own.onSite(ctx, s, func(path string) error {
		const controllers = "controllers: '*,-pod-garbage-collector-controller,-garbage-collector-controller"
		settings := formerVersion + ", controllerManagerArgs: {kube-api-qps: '500', " + controllers + ",-replicaset-controller'}"
		up := func() error { return own.command("up", path)(ctx) }
		return inOrder(
			func() error { return edit(path, kubernetesVersion, formerVersion) }, up,
			func() error { return edit(path, formerVersion, settings) }, up,
			func() error { return fillCluster(ctx, path, pods) },
			func() error {
				return errors.Join(edit(path, ",-replicaset-controller", ""), addAddonObjects(path, pods))
			}, up,
			func() error { return run(fullCluster{&own, path, &s.link}) },
		)
	})
}

// cost is what one run of the CLI needs. The CPU time includes the servers of an isolated copy.
type cost struct{ seconds, cpuSeconds, residentMB, heapMB, requests, receivedMB float64 }

func (c cost) String() string {
	return fmt.Sprintf("%.1f s, %.1f CPU s, %.0f MB resident, %.0f MB heap, %.0f requests, %.1f MB received",
		c.seconds, c.cpuSeconds, c.residentMB, c.heapMB, c.requests, c.receivedMB)
}

func (c cost) growthOver(small cost) float64 {
	return max(c.cpuSeconds/small.cpuSeconds, c.heapMB/small.heapMB, c.requests/max(small.requests, 1), c.receivedMB/max(small.receivedMB, 0.1))
}

func (c fullCluster) costOf(ctx context.Context, command fullCommand) (cost, error) {
	file := filepath.Join(c.work, "output")
	args := append(strings.Fields(command.line), c.spec)
	if i := slices.Index(args, "FILE"); i >= 0 {
		args[i] = file
	}
	before, err := c.requests(ctx)
	if err != nil {
		return cost{}, err
	}
	c.link.roundTrip.Store(int64(command.roundTrip))
	c.link.received.Store(0)
	took, err := c.clusterctl(ctx, args...)
	c.link.roundTrip.Store(0)
	out := cost{seconds: took.Seconds(), cpuSeconds: c.cpu.Seconds(), residentMB: float64(c.peak.resident) / 1e6, heapMB: float64(c.peak.anonymous) / 1e6,
		receivedMB: float64(c.link.received.Load()) / 1e6}
	after, uncounted := c.requests(ctx)
	out.requests = after - before
	return out, errors.Join(err, uncounted, os.RemoveAll(file))
}

// requests counts the CLI's requests in the audit log, which omits events and leases.
func (c fullCluster) requests(ctx context.Context) (float64, error) {
	const count = `cat /var/log/kubernetes/audit*.log | grep -c '"userAgent":"clusterctl'`
	text, err := c.output(ctx, "ssh", c.spec, "bench-site-cp-1", "--root", "--", "sh", "-c", count)
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(text, 64)
}

// addAddonObjects makes a spec apply a manifest with that many ServiceAccounts.
func addAddonObjects(spec string, objects int) error {
	var text strings.Builder
	for i := range objects {
		fmt.Fprintf(&text, "---\n{apiVersion: v1, kind: ServiceAccount, metadata: {name: account-%d}}\n", i)
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(spec), "accounts.yaml"), []byte(text.String()), 0o600); err != nil {
		return err
	}
	return edit(spec, "\nspec:\n", "\nspec:\n  addons: {manifests: [{name: accounts, path: accounts.yaml, namespace: default}]}\n")
}
