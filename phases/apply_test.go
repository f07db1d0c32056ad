package phases_test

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
	"testing/synctest"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/access"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/hosttest"
	"clusterctl/provision/inventory"
)

// stage is a cluster of fake hosts that do every operation, and a log of what was done where.
type stage struct {
	env   *engine.Env
	fakes map[string]*hosttest.Fake

	mu     sync.Mutex
	log    []string // "done cp-1 create /f", "gate cp-1"
	events []event.Event
}

func newStage(t *testing.T) *stage {
	t.Helper()
	return stageOf(t, clusterOf(t, sshSpec("v1.37.3", 3, 2, ""), newSecrets(t)))
}

func stageOf(t *testing.T, c *cluster.Model) *stage {
	t.Helper()
	s := &stage{fakes: map[string]*hosttest.Fake{}}
	for _, h := range c.Inventory.Hosts {
		f := hosttest.NewFake(h.Name)
		f.Handle(operate, "sh")
		s.fakes[h.Name] = f
	}
	pool := host.NewPool(c.Inventory, func(h inventory.Host) host.Host { return s.fakes[h.Name] })
	env, err := engine.NewEnv(c, pool, phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	s.env = env
	return s
}

// operate plays the script that does operations.
func operate(_ context.Context, c host.Cmd) (host.Result, error) {
	in, err := io.ReadAll(c.Stdin)
	n := 0
	for range strings.Lines(string(in)) {
		n++
		if c.Stdout != nil {
			fmt.Fprintf(c.Stdout, "ok\t%d\n", n)
		}
	}
	return host.Result{}, err
}

func (s *stage) add(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, line)
}

// done is the log so far.
func (s *stage) done() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.log)
}

func (s *stage) Emit(e event.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, e)
}

func (s *stage) run(ctx context.Context, planned []engine.Planned) error {
	return engine.Apply(ctx, s.env, planned, 8, s, func(_, host, step, result string) { s.add(result + " " + host + " " + step) })
}

// phase is a phase that puts a file on every host and restarts a unit that reads it.
func phase(name string, gates func(*engine.Env, inventory.Host) []health.Condition, hosts ...string) engine.Phase {
	return engine.Phase{Name: name, Waves: func(*cluster.Model) ([]engine.Wave, error) {
		w := engine.Wave{Gates: gates}
		for _, h := range hosts {
			f := resource.File{Host: h, Path: "/" + name, Mode: 0o644, Content: []byte(name)}
			w.Resources = append(w.Resources, f, resource.Unit{Host: h, Name: name + ".service", Inputs: []string{f.Digest()}})
		}
		return []engine.Wave{w}, nil
	}}
}

// running are the facts of hosts whose unit runs with other inputs.
func running(name string, hosts ...string) resource.Facts {
	facts := resource.Facts{}
	for _, h := range hosts {
		facts[resource.Key{Host: h, Kind: resource.KindUnit, Name: name + ".service"}] = resource.Fact{Exists: true, Active: true, Digest: "old", Enabled: true}
	}
	return facts
}

