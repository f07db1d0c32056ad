package simulation

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/history"
)

// TestManualShowsCurrentReports compares the reports in the troubleshooting guide with those of a cluster that has lost a worker.
func TestManualShowsCurrentReports(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		page, err := os.ReadFile("../../../docs/guides/troubleshooting.md")
		must(t, err)
		s.version = versions[1]
		s.reach(three + " w-1 w-2")
		s.Inflict(history.PowerOff, "w-2")
		s.Pass(2 * time.Minute)
		varying := regexp.MustCompile(`leader|follower|[\d.]+|\s+`)
		for command, code := range map[string]int{"doctor": 1, "status": 4} {
			report := strings.ReplaceAll(s.exits(code, command).Stdout, s.dir+"/", "")
			if !strings.Contains(varying.ReplaceAllString(string(page), ""), varying.ReplaceAllString("```text"+report+"```", "")) {
				t.Errorf("the guide lacks this output of %s:\n%s", command, report)
			}
		}
	})
}
