package inputs_test

import (
	"context"
	"crypto/rand"
	"os"
	"strings"
	"testing"

	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/bundle"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

func TestBaseIsNamedForAMissingFile(t *testing.T) {
	t.Chdir(t.TempDir())
	readAddons := func(ctx context.Context, c *spec.Cluster, before []addon.Addon) ([]addon.Addon, error) {
		return addon.Own(ctx, c, source.Reader{Dir: "."}, before)
	}
	for base, want := range map[string]string{
		"spec:\n  host:\n    files: [{path: /etc/f, source: missing}]":     "base.yaml:3: spec.host.files[0].source: ",
		"spec:\n  addons:\n    manifests:\n    - {name: a, path: missing}": "base.yaml:4: spec.addons: ",
		"spec:\n  addons:\n    charts:\n    - {name: a, chart: ./missing}": "base.yaml:4: spec.addons: ",
	} {
		if err := os.WriteFile("base.yaml", []byte(base), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := spec.Parse("dev.yaml", []byte("extends: base.yaml\n"+phasetest.SSHSpec("v1.37.4", 1, 0, "")))
		if err != nil {
			t.Fatal(err)
		}
		if _, err = inputs.SpecFiles(s); err == nil {
			_, err = inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: phasetest.HostsOf(t, s), State: state.Open("dev.yaml", "dev"),
				Bundle: new(bundle.Bundle), Now: phasetest.Noon, Rand: rand.Reader, OwnAddons: readAddons})
		}
		if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), "missing") {
			t.Errorf("error %v, want the prefix %q", err, want)
		}
	}
}
