package supportbundle

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestSecretHostFilesAreNotInSupportBundles(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "keys"), []byte("# keys\nCOLOR=\"canary2\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := spec.Parse(filepath.Join(dir, "cluster.yaml"), []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.3}
  provider: {local: {}}
  host: {files: [{path: /etc/a, secret: true, content: "color canary1\nsize: canary3\n"}]}
  controlPlane: {replicas: 1}
  workers:
    - name: a
      replicas: 1
      host:
        files: [{path: /etc/b, secret: true, source: keys}]
        units: [{name: b, dropIns: [{name: c, content: "Environment=A=canary4"}]}]
`))
	if err != nil {
		t.Fatal(err)
	}
	text, err := Spec(c)
	if err != nil || strings.Contains(string(text), "canary") || !strings.Contains(string(text), "/etc/a") {
		t.Errorf("got %v and the spec\n%s", err, text)
	}
	secrets, err := Secrets(c, nil, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	if got := NewRedactor(secrets).Redact("cannot use canary1, canary2 or canary3"); got != "cannot use REDACTED, REDACTED or REDACTED" {
		t.Errorf("got the log line %q", got)
	}
}
