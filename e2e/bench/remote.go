package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

func measureSlowLink(ctx context.Context, b *bench) ([]row, error) {
	c, err := b.firstUp(ctx, 100e6)
	return rows(
		c.relative("first up, 2 SSH hosts, 100 Mbit/s", "up", 0.4),
		c.absolute("sent by the operator, 2 hosts", "sent", "MiB", 180),
	), err
}

func measureFastLink(ctx context.Context, b *bench) ([]row, error) {
	c, err := b.firstUp(ctx, 0)
	return rows(c.relative("first up, 2 SSH hosts, unlimited link", "up", 1)), err
}

func (b *bench) firstUp(ctx context.Context, bitsPerSecond float64) (comparison, error) {
	return b.paired(ctx, b.baseline, b.runs, func(b *bench, into samples) error {
		s := &site{example: "local", link: wan{bitsPerSecond: bitsPerSecond}}
		return b.onSite(ctx, s, func(path string) error { return b.meteredUp(ctx, s, path, into) })
	})
}

// measureBastion creates one cluster for each binary, and repeats only the up that has nothing to do.
func measureBastion(ctx context.Context, current *bench) ([]row, error) {
	const near, far = 80 * time.Millisecond, 400 * time.Millisecond
	c, err := current.paired(ctx, current.baseline, 1, func(b *bench, into samples) error {
		s := &site{example: "local-ha", bastion: true}
		if b == current { // the baseline sends the same bytes at any speed, and would take minutes
			s.link.bitsPerSecond = 100e6
		}
		return b.onSite(ctx, s, func(path string) error {
			err := b.meteredUp(ctx, s, path, into)
			s.link.roundTrip.Store(int64(near))
			for i := 0; i < b.runs && err == nil; i++ {
				err = b.timed(ctx, into, "no-op", "up", path, "--yes")
			}
			if err != nil {
				return err
			}
			s.link.roundTrip.Store(int64(far))
			took, err := b.clusterctl(ctx, "up", path, "--yes")
			if err == nil {
				into.add("round trips", (took.Seconds()-into.median("no-op"))/(far-near).Seconds())
			}
			return err
		})
	})
	return rows(
		c.absolute("sent by the operator, 5 hosts (one run)", "sent", "MiB", 180),
		c.absolute("no-op up, 5 hosts, bastion, 80 ms round trip", "no-op", "s", 0),
		c.absolute("its serial round trips, from the slowdown at 400 ms", "round trips", "trips", 0),
	), err
}

func (b *bench) meteredUp(ctx context.Context, s *site, path string, into samples) error {
	err := b.timed(ctx, into, "up", "up", path, "--yes")
	if err == nil {
		into.add("sent", float64(s.link.sent.Load())/(1<<20))
	}
	return err
}

// site is a set of empty SSH hosts behind an emulated link.
type site struct {
	example string // gives the number of hosts
	bastion bool   // the last host is also the jump host
	link    wan
}

// onSite creates the hosts, calls run with a spec for them, and deletes them.
func (b *bench) onSite(ctx context.Context, s *site, run func(spec string) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	path, err := b.copySpec(s.example, "site")
	if err != nil {
		return err
	}
	machines, err := spec.Load(path)
	if err != nil {
		return err
	}
	built, err := b.bundle()
	if err != nil {
		return err
	}
	runc, _ := built.Artifact("runc")
	dir := filepath.Dir(path)
	provider := local.New(local.Options{StateDir: filepath.Join(dir, "machines"), CacheDir: b.cache, Runc: built.Path(runc)})
	defer func() {
		err = errors.Join(err, provider.Destroy(context.WithoutCancel(ctx), machines, event.Discard), os.RemoveAll(dir))
	}()
	inv, err := provider.Ensure(ctx, machines, event.Discard)
	if err != nil {
		return err
	}
	text, err := s.spec(ctx, inv)
	if err != nil {
		return err
	}
	path = filepath.Join(dir, "ssh.yaml")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return err
	}
	return run(path)
}

// spec starts the relays and returns a spec that uses them.
func (s *site) spec(ctx context.Context, inv inventory.Inventory) (string, error) {
	hosts, bastion := map[inventory.Role][]string{}, ""
	for _, h := range inv.Hosts {
		port, err := s.link.relay(ctx, components.HostPort(h.SSH.Address, h.SSH.Port))
		if err != nil {
			return "", err
		}
		entry := fmt.Sprintf("{name: %s, address: 127.0.0.1, port: %d, privateAddress: %s}", h.Name, port, h.Address)
		if s.bastion {
			entry = fmt.Sprintf("{name: %s, address: %s}", h.Name, h.Address)
			bastion = fmt.Sprintf(", bastion: {address: 127.0.0.1, port: %d}", port)
		}
		hosts[h.Role] = append(hosts[h.Role], entry)
	}
	return fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: bench-ssh}
spec:
  kubernetes: {version: %s}
  provider: {ssh: {user: root, insecureHostKey: true, keyPath: %q%s}}
  controlPlane: {hosts: [%s]}
  workers: [{name: default, hosts: [%s]}]
`, kubernetesVersion, inv.Hosts[0].SSH.KeyPath, bastion, strings.Join(hosts[inventory.ControlPlane], ", "), strings.Join(hosts[inventory.Worker], ", ")), nil
}
