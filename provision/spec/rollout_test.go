package spec_test

import (
	"strings"
	"testing"
)

func TestWaitForPodsIsValidated(t *testing.T) {
	for entry, want := range map[string]string{
		`{selector: "app in (backup,dump)", timeout: 2h}`: "",
		`{namespace: ci}`:              "",
		`{timeout: 1h}`:                "waitForPods[0]: needs namespace or selector",
		`{selector: " "}`:              "waitForPods[0]: needs namespace or selector",
		`{selector: "app in backup"}`:  "waitForPods[0].selector: invalid label selector",
		`{namespace: "ci,build"}`:      `waitForPods[0].namespace: must be the name of a namespace, got "ci,build"`,
		`{namespace: ci, timeout: 0s}`: "waitForPods[0].timeout: must be a duration from 1s to 168h",
	} {
		got := strings.Join(problemsOf(t, local("  upgradePolicy: {waitForPods: ["+entry+"]}\n")), "\n")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: problems %q, want %q", entry, got, want)
		}
	}
}
