package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// fakeCLI logs its command and the spec. up fails while the file "broken" exists; down deletes that file unless "stuck" exists.
const fakeCLI = `#!/bin/sh
echo "$1 $(cat "$2")" >>calls
case $1 in
up) [ ! -e broken ] ;;
down) [ ! -e stuck ] && rm broken ;;
esac
`

func TestScenariosContinueAfterAFailure(t *testing.T) {
	if dir := os.Getenv("SCENARIO_TEST_DIR"); dir != "" {
		runFailingScenarios(t, dir)
		return
	}
	for name, c := range map[string]struct{ marker, selected, results, calls string }{
		"Repaired":     {results: "FAIL Fails, SKIP Dependent, SKIP Indirect, PASS Independent, PASS Last", calls: "up original\n"},
		"Recreated":    {marker: "broken", results: "FAIL Fails, SKIP Dependent, SKIP Indirect, PASS Independent, PASS Last", calls: "up original\ndown original\nup original\n"},
		"BeyondRepair": {marker: "broken stuck", results: "FAIL Fails, SKIP Dependent, SKIP Indirect, FAIL Independent, SKIP Last", calls: "up original\ndown original\n"},
		"NotSelected":  {selected: "/Last", results: "FAIL Last"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for _, file := range append(strings.Fields(c.marker), "calls") {
				if err := keep(filepath.Join(dir, file), nil); err != nil {
					t.Fatal(err)
				}
			}
			// The scenarios run in a child process, because their failure would fail this test.
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^TestScenariosContinueAfterAFailure$"+c.selected)
			child.Env = append(os.Environ(), "SCENARIO_TEST_DIR="+dir)
			out, err := child.CombinedOutput()
			var results []string
			for _, m := range regexp.MustCompile(`--- (\w+): \w+/(\w+)`).FindAllStringSubmatch(string(out), -1) {
				results = append(results, m[1]+" "+m[2])
			}
			if got := strings.Join(results, ", "); got != c.results || err == nil {
				t.Errorf("results are %q with error %v, want %q and an error\n%s", got, err, c.results, out)
			}
			if calls, err := os.ReadFile(filepath.Join(dir, "calls")); err != nil || string(calls) != c.calls {
				t.Errorf("commands are %q with error %v, want %q", calls, err, c.calls)
			}
		})
	}
}

func runFailingScenarios(t *testing.T, dir string) {
	Paths = Locations{Program: filepath.Join(dir, "clusterctl"), Work: dir, Failures: dir}
	c := &Cluster{Name: "test", Spec: filepath.Join(dir, "cluster.yaml")}
	c.Write(t, "original")
	if err := keep(filepath.Join(c.StateDir(), "admin.kubeconfig"), nil); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(Paths.Program, []byte(fakeCLI), 0o700); err != nil {
		t.Fatal(err)
	}
	pass := func(t *testing.T, c *Cluster) {
		if len(c.Env) > 0 {
			t.Errorf("the environment still has %v", c.Env)
		}
	}
	c.Run(t, []Scenario{
		{Name: "Fails", Run: func(t *testing.T, c *Cluster) {
			c.Write(t, "edited")
			c.Env = []string{"LEFT=behind"}
			t.Fatal("injected failure")
		}},
		{Name: "Dependent", Needs: "Fails", Run: pass},
		{Name: "Indirect", Needs: "Dependent", Run: pass},
		{Name: "Independent", Run: pass},
		{Name: "Last", Needs: "Independent", Run: pass},
	})
}
