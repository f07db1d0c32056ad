package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"clusterctl/e2e/tenant"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// measureTenant disrupts three control-plane nodes and three workers, while a client writes to the tenant.
func measureTenant(ctx context.Context, b *bench) (out []row, err error) {
	path, err := b.copySpec("local-ha", "tenant")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(edit(path, kubernetesVersion, formerVersion), edit(path, "replicas: 2", "replicas: 3")); err != nil {
		return nil, err
	}
	defer b.down(ctx, path, &err)
	client, err := b.installTenant(ctx, path)
	if err != nil {
		return nil, err
	}
	if err := edit(path, formerVersion, kubernetesVersion); err != nil {
		return nil, err
	}
	rotate := []string{"certs", "rotate", path, "--yes", "--ca", "cluster"}
	for _, operation := range []struct {
		name     string
		commands [][]string
	}{
		{"minor upgrade", [][]string{{"upgrade", path, "--yes"}}},
		{"rolling reboot", [][]string{{"reboot", path, "--yes"}}},
		{"CA rotation with pod restarts", [][]string{rotate, append(slices.Clone(rotate), "--restart-pods")}},
	} {
		more, err := b.disruptTenant(ctx, path, client, operation.name, operation.commands)
		if err != nil {
			return out, fmt.Errorf("%s: %w", operation.name, err)
		}
		out = append(out, more...)
	}
	return out, nil
}

// measureCompactTenant upgrades three control-plane nodes that also run the tenant.
func measureCompactTenant(ctx context.Context, b *bench) (out []row, err error) {
	path, err := b.copySpec("local-ha", "tenant")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(edit(path, kubernetesVersion, formerVersion), edit(path, "replicas: 2", "replicas: 0")); err != nil {
		return nil, err
	}
	defer b.down(ctx, path, &err)
	client, err := b.installTenant(ctx, path)
	if err != nil {
		return nil, err
	}
	if err := edit(path, formerVersion, kubernetesVersion); err != nil {
		return nil, err
	}
	return b.disruptTenant(ctx, path, client, "minor upgrade without workers", [][]string{{"upgrade", path, "--yes"}})
}

// installTenant creates the cluster with a replica of the tenant on each worker, or without workers, on each control plane.
func (b *bench) installTenant(ctx context.Context, path string) (*tenant.Client, error) {
	built, err := b.bundle()
	if err != nil {
		return nil, err
	}
	etcd, ok := built.Artifact("etcd")
	if !ok {
		return nil, errors.New("the bundle has no etcd; run: make bundle")
	}
	if _, err := b.clusterctl(ctx, "up", path, "--yes"); err != nil {
		return nil, err
	}
	inv, _, err := state.Open(path, "bench-tenant").Inventory()
	if err != nil {
		return nil, err
	}
	pool := host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)
	defer func() { _ = pool.Close() }()
	values := tenant.Values{Dir: "/var/lib/tenant"}
	var addresses []netip.Addr
	nodes := inv.Workers()
	if len(nodes) == 0 {
		nodes = inv.ControlPlanes()
	}
	for i, h := range nodes {
		values.Nodes[i], addresses = h.Name, append(addresses, h.Address)
	}
	if err := values.Prepare(ctx, filepath.Dir(path), built.Path(etcd), pool); err != nil {
		return nil, err
	}
	if err := addText(path, "\n  addons: {charts: ["+values.Release()+"]}\n"); err != nil {
		return nil, err
	}
	if _, err := b.clusterctl(ctx, "up", path, "--yes"); err != nil {
		return nil, err
	}
	client := tenant.NewClient(addresses)
	_, err = b.awaitTenant(ctx, path, client)
	return client, err
}

// disruptTenant runs the commands of one operation. The client writes until all replicas are ready again.
func (b *bench) disruptTenant(ctx context.Context, path string, client *tenant.Client, name string, commands [][]string) ([]row, error) {
	before, err := b.tenantPods(ctx, path)
	if err != nil {
		return nil, err
	}
	stop := client.Start(ctx)
	defer stop()
	var total time.Duration
	for _, args := range commands {
		took, err := b.clusterctl(ctx, args...)
		if err != nil {
			return nil, err
		}
		total += took
	}
	lost, err := b.awaitTenant(ctx, path, client)
	if err != nil {
		return nil, err
	}
	seen := client.EndPeriod()
	fmt.Fprintf(os.Stderr, "  %s in %v: %v, %d lost\n", name, total.Round(time.Second), seen, lost)
	after, err := b.tenantPods(ctx, path)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(after, func(uid string) bool { return slices.Contains(before, uid) }) {
		return nil, errors.New("the operation did not replace every pod of the tenant")
	}
	writes := row{name + ": acknowledged writes lost", fmt.Sprintf("%d of %d", lost, seen.Acknowledged), "0", "ok"}
	if lost > 0 {
		writes.verdict = "MISSED"
	}
	return []row{
		figure(name+" with a tenant", total.Seconds(), "s", 0), writes,
		figure(name+": longest gap in the tenant's writes", seen.LongestGap.Seconds(), "s", 0),
	}, nil
}

// awaitTenant waits until all members respond, and returns the number of lost writes.
func (b *bench) awaitTenant(ctx context.Context, path string, client *tenant.Client) (lost int, err error) {
	if _, err := b.clusterctl(ctx, "kubectl", path, "--", "rollout", "status", tenant.StatefulSet, "--timeout=2m"); err != nil {
		return 0, err
	}
	err = health.Wait(ctx, []health.Condition{{Name: "tenant readable", Timeout: time.Minute, Every: time.Second, Check: func(ctx context.Context) (err error) {
		lost, err = client.Lost(ctx)
		return err
	}}}, "tenant", event.Discard)
	return lost, err
}

// tenantPods returns the UIDs of the tenant's pods.
func (b *bench) tenantPods(ctx context.Context, path string) ([]string, error) {
	out, err := exec.CommandContext(ctx, b.program, "kubectl", path, "--", "get", "pods", "--selector", tenant.Selector, "--output", "jsonpath={.items[*].metadata.uid}").Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the tenant's pods: %w", err)
	}
	uids := strings.Fields(string(out))
	if len(uids) != tenant.Replicas {
		return nil, fmt.Errorf("the tenant has %d pods, want %d", len(uids), tenant.Replicas)
	}
	return uids, nil
}
