package cli

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// TestUpNamesAKubeconfigForEveryDirectory: a variable of the shell outlives a cd.
func TestUpNamesAKubeconfigForEveryDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	var out bytes.Buffer
	s := &session{clusterOptions: &clusterOptions{streams: Streams{Out: &out}, format: view.Text}, Session: workflow.Session{Spec: &spec.Cluster{File: "prod.yaml"}}}
	if err := s.told(&run.Result{Kubeconfig: ".clusterctl/prod/admin.kubeconfig"}, nil); err != nil {
		t.Fatal(err)
	}
	if want := "export KUBECONFIG=" + filepath.Join(dir, ".clusterctl/prod/admin.kubeconfig") + "\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("%s\nwant %s", out.String(), want)
	}
}

func TestCommandsQuoteAPathWithSpaces(t *testing.T) {
	const path = "my clusters/trial a.yaml"
	c, err := spec.Parse(path, spec.Example("local"))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	s := &session{clusterOptions: &clusterOptions{streams: Streams{Out: &out}, format: view.Text}, Session: workflow.Session{Spec: c, State: state.Open(path, "dev")}}
	if err := s.told(&run.Result{Kubeconfig: "/srv/my clusters/admin.kubeconfig"}, nil); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`clusterctl status "my clusters/trial a.yaml"`, `export KUBECONFIG="/srv/my clusters/admin.kubeconfig"`, `clusterctl up "my clusters/trial a.yaml"`,
	} {
		if text := out.String() + s.NoState().Error(); !strings.Contains(text, want) {
			t.Errorf("%s\nwant %s", text, want)
		}
	}
}
