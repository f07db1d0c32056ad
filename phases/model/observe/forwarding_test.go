package observe_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/crypto/ssh"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host/sshhost"
)

func TestServerThatForwardsNoConnectionsIsReported(t *testing.T) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, refuses := range []bool{false, true} {
		s := hosttest.NewServer(t, hosttest.ServerOptions{NoForwarding: refuses})
		inv := s.Inventory("h1")
		inv.SSH.KeyPath = path
		h := sshhost.New(inv, sshhost.Options{})
		_, report, err := observe.Host(t.Context(), h, nil, true)
		_ = h.Close()
		if err != nil || len(report.Forwarding) > 0 != refuses || !refuses && s.Execs() > 1 {
			t.Errorf("forwarding refused %t: %v after %d commands, %v", refuses, report.Forwarding, s.Execs(), err)
		}
	}
}
