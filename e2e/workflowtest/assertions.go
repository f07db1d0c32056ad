package workflowtest

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/phases/pipeline/session"
)

func NoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func Says(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

func RequireError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want %q", err, text)
	}
}

// RequireAdvice requires a text to end with a remedy, in which SPEC stands for the spec's path.
func RequireAdvice(t *testing.T, o session.Session, text, remedy string) {
	t.Helper()
	if want := strings.ReplaceAll(remedy, "SPEC", o.Spec.Path); !strings.HasSuffix(text, want) {
		t.Errorf("%q does not end in %q", text, want)
	}
}

// Coded is an error with an exit code.
type Coded interface {
	error
	ExitCode() int
}

// ExitCode returns the exit code that the CLI derives from err.
func ExitCode(err error) int {
	if c, ok := errors.AsType[Coded](err); ok {
		return c.ExitCode()
	}
	if err != nil {
		return 1
	}
	return 0
}
