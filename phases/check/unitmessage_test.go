package check

import (
	"testing"

	"clusterctl/components/resource"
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
