//go:build soak

package architecture

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// known is an entry of Go's vulnerability database (go.dev/security/vuln/database): the balancer uses this module.
const known = `{"schema_version":"1.3.1","id":"GO-2026-9999","modified":"2026-01-01T00:00:00Z","published":"2026-01-01T00:00:00Z",
"summary":"A fault that was made up","affected":[{"package":{"name":"MODULE","ecosystem":"Go"},
"ranges":[{"type":"SEMVER","events":[{"introduced":"0"},{"fixed":"FIXED"}]}],"ecosystem_specific":{"imports":[{"path":"MODULE/daemon"}]}}]}`

// TestVulnerableModulesAreNamed: "make vuln" asks the database that GOVULNDB names, also about nested modules.
func TestVulnerableModulesAreNamed(t *testing.T) {
	for fixed, vulnerable := range map[string]bool{"9999.0.0": true, "0.0.1": false} {
		fill := strings.NewReplacer("MODULE", "github.com/coreos/go-systemd/v22", "FIXED", fixed)
		db := t.TempDir()
		for name, text := range map[string]string{
			"index/db.json":        `{"modified":"2026-01-01T00:00:00Z"}`,
			"index/modules.json":   `[{"path":"MODULE","vulns":[{"id":"GO-2026-9999","modified":"2026-01-01T00:00:00Z","fixed":"FIXED"}]}]`,
			"index/vulns.json":     `[{"id":"GO-2026-9999","modified":"2026-01-01T00:00:00Z"}]`,
			"ID/GO-2026-9999.json": known,
		} {
			path := filepath.Join(db, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(fill.Replace(text)), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		out, err := exec.CommandContext(t.Context(), "make", "vuln", "GOVULNDB=file://"+db, "MODULES=components/balancer/build/1").CombinedOutput()
		if (err != nil) != vulnerable || strings.Contains(string(out), "GO-2026-9999") != vulnerable {
			t.Errorf("fixed in %s: %v\n%s", fixed, err, out)
		}
	}
}
