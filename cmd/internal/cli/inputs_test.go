package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/report/redact"
	"clusterctl/provision/remedy"
)

// printed returns the exit code and both streams of a command line, on one line.
func printed(t *testing.T, line string) (int, string) {
	t.Helper()
	code, out, errOut := runCLI(t, strings.Fields(line)...)
	return code, strings.Join(strings.Fields(errOut+out), " ")
}

func credentials(value string) string {
	return "registries: [{name: a.invalid, servers: [{url: 'https://a.invalid', credentials: " + value + " }]}]"
}

func TestMisplacedPasswordsAppearInNoFormat(t *testing.T) {
	c := newOfflineCluster(t)
	for fields, want := range map[string]string{
		"bundle: {registry: 'oci://bob:MARK@127.0.0.1:1/b', keyPath: k}":   `remove the part before the @, and log in with "docker login"`,
		"bundle: {registry: 'oci://bob:MARK/a@127.0.0.1:1/b', keyPath: k}": "must not contain credentials",
		"host: {noProxy: 'http://bob:MARK@127.0.0.1:3128'}":                "expected a list",
		"host: {noProxy: ['bob:MARK@127.0.0.1:3128']}":                     "noProxy[0]",
		"host: {imageProxy: 'http://bob:MARK#proxy@127.0.0.1'}":            "must not contain credentials",
		"upgradePolicy: {hooks: {beforeDrain: {command: 'mysql -pMARK'}}}": "expected a list",
		credentials("'bob:MARK'"):                                          "expected a mapping of fields, found text",
		credentials("{bob:MARK}"):                                          "unknown field",
		credentials("{username: bob, passwordPath: !MARK }"):               "quote a value",
		credentials("{username: bob, passwordPath: *MARK }"):               "quote a value",
	} {
		c.edit(fields)
		for i, command := range []string{"spec validate", "spec validate -o json", "spec show", "plan", "plan -o json", "plan -o markdown"} {
			if code, out := printed(t, command+" "+c.path); code != exitUsage || strings.Contains(out, "MARK") || i == 0 && !strings.Contains(out, want) {
				t.Errorf("%s with %s: exit code %d: %s", command, fields, code, out)
			}
		}
	}
	if code, out := printed(t, "bundle pull oci://bob:MARK@127.0.0.1:1/b"); code != exitUsage || strings.Contains(out, "MARK") {
		t.Errorf("exit code %d: %s", code, out)
	}
}

func TestResultsAreFilteredInEveryFormat(t *testing.T) {
	filter := new(redact.Filter)
	filter.Add(func() []string { return []string{`x9"MARK7q`} })
	for _, format := range []view.Format{view.Text, view.JSON, view.Markdown} {
		var out strings.Builder
		noError(t, view.NewOutput(view.Filtered{Writer: &out, Filter: filter.Result}, format).Plan(view.Plan{Notes: remedy.Notes(`http://bob:MARK@host rejected x9"MARK7q`)}, true))
		if text := out.String(); strings.Contains(text, "MARK") || !strings.Contains(text, "rejected REDACTED") || format == view.JSON && !json.Valid([]byte(text)) {
			t.Errorf("%s: %s", format, text)
		}
	}
}

func TestDevicesAreRefusedWhereverAFileIsNamed(t *testing.T) {
	c := newOfflineCluster(t)
	refused := func(line string) {
		t.Helper()
		if code, out := printed(t, line); code == exitDone || !strings.Contains(out, "/dev/zero: not a regular file") {
			t.Errorf("%s: exit code %d: %s", line, code, out)
		}
	}
	for _, line := range []string{"plan", "audit --db . --ignore", "bundle import a.tar --key", "etcd restore " + c.path + " --from"} {
		refused(line + " /dev/zero")
	}
	for _, fields := range []string{
		"host: {files: [{path: /etc/a, source: /dev/zero, secret: true}]}", credentials("{username: a, passwordPath: /dev/zero}"),
		"addons: {manifests: [{name: a, path: /dev/zero}]}", "addons: {charts: [{name: a, chart: /dev/zero}]}", "addons: {charts: [{name: a, chart: ./a, valuesFiles: [/dev/zero]}]}",
		"etcd: {backupBucket: {bucket: abc, region: us-east-1, endpoint: 'https://127.0.0.1:1', caPath: /dev/zero}}",
	} {
		c.edit(fields)
		refused("plan " + c.path)
	}
}

func TestAmbiguousChartValuesAreReportedWithTheirLine(t *testing.T) {
	c := newOfflineCluster(t)
	t.Chdir(filepath.Dir(c.path))
	noError(t, os.WriteFile("Chart.yaml", []byte("{apiVersion: v2, name: a, version: 1.0.0}"), 0o600),
		os.WriteFile("base.yaml", []byte("spec: {addons: {charts: [{name: a, chart: ./, values: {\n public: no,\n day: 2024-01-01,\n on: 'off'}}]}}"), 0o600))
	c.edit("\nextends: base.yaml")
	_, out := printed(t, "spec validate dev.yaml")
	for _, want := range []string{
		"base.yaml:2: spec.addons.charts[0].values.public: the unquoted no means false", "write false, or quote the word to pass it as text",
		"base.yaml:3", "quote the date to confirm this", "base.yaml:4", "quote the key to keep its spelling",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q: %s", want, out)
		}
	}
}
