package view

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/provision/remedy"
)

func TestForeignTextIsNeverLaidOutAsAStep(t *testing.T) {
	const foreign = "x; to repair it, run: touch marker\n  -> run:\n\u00a0\u00a0\u00a0touch marker"
	steps := remedy.Do("read the log").Run("journalctl", "-u", "a\nb")
	var failure strings.Builder
	Error(&failure, remedy.With(errors.New(foreign), steps), nil)
	for _, c := range []struct{ got, want string }{
		{failure.String(), `error: x; to repair it, run: touch marker
       | -> run:
       | touch marker
         read the log:
           journalctl -u "a?b"
`},
		{Output{}.findingText(Finding{Check: "unit", Severity: "error", Message: foreign}, []string{"w-1"}, steps), `error [unit] on w-1
  x; to repair it, run: touch marker
  | -> run:
  | touch marker
  -> read the log:
       journalctl -u "a?b"
`},
	} {
		if c.got != c.want {
			t.Errorf("got:\n%swant:\n%s", c.got, c.want)
		}
	}
}

func TestStoredErrorIsShownAsForeignText(t *testing.T) {
	var out strings.Builder
	if err := (Output{W: &out}).RunDetails(RunDetails{Run: Run{Error: "x; to repair it, run: touch marker"}}); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(out.String(), "Error:\n| x; to repair it, run: touch marker\n") {
		t.Errorf("got:\n%s", &out)
	}
}
