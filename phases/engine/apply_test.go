package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

func TestControlPlanesRestartOneAfterTheOtherEachWhenTheOneBeforeIsGood(t *testing.T) {
	s := phasetest.NewStage(t)
	planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate(""), phasetest.Planes...)}, phasetest.Running("x", phasetest.Planes...))
	if err := s.Run(t.Context(), planned); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, h := range phasetest.Planes {
		want = append(want, "done "+h+" create /x", "done "+h+" restart x.service", "gate "+h)
	}
	if !slices.Equal(s.Log, want) {
		t.Errorf("log\n%s\nwant\n%s", strings.Join(s.Log, "\n"), strings.Join(want, "\n"))
	}
}

func TestAMissingClientCertificateHasARemedy(t *testing.T) {
	s := phasetest.NewStage(t)
	c := s.Env.Cluster
	c.Secrets = c.Secrets.Clone()
	c.Secrets.Prune(nil)
	_, err := engine.NewEnv(c, s.Env.Hosts, phases.Up())
	if err == nil || !strings.Contains(err.Error(), "; make sure that your external CA can sign (signCommand in spec.pki.authorities), then request the certificate: clusterctl up ") {
		t.Errorf("error %v", err)
	}
	if _, _, err := s.Env.EtcdOn("cp-1"); !errors.Is(err, access.ErrNoEtcdCertificate) {
		t.Errorf("etcd: error %v", err)
	}
}

func TestApplyStopsAtTheFirstBadGateAndTouchesNothingElse(t *testing.T) {
	s := phasetest.NewStage(t)
	synctest.Test(t, func(t *testing.T) {
		planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate("cp-2"), phasetest.Planes...), phasetest.Phase("y", nil, phasetest.Every...)}, phasetest.Running("x", phasetest.Planes...))
		err := s.Run(t.Context(), planned)
		var late *health.Error
		if !errors.As(err, &late) || late.Condition.Host != "cp-2" || !strings.HasPrefix(err.Error(), "phase \"x\": the rollout failed and was stopped\ncp-2: timed out after 1s waiting for \"ready\"\nreason: not ready") {
			t.Errorf("error %v", err)
		}
		if !strings.Contains(fmt.Sprint(err), "\ncp-2 was rolled back, but the problem remains; find the cause: clusterctl doctor ") {
			t.Errorf("error %v", err)
		}
	})
	if paths := s.Fakes["cp-3"].Paths(); len(paths) != 0 || len(s.Fakes["cp-3"].Commands()) != 0 {
		t.Errorf("the host after the bad one got %v", paths)
	}
	for name, f := range s.Fakes {
		if _, ok := f.File("/y"); ok {
			t.Errorf("%s got what the next phase puts", name)
		}
	}
}

func TestApplyStopsAtABadGateOfThePhaseItself(t *testing.T) {
	s := phasetest.NewStage(t)
	synctest.Test(t, func(t *testing.T) {
		first := phasetest.Phase("x", nil, phasetest.Planes...)
		first.Gates = func(*engine.Env) []health.Condition {
			return []health.Condition{{Name: "quorum", Timeout: time.Second, Check: func(context.Context) error { return errors.New("no leader") }}}
		}
		err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{first, phasetest.Phase("y", nil, phasetest.Planes...)}, nil))
		if err == nil || !strings.HasPrefix(err.Error(), "phase \"x\": timed out after 1s waiting for \"quorum\"\nreason: no leader") {
			t.Errorf("error %v", err)
		}
	})
	if _, ok := s.Fakes["cp-1"].File("/y"); ok {
		t.Error("the phase after a bad gate began")
	}
}

func TestAHostThatFailsIsNamedAndEndsTheRunBehindItsBatch(t *testing.T) {
	s := phasetest.NewStage(t)
	s.Fakes["cp-1"].SetDown(errors.New("no route to host"))
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", nil, phasetest.Every...), phasetest.Phase("y", nil, phasetest.Every...)}, nil))
	if err == nil || !strings.Contains(err.Error(), "phase \"x\": cannot upload /x: cp-1 ") || !strings.Contains(err.Error(), "no route to host") {
		t.Errorf("error %v", err)
	}
	if !slices.Contains(s.Log, "failed cp-1 create /x") || !slices.Contains(s.Log, "done cp-3 start x.service") {
		t.Errorf("log %q: want the failed step, and the others of the batch done", s.Log)
	}
	for name, f := range s.Fakes {
		if _, ok := f.File("/y"); ok {
			t.Errorf("%s got what the next phase puts", name)
		}
	}
}

