// Package testenv checks for the tools and kernel features that a test needs. If one is missing, a plain "go test" skips
// the test. Under make, which installs the tools, the test fails.
package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Variable is set to "required" by the Makefile.
const Variable = "CLUSTERCTL_TEST_TOOLS"

// Missing ends a test that lacks something.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	message := "requires " + fmt.Sprintf(format, args...)
	if os.Getenv(Variable) == "required" {
		t.Fatal(message)
	}
	// Without -v, go test discards all output of a package that passes.
	if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
		if !testing.Verbose() {
			_, _ = fmt.Fprintf(terminal, "skip\t%s %s\n", t.Name(), message)
		}
		_ = terminal.Close()
	}
	t.Skip(message)
}

// Commands requires programs, by name or by path.
func Commands(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			Missing(t, "%s; run: make test-deps", name)
		}
	}
}

// UserNamespaces requires that this user can create a user namespace, and mount file systems in it.
func UserNamespaces(t testing.TB) {
	t.Helper()
	probe := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--mount", "--net", "--pid", "--fork", "--mount-proc", "true")
	if out, err := probe.CombinedOutput(); err != nil {
		Missing(t, "user namespaces: %v: %s", err, strings.TrimSpace(string(out)))
	}
}
