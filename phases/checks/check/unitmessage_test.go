package check

import (
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases/model/plan"
)

func TestUnitCheckDoesNotQuoteValues(t *testing.T) {
	const content = "[Service]\nEnvironment=\"HTTPS_PROXY=http://svc:Cc1%40xQ9@proxy\"\nEnvironment=A=1 \\\n swordfish\nExecStrt=/bin/true\n"
	file := resource.File{Path: "/a.conf", Content: []byte(content), Setting: &resource.Setting{Field: "unit"}}
	for said, want := range map[string]string{
		"/a.conf:2: Failed to resolve specifiers in HTTPS_PROXY=http://svc:Cc1%40xQ9@proxy, ignoring: Invalid slot": "/a.conf:2: Failed to resolve specifiers in (hidden) ignoring: Invalid slot; " +
			"write %% for each literal percent sign in that line",
		"/a.conf:4: Invalid environment assignment, ignoring: swordfish":    "/a.conf:4: Invalid environment assignment, ignoring: (hidden)",
		"/a.conf: Invalid setting swordfish":                                "/a.conf: Invalid setting (hidden)",
		"/a.conf:5: Unknown key 'ExecStrt' in section [Service], ignoring.": "/a.conf:5: Unknown key 'ExecStrt' in section [Service], ignoring.",
	} {
		if got := (settingsOf{}).rejectedLine(file, said).Text(); got != "unit: systemd rejects "+want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestUnitCheckQuotesNothingOfASecretUnit(t *testing.T) {
	file := resource.File{
		Path: "/etc/systemd/system/a.service", Content: []byte("[Service]\nswordfish=1\nExecStart=/swordfish\nRestart=swordfish\n"),
		Secret: true, Setting: &resource.Setting{Field: "unit"},
	}
	for _, said := range []string{
		file.Path + ":2: Unknown key 'swordfish' in section [Service], ignoring.",
		file.Path + ":4: Failed to parse service restart specifier, ignoring: swordfish",
		"a.service: Command /swordfish is not executable: No such file or directory",
	} {
		f, found := settingsOf{files: []resource.File{file}}.unitProblem(plan.Step{Want: file}, "a.service", said)
		if !found || strings.Contains(f.Text(), "swordfish") || len(f.Remedy) > 0 {
			t.Errorf("%s: got %q", said, f.Text())
		}
	}
}
