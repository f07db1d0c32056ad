//go:build realclouds

package realclouds

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"clusterctl/e2e/load"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/local"
	"clusterctl/provision/local/localtest"
	"clusterctl/provision/spec"
)

//go:embed testdata/boot.sh
var bootScript string

// hypervisor runs a local host for each of moto's instances.
type hypervisor struct {
	provider  *local.Provider
	spec      *spec.Cluster
	running   map[string]instance     // by ID
	listeners map[string]net.Listener // by public address
}

func newHypervisor(t *testing.T) *hypervisor {
	t.Helper()
	cache, runc := localtest.Tools(t)
	dir := filepath.Join(cache, "real-clouds", "hosts") // fixed, so that a run can remove what a killed run left
	s, err := spec.Parse(filepath.Join(dir, "hosts.yaml"), []byte(`{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: real-clouds},
  spec: {kubernetes: {version: v1.37.3}, provider: {local: {subnet: 10.92.0.0/16}}, controlPlane: {replicas: 1}}}`))
	must(t, err)
	h := &hypervisor{
		// debootstrap does not resolve the virtual package that python3-cffi-backend provides.
		provider: local.New(local.Options{StateDir: dir, CacheDir: cache, Runc: runc, Packages: []string{"cloud-init", "python3-cffi-backend"}}),
		spec:     s, running: map[string]instance{}, listeners: map[string]net.Listener{},
	}
	must(t, h.provider.Destroy(t.Context(), s, event.Discard))
	t.Cleanup(func() {
		for _, l := range h.listeners {
			_ = l.Close()
		}
		must(t, h.provider.Destroy(context.Background(), s, event.Discard))
	})
	return h
}

// TestImageBoots builds and caches the hosts' image. It is the only test that needs a Debian mirror.
func TestImageBoots(t *testing.T) {
	h := newHypervisor(t)
	_, err := h.provider.Ensure(t.Context(), h.spec, event.Discard)
	must(t, err)
}

// runInstances keeps local hosts in step with moto until the test ends. The context is canceled if that fails.
func runInstances(t *testing.T, s *simulator) context.Context {
	t.Helper()
	h := newHypervisor(t)
	healthy, cancel := context.WithCancel(t.Context())
	stop := load.Every(context.WithoutCancel(t.Context()), time.Second, func(ctx context.Context) {
		if err := h.sync(ctx, s); err != nil && healthy.Err() == nil {
			t.Errorf("run instances: %v", err)
			cancel()
		}
	})
	t.Cleanup(func() { cancel(); stop() })
	return healthy
}

func (h *hypervisor) sync(ctx context.Context, s *simulator) error {
	a, err := s.read()
	if err != nil {
		return err
	}
	for id, old := range h.running {
		if !slices.ContainsFunc(a.Instances, func(i instance) bool { return i.ID == id }) {
			err = errors.Join(err, h.provider.Discard(ctx, h.spec, old.Tags["Name"], event.Discard))
			delete(h.running, id)
		}
	}
	var fresh []instance
	h.spec.Spec.ControlPlane = spec.ControlPlane{}
	for _, i := range a.Instances {
		h.spec.Spec.ControlPlane.Hosts = append(h.spec.Spec.ControlPlane.Hosts, spec.Host{Name: i.Tags["Name"], Address: i.PrivateIP})
		if _, ok := h.running[i.ID]; !ok {
			h.running[i.ID], fresh = i, append(fresh, i)
		}
		if i.PublicIP != "" { // moto allocates loopback addresses
			err = errors.Join(err, h.forward(i.PublicIP+":22", i.PrivateIP+":22"))
		}
		if i.Tags["Name"] == "dev-cp-1" {
			err = errors.Join(err, h.forward("127.90.0.1:6443", i.PrivateIP+":6443"))
		}
	}
	if err != nil || len(fresh) == 0 {
		return err
	}
	return h.boot(ctx, s, fresh)
}

// boot starts hosts and runs cloud-init with the user data and the key pair that moto received.
func (h *hypervisor) boot(ctx context.Context, s *simulator, instances []instance) error {
	requests, err := s.requests()
	imported := slices.IndexFunc(requests, func(r request) bool { return r.Action == "ImportKeyPair" })
	if imported < 0 {
		return errors.Join(err, errors.New("an instance was created before its key pair"))
	}
	key, err := base64.StdEncoding.DecodeString(requests[imported].Params["PublicKeyMaterial"])
	if err != nil {
		return err
	}
	hosts, err := h.provider.Ensure(ctx, h.spec, event.Discard)
	if err != nil {
		return err
	}
	fleet := sshhost.NewFleet(sshhost.Options{})
	defer func() { _ = fleet.Close() }()
	return fanout.Each(ctx, len(instances), instances, func(_ int, i instance) error {
		target, _ := hosts.Get(i.Tags["Name"])
		handle := fleet.Open(target)
		defer func() { _ = handle.Close() }()
		result, err := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", bootScript, "boot.sh", i.ID, string(key)}, Stdin: bytes.NewReader(i.UserData)})
		if err != nil {
			return fmt.Errorf("%w\n%s", err, result.Stdout)
		}
		return nil
	})
}

// forward relays connections from a public address to a host.
func (h *hypervisor) forward(public, private string) error {
	if h.listeners[public] != nil {
		return nil
	}
	l, err := net.Listen("tcp", public)
	if err != nil {
		return err
	}
	h.listeners[public] = l
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go relay(client, private)
		}
	}()
	return nil
}

func relay(client net.Conn, address string) {
	defer func() { _ = client.Close() }()
	server, err := net.DialTimeout("tcp", address, 5*time.Second)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}
