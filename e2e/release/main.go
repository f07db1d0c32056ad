//go:build linux

// Command release times a user's first cluster. It installs a stamped package on a host without compilers, and runs "up" there
// against two bare hosts. Run it with "make release-time".
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"

	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/provision/event"
	"clusterctl/provision/file"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

const (
	// stampedPort is on the workstation's loopback. targets.mk names it too.
	stampedPort = "5079"
	header      = "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: release}\nspec:\n  kubernetes: {version: %s}\n"
	machines    = header + "  provider: {local: {subnet: 10.89.179.0/24}}\n  controlPlane: {replicas: 1}\n  workers: [{name: default, replicas: 2}]\n"
	cluster     = header + `  provider: {ssh: {user: root, keyPath: key, knownHostsPath: known_hosts}}
  controlPlane: {hosts: [{name: %s, address: %s}]}
  workers: [{name: default, hosts: [{name: %s, address: %s}]}]
  network: {upstreamDNS: [%s]}
`
)

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: release CACHE KUBERNETES SIGNING_KEY PACKAGE")
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func run(cache, kubernetes, keyPath, deb string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b, err := bundle.Open(filepath.Join(cache, "bundles"), kubernetes, "linux", runtime.GOARCH)
	if err != nil {
		return err
	}
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	if err := publish(ctx, b, server.Listener.Addr().String(), keyPath); err != nil {
		return err
	}
	layout, err := spec.Parse("machines.yaml", fmt.Appendf(nil, machines, kubernetes))
	if err != nil {
		return err
	}
	runc, _ := b.Artifact("runc")
	stateDir := filepath.Join(cache, "release-time")
	provider := local.New(local.Options{StateDir: stateDir, CacheDir: cache, Runc: b.Path(runc), Log: slog.New(slog.DiscardHandler)})
	defer func() {
		err = errors.Join(err, provider.Destroy(context.WithoutCancel(ctx), layout, event.Discard), file.RemoveTree(stateDir))
	}()
	inv, err := provider.Ensure(ctx, layout, event.Discard)
	if err != nil {
		return err
	}
	if err := prepare(ctx, inv.Hosts, kubernetes, deb); err != nil {
		return err
	}
	return measure(ctx, inv.Hosts[2], server.Listener.Addr().String())
}

func publish(ctx context.Context, b *bundle.Bundle, address, keyPath string) error {
	text, err := os.ReadFile(keyPath)
	if err != nil {
		return err
	}
	key, err := transport.ParsePrivateKey(text)
	if err != nil {
		return err
	}
	at, err := transport.At(transport.Scheme+address+"/bundle", b.Kubernetes)
	if err == nil {
		_, err = transport.Store(ctx, b, at, at.Reference, key)
	}
	return err
}

// prepare copies the package, the spec and the login to the last host, and keeps DNS queries among the hosts.
func prepare(ctx context.Context, hosts []inventory.Host, kubernetes, deb string) error {
	plane, worker, workstation := hosts[0], hosts[1], hosts[2]
	var errs []error
	for _, h := range hosts {
		errs = append(errs, shell(ctx, h, "cat >/etc/resolv.conf; ! type -P go gcc cc", fmt.Sprintln("nameserver", workstation.Address)))
	}
	for name, path := range map[string]string{"clusterctl.deb": deb, "key": plane.SSH.KeyPath, "known_hosts": plane.SSH.KnownHostsPath} {
		content, err := os.ReadFile(path)
		errs = append(errs, err, shell(ctx, workstation, "umask 077; cat >"+name, string(content)))
	}
	text := fmt.Sprintf(cluster, kubernetes, plane.Name, plane.Address, worker.Name, worker.Address, workstation.Address)
	return errors.Join(append(errs, shell(ctx, workstation, "cat >release.yaml", text))...)
}

func measure(ctx context.Context, workstation inventory.Host, registryAddress string) error {
	const firstCluster = "dpkg --install clusterctl.deb && clusterctl up release.yaml --yes && clusterctl kubectl -- wait --for=condition=Ready nodes --all"
	start := time.Now()
	if err := shell(ctx, workstation, firstCluster, "", "-R", stampedPort+":"+registryAddress); err != nil {
		return err
	}
	fmt.Printf("From the installation to Ready nodes: %.1f s\n", time.Since(start).Seconds())
	// The state names the repository, and the cluster no longer needs it.
	return shell(ctx, workstation, "grep publisher .clusterctl/release/identity.json && clusterctl plan --detailed-exitcode", "")
}

func shell(ctx context.Context, h inventory.Host, script, input string, options ...string) error {
	cmd := exec.CommandContext(ctx, "ssh", slices.Concat(options, sshhost.OpenSSH(h.SSH), []string{script})...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %s: %w", h.Name, script, err)
	}
	return nil
}
