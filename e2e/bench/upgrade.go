package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/load"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// formerVersion is the minor version before the one that the examples name.
const formerVersion = "v1.37.4"

// measureUpgrade moves local-ha from the former minor version to the examples', while a client writes and reads through a
// worker's balancer.
func measureUpgrade(ctx context.Context, b *bench) ([]row, error) {
	c, err := b.paired(ctx, b.baseline, b.runs, func(b *bench, into samples) error { return b.upgrade(ctx, into) })
	if len(c.current) == 0 {
		return nil, err
	}
	return []row{
		c.relative("upgrade of local-ha.yaml, "+formerVersion+" to "+kubernetesVersion, "upgrade", 0.8), c.current.failedRequests(),
		figure("longest gap between requests, all runs", slices.Max(c.current["gap"]), "s", 0),
	}, err
}

// measureHostTests compares the node procedure with that of the latest release.
func measureHostTests(ctx context.Context, b *bench) ([]row, error) {
	c, err := b.paired(ctx, b.latest, b.runs, func(b *bench, into samples) error { return b.upgrade(ctx, into) })
	if c.current.sum("requests") == 0 {
		return nil, err
	}
	return rows(c.relative("first up of local-ha.yaml", "cold", 1), c.relative("no-op up", "no-op", 1), c.relative("minor upgrade", "upgrade", 0.85),
		c.current.failedRequests()), err
}

// withFormerSpec calls use with a copy of local-ha.yaml at the former version, and deletes its cluster afterwards.
func (b *bench) withFormerSpec(ctx context.Context, name string, use func(path string) error) (err error) {
	path, err := b.copySpec("local-ha", name)
	if err != nil {
		return err
	}
	defer func() {
		if b.down(ctx, path, &err); err == nil {
			err = os.RemoveAll(filepath.Dir(path)) // down keeps the upgrade's snapshot
		}
	}()
	if err := edit(path, kubernetesVersion, formerVersion); err != nil {
		return err
	}
	return use(path)
}

func (b *bench) upgrade(ctx context.Context, into samples) error {
	return b.withFormerSpec(ctx, "upgrade", func(path string) error { return b.upgradeCluster(ctx, path, into) })
}

func (b *bench) upgradeCluster(ctx context.Context, path string, into samples) error {
	for _, quantity := range []string{"cold", "no-op", "no-op", "no-op"} {
		if err := b.timed(ctx, into, quantity, "up", path, "--yes"); err != nil {
			return err
		}
	}
	if err := edit(path, formerVersion, kubernetesVersion); err != nil {
		return err
	}
	took, seen, err := b.serving(ctx, state.Open(path, "bench-upgrade"), "upgrade", path, "--yes")
	if err != nil {
		return err
	}
	if seen.Failures > 0 {
		fmt.Fprintln(os.Stderr, "a request failed:", seen.Err)
	}
	into.add("upgrade", took.Seconds())
	into.add("requests", float64(seen.Requests))
	into.add("retried", float64(seen.Retried))
	into.add("failed", float64(seen.Failures))
	into.add("gap", seen.Longest.Seconds())
	return nil
}

// measureRotation replaces certificates and keys of local-ha while a client writes and reads.
func measureRotation(ctx context.Context, b *bench) (out []row, err error) {
	path, err := b.copySpec("local-ha", "rotation")
	if err != nil {
		return nil, err
	}
	defer b.down(ctx, path, &err)
	if _, err := b.clusterctl(ctx, "up", path, "--yes"); err != nil {
		return nil, err
	}
	rotate := []string{"certs", "rotate", path, "--yes"}
	return b.underWrites(ctx, state.Open(path, "bench-rotation"), []step{
		{"rotation of all certificates", rotate},
		{"rotation of the front proxy CA", append(slices.Clone(rotate), "--ca", "front-proxy")},
		{"rotation of the etcd CA", append(slices.Clone(rotate), "--ca", "etcd")},
		{"cluster CA rotation: distribute the new CA", append(slices.Clone(rotate), "--ca", "cluster")},
		{"cluster CA rotation: switch to the new CA", append(slices.Clone(rotate), "--ca", "cluster", "--restart-pods")},
		{"combined rotation of CAs, encryption key and token key", append(slices.Clone(rotate), "--ca", "etcd,front-proxy", "--encryption-key", "--service-account-key")},
	})
}

// step is a command that a cluster serves through.
type step struct {
	what string
	args []string
}

// underWrites measures commands one after the other, and what a client meets meanwhile.
func (b *bench) underWrites(ctx context.Context, dir *state.Dir, steps []step) (out []row, err error) {
	for _, step := range steps {
		took, seen, err := b.serving(ctx, dir, step.args...)
		if err != nil {
			return out, err
		}
		failed := row{figure: fmt.Sprintf("failed of %d reads and writes, %d retried", seen.Requests, seen.Retried), measured: fmt.Sprint(seen.Failures), target: "0", verdict: "ok"}
		if seen.Failures > 0 {
			failed.verdict = fmt.Sprintf("MISSED: %v", seen.Err)
		}
		out = append(out, figure(step.what, took.Seconds(), "s", 0), failed,
			figure("longest request gap, until "+seen.Ended.UTC().Format(time.TimeOnly), seen.Longest.Seconds(), "s", 0))
	}
	return out, nil
}

// serving runs a command while a client writes and reads once every 50 ms.
func (b *bench) serving(ctx context.Context, dir *state.Dir, args ...string) (took time.Duration, seen load.Result, err error) {
	err = withClient(dir, func(api kubernetes.Interface) error {
		client, err := load.Start(ctx, api, 50*time.Millisecond, time.Second)
		if err != nil {
			return err
		}
		took, err = b.clusterctl(ctx, args...)
		seen = client.End()
		return err
	})
	return took, seen, err
}

// withClient connects through the balancer of the first worker.
func withClient(dir *state.Dir, use func(kubernetes.Interface) error) error {
	inv, _, err := dir.Inventory()
	if err != nil {
		return err
	}
	pool := host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)
	defer pool.Close()
	h, err := pool.Get(inv.Workers()[0].Name)
	if err != nil {
		return err
	}
	api, err := load.Balanced(filepath.Join(dir.Path(), "admin.kubeconfig"), h)
	if err != nil {
		return err
	}
	return use(api)
}

// edit replaces the one place of a text in a file.
func edit(path, from, to string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if n := strings.Count(string(text), from); n != 1 {
		return fmt.Errorf("%s has %q %d times, want once", path, from, n)
	}
	return os.WriteFile(path, []byte(strings.Replace(string(text), from, to, 1)), 0o644)
}
