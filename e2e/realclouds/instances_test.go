//go:build realclouds

package realclouds

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/load"
	"clusterctl/e2e/localtest"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

//go:embed testdata/boot.sh
var bootScript string

// bootFunc returns a cloud's part of the boot script, with its variables and standard input.
type bootFunc func(i instance) (script string, env []string, stdin []byte, err error)

// hypervisor runs a local host for each instance of a simulator.
type hypervisor struct {
	provider  *local.Provider
	spec      *spec.Cluster
	hosts     inventory.Inventory
	relay     string
	firstBoot bootFunc
	running   map[string]instance     // by ID
	listeners map[string]net.Listener // by public address
}

func newHypervisor(t *testing.T, subnet string) *hypervisor {
	t.Helper()
	cache, runc := localtest.Tools(t)
	name := "clouds-" + strings.NewReplacer(".", "-", "/", "-").Replace(subnet)
	dir := filepath.Join(cache, "real-clouds", "hosts", name) // fixed, so that a run can remove what a killed run left
	s, err := spec.Parse(filepath.Join(dir, "hosts.yaml"), fmt.Appendf(nil, `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: %s},
  spec: {kubernetes: {version: v1.38.0}, provider: {local: {subnet: %s}}, controlPlane: {replicas: 1}}}`, name, subnet))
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
	h := newHypervisor(t, awsSubnet)
	_, err := h.provider.Ensure(t.Context(), h.spec, event.Discard)
	must(t, err)
}

// runInstances keeps local hosts in step with a simulator until the test ends. The context is canceled if that fails.
func runInstances(t *testing.T, s *simulator, subnet, relay string, boot bootFunc) context.Context {
	t.Helper()
	h := newHypervisor(t, subnet)
	h.relay, h.firstBoot = relay, boot
	healthy, cancel := context.WithCancel(t.Context())
	stop := load.Every(context.WithoutCancel(t.Context()), time.Second, func(ctx context.Context) {
		if err := h.sync(ctx, s); err != nil && healthy.Err() == nil {
			t.Errorf("run instances: %v", err)
			cancel()
		}
	})
	t.Cleanup(func() {
		cancel()
		stop()
		if t.Failed() {
			h.printLogs(t)
		}
	})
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
		if i.PublicIP != "" { // the simulators allocate loopback addresses
			err = errors.Join(err, h.forward(i.PublicIP+":22", i.PrivateIP+":22"))
		}
		if strings.HasSuffix(i.Tags["Name"], "-cp-1") && a.Endpoint != "" {
			err = errors.Join(err, h.forward(a.Endpoint+":6443", i.PrivateIP+":6443"))
		}
	}
	if err != nil || len(fresh) == 0 {
		return err
	}
	return h.boot(ctx, fresh)
}

// boot starts hosts and runs their boot scripts.
func (h *hypervisor) boot(ctx context.Context, instances []instance) (err error) {
	if h.hosts, err = h.provider.Ensure(ctx, h.spec, event.Discard); err != nil {
		return err
	}
	return fanout.Each(ctx, len(instances), instances, func(_ int, i instance) error {
		script, env, stdin, err := h.firstBoot(i)
		if err != nil {
			return err
		}
		args := slices.Concat([]string{"env", "RELAY=" + h.relay}, env, []string{"sh", "-c", bootScript + script})
		out, err := h.run(ctx, i.Tags["Name"], host.Cmd{Args: args, Stdin: bytes.NewReader(stdin)})
		if err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
}

func (h *hypervisor) run(ctx context.Context, name string, cmd host.Cmd) ([]byte, error) {
	fleet := sshhost.NewFleet(sshhost.Options{})
	defer func() { _ = fleet.Close() }()
	target, _ := h.hosts.Get(name)
	handle := fleet.Open(target)
	defer func() { _ = handle.Close() }()
	result, err := handle.Run(ctx, cmd)
	return result.Stdout, err
}

// printLogs prints the last messages of the cloud controllers and kubelets.
func (h *hypervisor) printLogs(t *testing.T) {
	const script = `for unit in aws-cloud-controller-manager kubelet; do journalctl -q -n 40 -u $unit; done; tail -n 60 /var/log/pods/*_cloud-controller-*/*/*`
	for _, i := range h.running {
		out, _ := h.run(context.Background(), i.Tags["Name"], host.Cmd{Args: []string{"sh", "-c", script}})
		t.Logf("logs of %s:\n%s", i.Tags["Name"], out)
	}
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
