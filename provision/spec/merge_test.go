package spec

import (
	"errors"
	"os"
	"testing"

	"go.yaml.in/yaml/v3"
)

// MergedText returns what a cluster in the working directory inherits from base/base.yaml, without validating it.
func MergedText(t *testing.T, base string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll("base", 0o755), os.WriteFile("base/base.yaml", []byte(base), 0o644)); err != nil {
		t.Fatal(err)
	}
	d := readDocument("dev.yaml", []byte("extends: base/base.yaml"))
	text, err := yaml.Marshal(d.root)
	if err != nil || len(d.problems) > 0 {
		t.Fatal(err, d.problems)
	}
	return string(text)
}
