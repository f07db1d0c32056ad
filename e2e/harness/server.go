package harness

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// ExternalServer installs and runs a third-party server in a directory, for the duration of a test.
type ExternalServer struct {
	t   *testing.T
	dir string
}

// NewExternalServer returns a server with an empty directory.
func NewExternalServer(t *testing.T) ExternalServer { return ExternalServer{t, t.TempDir()} }

func (s ExternalServer) Write(name, content string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s ExternalServer) Run(name string, args ...string) {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), name, args...)
	cmd.Dir = s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

func (s ExternalServer) Start(name string, args ...string) {
	s.t.Helper()
	var log bytes.Buffer
	cmd := exec.CommandContext(s.t.Context(), name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, &log, &log
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if err := cmd.Wait(); s.t.Failed() {
			s.t.Logf("%s: %v\n%s", name, err, &log)
		}
	})
}