// gate is a condition that holds on all hosts but bad.
func (s *stage) gate(bad string) func(*engine.Env, inventory.Host) []health.Condition {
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

func TestControlPlanesRestartOneAfterTheOtherEachWhenTheOneBeforeIsGood(t *testing.T) {
	s := newStage(t)
	planned := planOf(t, s.env.Cluster, []engine.Phase{phase("x", s.gate(""), planes...)}, running("x", planes...))
	if err := s.run(t.Context(), planned); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, h := range planes {
		want = append(want, "done "+h+" create /x", "done "+h+" restart x.service", "gate "+h)
	}
	if !slices.Equal(s.log, want) {
		t.Errorf("log\n%s\nwant\n%s", strings.Join(s.log, "\n"), strings.Join(want, "\n"))
	}
}

func TestAMissingClientCertificateHasARemedy(t *testing.T) {
	s := newStage(t)
	c := s.env.Cluster
	c.Secrets = c.Secrets.Clone()
	c.Secrets.Prune(nil)
	_, err := engine.NewEnv(c, s.env.Hosts, phases.Up())
	if err == nil || !strings.Contains(err.Error(), "; make sure that your external CA can sign (signCommand in spec.pki.authorities), then request the certificate: clusterctl up ") {
		t.Errorf("error %v", err)
	}
	if _, _, err := s.env.EtcdOn("cp-1"); !errors.Is(err, access.ErrNoEtcdCertificate) {
		t.Errorf("etcd: error %v", err)
	}
}

func TestApplyStopsAtTheFirstBadGateAndTouchesNothingElse(t *testing.T) {
	s := newStage(t)
	synctest.Test(t, func(t *testing.T) {
		planned := planOf(t, s.env.Cluster, []engine.Phase{phase("x", s.gate("cp-2"), planes...), phase("y", nil, every...)}, running("x", planes...))
		err := s.run(t.Context(), planned)
		var late *health.Error
		if !errors.As(err, &late) || late.Condition.Host != "cp-2" || !strings.HasPrefix(err.Error(), "phase \"x\": the rollout failed and was stopped\ncp-2: timed out after 1s waiting for \"ready\"; reason: not ready") {
			t.Errorf("error %v", err)
		}
		if !strings.Contains(fmt.Sprint(err), "\ncp-2 was rolled back, but the problem remains; find the cause: clusterctl doctor ") {
			t.Errorf("error %v", err)
		}
	})
	if paths := s.fakes["cp-3"].Paths(); len(paths) != 0 || len(s.fakes["cp-3"].Commands()) != 0 {
		t.Errorf("the host after the bad one got %v", paths)
	}
	for name, f := range s.fakes {
		if _, ok := f.File("/y"); ok {
			t.Errorf("%s got what the next phase puts", name)
		}
	}
}

func TestApplyStopsAtABadGateOfThePhaseItself(t *testing.T) {
	s := newStage(t)
	synctest.Test(t, func(t *testing.T) {
		first := phase("x", nil, planes...)
		first.Gates = func(*engine.Env) []health.Condition {
			return []health.Condition{{Name: "quorum", Timeout: time.Second, Check: func(context.Context) error { return errors.New("no leader") }}}
		}
		err := s.run(t.Context(), planOf(t, s.env.Cluster, []engine.Phase{first, phase("y", nil, planes...)}, nil))
		if err == nil || !strings.HasPrefix(err.Error(), "phase \"x\": timed out after 1s waiting for \"quorum\"; reason: no leader") {
			t.Errorf("error %v", err)
		}
	})
	if _, ok := s.fakes["cp-1"].File("/y"); ok {
		t.Error("the phase after a bad gate began")
	}
}

func TestAHostThatFailsIsNamedAndEndsTheRunBehindItsBatch(t *testing.T) {
	s := newStage(t)
	s.fakes["cp-1"].SetDown(errors.New("no route to host"))
	err := s.run(t.Context(), planOf(t, s.env.Cluster, []engine.Phase{phase("x", nil, every...), phase("y", nil, every...)}, nil))
	if err == nil || !strings.Contains(err.Error(), "phase \"x\": cp-1: cannot upload /x") || !strings.Contains(err.Error(), "no route to host") {
		t.Errorf("error %v", err)
	}
	if !slices.Contains(s.log, "failed cp-1 create /x") || !slices.Contains(s.log, "done cp-3 start x.service") {
		t.Errorf("log %q: want the failed step, and the others of the batch done", s.log)
	}
	for name, f := range s.fakes {
		if _, ok := f.File("/y"); ok {
			t.Errorf("%s got what the next phase puts", name)
		}
	}
}

// TestAWorkerThatIsLostOnTheWayIsLeftOut: one goes before its first step, the other while its gate is waited for.
func TestAWorkerThatIsLostOnTheWayIsLeftOut(t *testing.T) {
	s := newStage(t)
	s.fakes["worker-1"].SetDown(errors.New("no route to host"))
	gone := func(e *engine.Env, h inventory.Host) []health.Condition {
		return []health.Condition{{Name: "answers", Host: h.Name, Timeout: time.Minute, Check: func(ctx context.Context) error {
			if h.Name == "worker-2" {
				s.fakes[h.Name].SetDown(errors.New("connection timed out"))
			}
			_, err := s.fakes[h.Name].Run(ctx, host.Cmd{Args: []string{"sh"}, Stdin: strings.NewReader("")})
			return err
		}}}
	}
	labels := engine.Phase{Name: "labels", Waves: func(*cluster.Model) ([]engine.Wave, error) {
		return []engine.Wave{{Resources: []resource.Resource{resource.Node{Host: "worker-1", Labels: map[string]string{"a": "b"}}}}}, nil
	}}
	err := s.run(t.Context(), planOf(t, s.env.Cluster, []engine.Phase{phase("x", gone, every...), labels, phase("y", gone, every...)}, nil))
	if left, ok := errors.AsType[*engine.LeftError](err); !ok || len(left.Unwrap()) != 2 {
		t.Fatalf("error %v, want both workers skipped", err)
	}
	for _, want := range []string{"worker-1 was skipped", "no route to host", "worker-2 was skipped", "connection timed out"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %v lacks %q", err, want)
		}
	}
	for name, f := range s.fakes {
		if _, ok := f.File("/y"); ok != slices.Contains(planes, name) {
			t.Errorf("%s got what the next phase puts: %v", name, ok)
		}
	}
}

