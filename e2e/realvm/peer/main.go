// Command peer manages the container host that joins the cluster of "make real-vm". Its kernel is that of this machine.
//
//	peer create SPEC   create the hosts of a local spec without Kubernetes, and print the first as the host entry "peer-1"
//	peer destroy SPEC  delete them
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"clusterctl/components/bundle"
	"clusterctl/provision/event"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "peer:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 2 || args[0] != "create" && args[0] != "destroy" {
		return errors.New("usage: peer create|destroy SPEC")
	}
	s, err := spec.Load(args[1])
	if err != nil {
		return err
	}
	provider, err := providerOf(s)
	if err != nil {
		return err
	}
	if args[0] == "destroy" {
		return provider.Destroy(ctx, s, event.Discard)
	}
	inv, err := provider.Ensure(ctx, s, event.Discard)
	if err != nil {
		return err
	}
	h := inv.Hosts[0]
	fmt.Printf("{name: peer-1, address: %s, user: root, port: 22, keyPath: %q, knownHostsPath: %q}\n", h.Address, h.SSH.KeyPath, h.SSH.KnownHostsPath)
	return nil
}

// providerOf returns a local provider that keeps its state beside the spec.
func providerOf(s *spec.Cluster) (*local.Provider, error) {
	cache := os.Getenv("CLUSTERCTL_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return nil, err
		}
		cache = filepath.Join(user, "clusterctl")
	}
	b, err := bundle.Open(filepath.Join(cache, "bundles"), s.Spec.Kubernetes.Version, "linux", "amd64")
	if err != nil {
		return nil, err
	}
	runc, ok := b.Artifact("runc")
	if !ok {
		return nil, errors.New("the bundle has no runc; run: make base-bundle")
	}
	return local.New(local.Options{
		StateDir: filepath.Join(filepath.Dir(s.File), "state"), CacheDir: cache, Runc: b.Path(runc), Log: slog.Default(),
	}), nil
}
