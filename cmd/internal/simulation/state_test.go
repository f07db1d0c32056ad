package simulation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlanWithoutTheStateNamesOnlyThatCause(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.apply(machines, "up", versions[0])
		must(t, os.RemoveAll(filepath.Join(s.dir, ".clusterctl")))
		r := s.Run(s.dir, []string{"plan", filepath.Join(s.dir, "cluster.yaml")}, nil)
		if text := r.Stdout + r.Stderr; !strings.Contains(text, "state recover") || strings.Contains(text, "(new cluster)") || strings.Contains(text, "no quorum") {
			t.Error(text)
		}
	})
}
