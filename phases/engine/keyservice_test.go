package engine_test

import (
	"context"
	"strings"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/pki"
	"clusterctl/provision/host"
)

// TestNoAPIServerIsRestartedWithoutItsKeyService: it would not serve.
func TestNoAPIServerIsRestartedWithoutItsKeyService(t *testing.T) {
	s := phasetest.NewStage(t)
	s.Env.Cluster.Secrets.IntroduceKMS(pki.EncryptionKey{Name: "vault", Socket: "/run/kms.sock"})
	var said []string
	for _, p := range phases.Up() {
		if p.Name != "apiserver" {
			continue
		}
		waves, err := p.Waves(s.Env.Cluster)
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range waves {
			said = append(said, entry(t, w, s)...)
		}
	}
	const want = "socket /run/kms.sock does not exist; start the KMS plugin on the host, or correct spec.kubernetes.kms"
	if len(said) != len(s.Env.Cluster.Planes()) || !strings.HasSuffix(said[0], want) {
		t.Errorf("%q", said)
	}
}

// entry is what stands against the begin of a wave, where hosts have no socket.
func entry(t *testing.T, w engine.Wave, s *phasetest.Stage) (said []string) {
	for _, f := range s.Fakes {
		f.Handle(func(_ context.Context, c host.Cmd) (host.Result, error) {
			return host.Result{}, &host.ExitError{Host: f.Name(), Args: c.Args, Code: 1}
		}, "test")
	}
	if w.Entry == nil {
		return nil
	}
	for _, c := range w.Entry(s.Env) {
		if err := c.Check(t.Context()); err != nil {
			said = append(said, err.Error())
		}
	}
	return said
}
