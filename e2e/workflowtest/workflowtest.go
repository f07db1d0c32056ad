// Package workflowtest gives the tests of the workflows a session on a small simulated cluster.
package workflowtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/e2e/sim"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/host/sshkey"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

// Root returns the root of the repository.
func Root() string {
	dir := "."
	for range 8 {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Join(dir, "..")
	}
	return dir
}

// CP and Worker are the hosts of Living.
const (
	CP     = "cp-1"
	Worker = "worker-1"
)

// Forwarding is a sysctl that every node needs.
const Forwarding = "net.ipv4.ip_forward"

// Living returns a session on a healthy cluster of two simulated hosts, see package sim.
func Living(t *testing.T) (session.Session, *Operator, *sim.Cluster) {
	t.Helper()
	hosts, err := sim.Listen(t.Context(), Root(), t.TempDir(), CP, Worker)
	if err != nil {
		t.Fatal(err)
	}
	hosts.Tick = 5 * time.Millisecond
	t.Cleanup(hosts.Close)
	key := filepath.Join(t.TempDir(), "key")
	if _, err := sshkey.Make(key, "test"); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {insecureHostKey: true, user: root, keyPath: %s}}
  addons: {metrics: none}
  controlPlane: {hosts: %s}
  workers: [{name: default, hosts: %s}]
`, key, hosts.Hosts(CP), hosts.Hosts(Worker))
	path := filepath.Join(t.TempDir(), "dev.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o, _ := Open(t, path)
	if _, err := sim.WriteTinyBundle(BundleDir(path), o.Spec.Spec.Kubernetes.Version, sim.Arch); err != nil {
		t.Fatal(err)
	}
	if _, err := run.Reconcile(t.Context(), o, run.Intent{Command: command.Up, Primary: true}); err != nil {
		t.Fatal(err)
	}
	hosts.Forget()
	o, p := Open(t, path) // as another process would
	return o, p, hosts
}

// BundleDir returns the bundle directory beside a spec.
func BundleDir(spec string) string { return filepath.Join(filepath.Dir(spec), "bundles") }

// Open returns a session for a spec with SSH hosts.
func Open(t *testing.T, path string) (session.Session, *Operator) {
	t.Helper()
	s, err := spec.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	p := &Operator{}
	o := session.Session{
		Spec: s, State: state.Open(path, s.Metadata.Name), Provider: static.New(), Operator: p,
		Login:   sshhost.NewFleet(sshhost.Options{Log: slog.New(slog.DiscardHandler), ConnectTimeout: time.Second}).Open,
		Bundles: &session.Bundles{Source: func(v, arch string) (*bundle.Bundle, error) { return bundle.Open(BundleDir(path), v, "linux", arch) }},
		Log:     slog.New(slog.DiscardHandler), Rand: rand.Reader, Parallel: 4,
		Invocation: "up",
	}
	return o, p
}

// Empty returns a session for a starter spec that has no state.
func Empty(t *testing.T, provider string) session.Session {
	t.Helper()
	path := filepath.Join(t.TempDir(), "dev.yaml")
	s, err := spec.Parse(path, spec.Example(provider))
	if err != nil {
		t.Fatal(err)
	}
	return session.Session{Spec: s, State: state.Open(path, s.Metadata.Name)}
}

func StoreFormat(t *testing.T, o session.Session, f release.Format) {
	t.Helper()
	id, _, err := o.State.Identity()
	if err != nil {
		t.Fatal(err)
	}
	id.Format = f
	if err := o.State.SaveIdentity(id); err != nil {
		t.Fatal(err)
	}
}

// LockedBy has another run hold the lock of the state directory, or that of the hosts, until it is released.
func LockedBy(t *testing.T, other session.Session, here bool) (release func(), by string) {
	t.Helper()
	if here {
		unlock, err := other.State.LockLocal(t.Context(), state.Holder{User: "kim", PID: 1})
		if err != nil {
			t.Fatal(err)
		}
		return unlock, "kim@"
	}
	inv, err := other.Provider.Inventory(t.Context(), other.Spec)
	if err != nil {
		t.Fatal(err)
	}
	hosts, err := session.ControlPlanes(host.NewPool(inv, other.Login), inv)
	if err != nil {
		t.Fatal(err)
	}
	_, held, err := lock.Take(t.Context(), hosts, state.Holder{User: "jo", Machine: "desk", PID: 7}, lock.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return held.Release, CP + " is locked by jo@desk"
}

// Discarder is a provider that can delete a host.
type Discarder struct{ provision.Provider }

func (Discarder) Discard(context.Context, *spec.Cluster, string, event.Sink) error {
	return errors.New("the host was deleted")
}
