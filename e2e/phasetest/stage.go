package phasetest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Stage is a cluster of fake hosts that do every operation, and a log of what was done where.
type Stage struct {
	Env   *engine.Env
	Fakes map[string]*hosttest.Fake

	mu     sync.Mutex
	Log    []string // "done cp-1 create /f", "gate cp-1"
	Events []event.Event
}

func NewStage(t *testing.T) *Stage {
	t.Helper()
	return StageOf(t, ClusterOf(t, SSHSpec("v1.37.4", 3, 2, ""), NewSecrets(t)))
}

func StageOf(t *testing.T, c *cluster.Model) *Stage {
	t.Helper()
	s := &Stage{Fakes: map[string]*hosttest.Fake{}}
	for _, h := range c.Inventory.Hosts {
		f := hosttest.NewFake(h.Name)
		f.Handle(Operate, "sh")
		s.Fakes[h.Name] = f
	}
	pool := host.NewPool(c.Inventory, func(h inventory.Host) host.Host { return s.Fakes[h.Name] })
	env, err := engine.NewEnv(c, pool, phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	s.Env = env
	return s
}

// Operate plays the script that does operations.
func Operate(_ context.Context, c host.Cmd) (host.Result, error) {
	in, err := io.ReadAll(c.Stdin)
	n := 0
	for range strings.Lines(string(in)) {
		n++
		if c.Stdout != nil {
			_, _ = fmt.Fprintf(c.Stdout, "ok\t%d\n", n)
		}
	}
	return host.Result{}, err
}

func (s *Stage) add(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Log = append(s.Log, line)
}

// Done is the log so far.
func (s *Stage) Done() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.Log)
}

func (s *Stage) Emit(e event.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Events = append(s.Events, e)
}

func (s *Stage) Run(ctx context.Context, planned []engine.Planned) error {
	return engine.Apply(ctx, s.Env, planned, 8, s, func(_, host, step, result string) { s.add(result + " " + host + " " + step) })
}

// Gate is a condition that holds on all hosts but bad.
func (s *Stage) Gate(bad string) func(*engine.Env, inventory.Host) []health.Condition {
	return func(_ *engine.Env, h inventory.Host) []health.Condition {
		return []health.Condition{{Name: "ready", Host: h.Name, Timeout: time.Second, Check: func(context.Context) error {
			if h.Name == bad {
				return errors.New("not ready")
			}
			s.add("gate " + h.Name)
			return nil
		}}}
	}
}

// Phase is a phase that puts a file on every host and restarts a unit that reads it.
func Phase(name string, gates func(*engine.Env, inventory.Host) []health.Condition, hosts ...string) engine.Phase {
	return engine.Phase{Name: name, Waves: func(*cluster.Model) ([]engine.Wave, error) {
		w := engine.Wave{Gates: gates}
		for _, h := range hosts {
			f := resource.File{Host: h, Path: "/" + name, Mode: 0o644, Content: []byte(name)}
			w.Resources = append(w.Resources, f, resource.Unit{Host: h, Name: name + ".service", Inputs: []string{f.Digest()}})
		}
		return []engine.Wave{w}, nil
	}}
}

// Running are the facts of hosts whose unit runs with other inputs.
func Running(name string, hosts ...string) resource.Facts {
	facts := resource.Facts{}
	for _, h := range hosts {
		facts[resource.Key{Host: h, Kind: resource.KindUnit, Name: name + ".service"}] = resource.Fact{Exists: true, Active: true, Digest: "old", Enabled: true}
	}
	return facts
}

// ServeAt has a program with a certificate of the cluster answer at a port of a control plane, and nothing at others.
func ServeAt(t *testing.T, s *Stage, plane string, port int, answer http.HandlerFunc) {
	t.Helper()
	secrets := s.Env.Cluster.Secrets
	leaf, _ := secrets.Leaf(plane, pki.APIServer)
	pair, err := tls.X509KeyPair(leaf.CertPEM, leaf.KeyPEM.Reveal())
	if err != nil {
		t.Fatal(err)
	}
	clients := x509.NewCertPool()
	clients.AppendCertsFromPEM(secrets.Trusted(pki.ClusterCA))
	server := httptest.NewUnstartedServer(answer)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.VerifyClientCertIfGiven}
	server.StartTLS()
	t.Cleanup(server.Close)
	s.Fakes[plane].HandleDial(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != components.HostPort("127.0.0.1", port) {
			return nil, fmt.Errorf("%s: connection refused", addr)
		}
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	})
}
