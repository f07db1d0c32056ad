package sshhost_test

import (
	"bytes"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// TestNobodyAnswersAStranger: somebody in between would hear the answer, and a password for sudo.
func TestNobodyAnswersAStranger(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{Code: "123456"})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath, inv.SSH.Insecure = keyFile(t, ""), false
	fleet := sshhost.NewFleet(sshhost.Options{
		Answer:       func(string, string) (string, error) { t.Error("a person was asked"); return "123456", nil },
		SudoPassword: func(string) (string, error) { t.Error("a password was asked for"); return "", nil },
	})
	defer fleet.Close()
	stranger := fleet.Meet(inv)
	defer stranger.Close()
	_, err := stranger.Run(t.Context(), host.Cmd{Args: []string{"true"}})
	wantUnreachable(t, err, "h1", "cannot prompt for input")
	if got := stranger.HostKey(); got == nil || !bytes.Equal(got.Marshal(), s.HostKeys()[0].Marshal()) {
		t.Errorf("it showed %v", got)
	}
}
