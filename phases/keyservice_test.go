package phases_test

import (
	"context"
	"strings"
	"testing"

	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/pki"
	"clusterctl/provision/host"
)

// TestNoAPIServerIsRestartedWithoutItsKeyService: it would not serve.
func TestNoAPIServerIsRestartedWithoutItsKeyService(t *testing.T) {
	s := newStage(t)
	s.env.Cluster.Secrets.IntroduceKMS(pki.EncryptionKey{Name: "vault", Socket: "/run/kms.sock"})
	var said []string
	for _, p := range phases.Up() {
		if p.Name != "apiserver" {
			continue
		}
		waves, err := p.Waves(s.env.Cluster)
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range waves {
			said = append(said, entry(t, w, s)...)
		}
	}
	const want = "socket /run/kms.sock does not exist; start the KMS plugin on the host, or correct spec.kubernetes.kms"
	if len(said) != len(s.env.Cluster.Planes()) || !strings.HasSuffix(said[0], want) {
		t.Errorf("%q", said)
	}
}

// entry is what stands against the begin of a wave, where hosts have no socket.
func entry(t *testing.T, w engine.Wave, s *stage) (said []string) {
	for _, f := range s.fakes {
		f.Handle(func(_ context.Context, c host.Cmd) (host.Result, error) {
			return host.Result{}, &host.ExitError{Host: f.Name(), Args: c.Args, Code: 1}
		}, "test")
	}
	if w.Entry == nil {
		return nil
	}
	for _, c := range w.Entry(s.env) {
		if err := c.Check(t.Context()); err != nil {
			said = append(said, err.Error())
		}
	}
	return said
}