// TestAWorkerThatIsLostOnTheWayIsLeftOut: one goes before its first step, the other while its gate is waited for.
func TestAWorkerThatIsLostOnTheWayIsLeftOut(t *testing.T) {
	s := phasetest.NewStage(t)
	s.Fakes["worker-1"].SetDown(errors.New("no route to host"))
	gone := func(e *engine.Env, h inventory.Host) []health.Condition {
		return []health.Condition{{Name: "answers", Host: h.Name, Timeout: time.Minute, Check: func(ctx context.Context) error {
			if h.Name == "worker-2" {
				s.Fakes[h.Name].SetDown(errors.New("connection timed out"))
			}
			_, err := s.Fakes[h.Name].Run(ctx, host.Cmd{Args: []string{"sh"}, Stdin: strings.NewReader("")})
			return err
		}}}
	}
	labels := engine.Phase{Name: "labels", Waves: func(*cluster.Model) ([]engine.Wave, error) {
		return []engine.Wave{{Resources: []resource.Resource{resource.Node{Host: "worker-1", Labels: map[string]string{"a": "b"}}}}}, nil
	}}
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", gone, phasetest.Every...), labels, phasetest.Phase("y", gone, phasetest.Every...)}, nil))
	if left, ok := errors.AsType[*engine.LeftError](err); !ok || len(left.Unwrap()) != 2 {
		t.Fatalf("error %v, want both workers skipped", err)
	}
	for _, want := range []string{"worker-1 was skipped", "no route to host", "worker-2 was skipped", "connection timed out"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %v lacks %q", err, want)
		}
	}
	for name, f := range s.Fakes {
		if _, ok := f.File("/y"); ok != slices.Contains(phasetest.Planes, name) {
			t.Errorf("%s got what the next phase puts: %v", name, ok)
		}
	}
}

func TestEveryStepIsReportedFromBeginToEnd(t *testing.T) {
	s := phasetest.NewStage(t)
	if err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", nil, "cp-1")}, nil)); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range s.Events {
		got = append(got, string(e.Kind)+" "+e.Host+" "+e.Text)
	}
	want := []string{"phase-start  ", "step-start cp-1 create /x", "step-end cp-1 create /x", "step-start cp-1 start x.service", "step-end cp-1 start x.service", "phase-end  "}
	if !slices.Equal(got, want) || s.Events[0].Total != 2 {
		t.Errorf("events %q, total %d; want %q", got, s.Events[0].Total, want)
	}
}

func TestAnInterruptedRunBeginsNothingMore(t *testing.T) {
	s := phasetest.NewStage(t)
	ctx, cancel := context.WithCancel(t.Context())
	gates := func(*engine.Env, inventory.Host) []health.Condition {
		return []health.Condition{{Name: "ready", Timeout: time.Minute, Check: func(context.Context) error {
			cancel()
			return errors.New("not yet")
		}}}
	}
	err := s.Run(ctx, phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", gates, phasetest.Planes...)}, phasetest.Running("x", phasetest.Planes...)))
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	if _, ok := s.Fakes["cp-2"].File("/x"); ok {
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
			s := phasetest.NewStage(t)
			s.Fakes["cp-1"].SetDown(errors.New("no route to host"))
			var asked, user string
			for _, plane := range []string{c.starts, c.ready} {
				if plane == "" {
					continue
				}
				s.Fakes[plane].SetDown(nil)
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
			if err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{labels}, nil)); err != nil {
				t.Fatal(err)
			}
			if asked != c.asked || user != "clusterctl:tool" {
				t.Errorf("%q was asked, and knows us as %q", asked, user)
			}
		})
	}
}

// serveAPI has an API server with certificates of the cluster answer on a control plane.
func serveAPI(t *testing.T, s *phasetest.Stage, plane string, answer http.HandlerFunc) {
	t.Helper()
	phasetest.ServeAt(t, s, plane, components.APIServerPort, answer)
}

// TestArtifactsThatHadToBeReadAreRemembered: only those, where they are right.
func TestArtifactsThatHadToBeReadAreRemembered(t *testing.T) {
	s := phasetest.NewStage(t)
	wants, err := engine.Wants(s.Env.Cluster, phases.Up())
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
	if err := engine.Remember(t.Context(), s.Env, facts, 2); err != nil {
		t.Fatal(err)
	}
	for name, f := range s.Fakes {
		if n := len(f.Commands()); (n > 0) != (name == "cp-1") {
			t.Errorf("%s was told %d times", name, n)
		}
	}
}
