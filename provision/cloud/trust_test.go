package cloud

import (
	"os"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestBackendCAErrorNamesTheBase(t *testing.T) {
	example, err := os.ReadFile("../../examples/aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := os.WriteFile("base.yaml", []byte("spec:\n  provider:\n    aws:\n      backend: s3://state\n      backendCAPath: missing.pem"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := spec.Parse("dev.yaml", append([]byte("extends: base.yaml\n"), example...))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := backendRoots(s); err == nil || !strings.HasPrefix(err.Error(), "base.yaml:5: backendCAPath: ") {
		t.Errorf("error %v", err)
	}
}
