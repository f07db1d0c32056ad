package check_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
)

// TestOnlyWhatAPlanSendsIsHeldAgainstIt: both programs are gone from the store, and one is on the hosts already.
func TestOnlyWhatAPlanSendsIsHeldAgainstIt(t *testing.T) {
	dir := t.TempDir()
	m := bundle.Manifest{Schema: bundle.Schema, Kubernetes: "v1.37.4", OS: "linux", Arch: "amd64"}
	for _, name := range []string{"runc", "etcd"} {
		sum := resource.Sum([]byte(name))
		m.Artifacts = append(m.Artifacts, bundle.Artifact{Name: name, Kind: release.Binary, SHA256: sum})
	}
	text, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	home := filepath.Join(dir, "v1.37.4-linux-amd64")
	if err := os.Mkdir(home, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(home, "manifest.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	b, err := bundle.Open(dir, "v1.37.4", "linux", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	runc := resource.Artifact{Host: "cp-1", Path: "/opt/runc", SHA256: resource.Sum([]byte("runc"))}
	batch := plan.Batch{Hosts: []string{"cp-1"}, Steps: map[string][]plan.Step{"cp-1": {{Verb: plan.Create, Want: runc}}}}
	planned := []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{batch}}}}}
	found := check.Unsendable(planned, b)
	if len(found) != 1 || found[0].Severity != finding.SeverityError || !strings.HasPrefix(found[0].Message, "the bundle's copy of runc ") ||
		!strings.Contains(found[0].Remedy.String(), "clusterctl bundle build --kubernetes v1.37.4") {
		t.Errorf("findings %+v, want one of runc", found)
	}
	if found := check.Unsendable(nil, b); len(found) > 0 {
		t.Errorf("a plan that sends nothing has findings %+v", found)
	}
}