func TestEveryStepIsReportedFromBeginToEnd(t *testing.T) {
	s := newStage(t)
	if err := s.run(t.Context(), planOf(t, s.env.Cluster, []engine.Phase{phase("x", nil, "cp-1")}, nil)); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range s.events {
		got = append(got, string(e.Kind)+" "+e.Host+" "+e.Text)
	}
	want := []string{"phase-start  ", "step-start cp-1 create /x", "step-end cp-1 create /x", "step-start cp-1 start x.service", "step-end cp-1 start x.service", "phase-end  "}
	if !slices.Equal(got, want) || s.events[0].Total != 2 {
		t.Errorf("events %q, total %d; want %q", got, s.events[0].Total, want)
	}
}

func TestAnInterruptedRunBeginsNothingMore(t *testing.T) {
	s := newStage(t)
	ctx, cancel := context.WithCancel(t.Context())
	gates := func(*engine.Env, inventory.Host) []health.Condition {
		return []health.Condition{{Name: "ready", Timeout: time.Minute, Check: func(context.Context) error {
			cancel()
			return errors.New("not yet")
		}}}
	}
	err := s.run(ctx, planOf(t, s.env.Cluster, []engine.Phase{phase("x", gates, planes...)}, running("x", planes...)))
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	if _, ok := s.fakes["cp-2"].File("/x"); ok {
		t.Error("another host was begun after the interrupt")
	}
}

// TestTheAPIIsReachedThroughTheFirstControlPlaneThatIsReady with certificates of the cluster, and its nodes are labelled
// there. One that has just started refuses everybody, and is asked only where no other is there.
func TestTheAPIIsReachedThroughTheFirstControlPlaneThatIsReady(t *testing.T) {
	for name, c := range map[string]struct{ starts, ready, asked string }{
		"one is gone":   {ready: "cp-2", asked: "cp-2"},
		"one starts":    {starts: "cp-1", ready: "cp-3", asked: "cp-3"},
		"none is ready": {starts: "cp-2", asked: "cp-2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.fakes["cp-1"].SetDown(errors.New("no route to host"))
			var asked, user string
			for _, plane := range []string{c.starts, c.ready} {
				if plane == "" {
					continue
				}
				s.fakes[plane].SetDown(nil)
				serveAPI(t, s, plane, func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/readyz" { // etcd is slow, which all of them say
						if plane == c.starts || len(r.URL.Query()["exclude"]) < 2 {
							w.WriteHeader(http.StatusInternalServerError)
						}
						return
					}
					asked, user = plane, r.TLS.PeerCertificates[0].Subject.CommonName
					w.Header().Set("Content-Type", "application/json")
					_, _ = io.WriteString(w, `{"kind":"Node","apiVersion":"v1","metadata":{"name":"worker-1"}}`)
				})
			}
			wave := engine.Wave{Resources: []resource.Resource{resource.Node{Host: "worker-1", Labels: map[string]string{"a": "b"}}}}
			labels := engine.Phase{Name: "labels", Waves: func(*cluster.Model) ([]engine.Wave, error) { return []engine.Wave{wave}, nil }}
			if err := s.run(t.Context(), planOf(t, s.env.Cluster, []engine.Phase{labels}, nil)); err != nil {
				t.Fatal(err)
			}
			if asked != c.asked || user != "clusterctl:tool" {
				t.Errorf("%q was asked, and knows us as %q", asked, user)
			}
		})
	}
}

// serveAPI has an API server with certificates of the cluster answer on a control plane.
func serveAPI(t *testing.T, s *stage, plane string, answer http.HandlerFunc) {
	t.Helper()
	serveAt(t, s, plane, components.APIServerPort, answer)
}

// serveAt has a program with a certificate of the cluster answer at a port of a control plane, and nothing at others.
func serveAt(t *testing.T, s *stage, plane string, port int, answer http.HandlerFunc) {
	t.Helper()
	secrets := s.env.Cluster.Secrets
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
	s.fakes[plane].HandleDial(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != components.HostPort("127.0.0.1", port) {
			return nil, fmt.Errorf("%s: connection refused", addr)
		}
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	})
}

// TestArtifactsThatHadToBeReadAreRemembered: only those, where they are right.
func TestArtifactsThatHadToBeReadAreRemembered(t *testing.T) {
	s := newStage(t)
	wants, err := engine.Wants(s.env.Cluster, phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	facts := resource.Facts{}
	for _, w := range wants {
		if _, ok := w.(resource.Artifact); !ok {
			continue
		}
		f := resource.Fact{Exists: true, Digest: w.Digest()}
		switch w.Key().Host {
		case "cp-1":
			f.Rehashed = true
		case "cp-2":
			f.Rehashed, f.Digest = true, "another"
		}
		facts[w.Key()] = f
	}
	if err := engine.Remember(t.Context(), s.env, facts, 2); err != nil {
		t.Fatal(err)
	}
	for name, f := range s.fakes {
		if n := len(f.Commands()); (n > 0) != (name == "cp-1") {
			t.Errorf("%s was told %d times", name, n)
		}
	}
}
