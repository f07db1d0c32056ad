package apply

import (
	"bytes"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/sandbox"
	"clusterctl/provision/host"
)

// machine is a sandbox whose systemd has no units.
type machine struct{ *hosttest.Fake }

func newMachine(t *testing.T) machine {
	t.Helper()
	return machine{sandbox.Bare(t, "w-1", map[string]string{"/bin/systemctl": "#!/bin/sh\nexit 0\n"})}
}

// sh runs a script there and returns what it prints, without the last line's end.
func (m machine) sh(t *testing.T, script string) string {
	t.Helper()
	out, err := m.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", script}})
	if err != nil {
		t.Fatalf("%v\n%s", err, script)
	}
	return string(bytes.TrimSuffix(out.Stdout, []byte("\n")))
}
