package simulation

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/history"
)

func TestPlanWithoutTheStateNamesOnlyThatCause(t *testing.T) {
	if os.Getenv("OWN_PROCESS") == "" { // A simulation ends its process.
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run="+t.Name())
		cmd.Env = append(os.Environ(), "OWN_PROCESS=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		return
	}
	names := slices.Concat(history.Planes, history.Workers)
	simulate(t, names, func(t *testing.T, s *site) {
		s.apply(names, "up", versions[0])
		must(t, os.RemoveAll(filepath.Join(s.dir, ".clusterctl")))
		r := s.Run(s.dir, []string{"plan", filepath.Join(s.dir, "cluster.yaml")}, nil)
		if text := r.Stdout + r.Stderr; !strings.Contains(text, "state recover") || strings.Contains(text, "(new cluster)") || strings.Contains(text, "no quorum") {
			t.Error(text)
		}
	})
}
