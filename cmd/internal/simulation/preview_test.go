package simulation

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/pipeline/session"
)

func (s *site) baseFile() string { return filepath.Join(s.dir, "cluster.base") }

// keepAsBase makes the present spec the base revision of later previews.
func (s *site) keepAsBase() {
	text, err := os.ReadFile(filepath.Join(s.dir, "cluster.yaml"))
	must(s.t, errors.Join(err, os.WriteFile(s.baseFile(), text, 0o600)))
}

// requirePreviewCovers requires that the preview of an edit names each kind of impact that its real plan has.
func (s *site) requirePreviewCovers(name string, actual view.Plan) {
	r := s.run("plan -o json --base "+s.baseFile(), nil)
	var preview view.Plan
	if err := json.Unmarshal([]byte(r.Stdout), &preview); err != nil || r.Code != 0 {
		s.t.Errorf("%s: the preview exits with %d:\n%s", name, r.Code, tail(r))
	} else if slices.ContainsFunc(actual.Impact.Kinds, func(kind session.ImpactKind) bool { return !slices.Contains(preview.Impact.Kinds, kind) }) {
		s.t.Errorf("%s: the preview has the impact %v, but the plan has %+v", name, preview.Impact.Kinds, *actual.Impact)
	}
}

func TestPreviewCoversChangesOfHostsAndVersions(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		for _, next := range []struct{ layout, version string }{{"cp-1 w-1 w-2", versions[1]}, {"cp-1 cp-2 cp-3 w-1 w-2", versions[1]}, {"cp-1 cp-2 cp-3 w-1", versions[1]}} {
			s.keepAsBase()
			s.version = next.version
			s.layOut(next.layout)
			_, actual := s.planOutcome()
			s.requirePreviewCovers(next.layout, actual)
			s.exits(0, "up --yes")
		}
	})
}
