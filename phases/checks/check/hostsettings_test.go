package check

import (
	"strings"
	"testing"

	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
)

// newSettings returns the host settings of a worker that has none of them yet.
func newSettings(t *testing.T, settings string, facts resource.Facts) settingsOf {
	t.Helper()
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 1, "  host: {"+settings+"}\n"), phasetest.NewSecrets(t))
	h := c.Inventory.Workers()[0]
	config := hostconfig.Of(c.Node(h))
	steps := plan.Diff(config.Attach(append(append(config.Packages(), config.System()...), resource.Unit{Name: "containerd.service"})), facts)
	return settingsOf{model: c, host: h, files: config.Files(), steps: steps[:len(steps)-1]}
}

func wantFinding(t *testing.T, found []finding.Finding, want string) {
	t.Helper()
	var lines []string
	for _, f := range found {
		lines = append(lines, string(f.Severity)+" "+f.Message)
	}
	if got := strings.Join(lines, "\n"); (got == "") != (want == "") || !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The lines of systemd and containerd are from versions 252 and 2.4.
func TestHostSettingsThatAHostRejects(t *testing.T) {
	const unit, said = `units: [{name: a, content: "[Service]"}]`, "unit\ta.service\t"
	const noCommand = said + "a.service: Command /usr/bin/a is not executable: No such file or directory"
	for _, c := range []struct{ settings, output, want string }{
		{unit, said + "/etc/systemd/system/a.service:2: Unknown key 'ExecStrt' in section [Service], ignoring.", "error spec.host.units[0]: systemd rejects /etc/systemd/system/a.service:2"},
		{unit, said + "a.service: Service has no ExecStart=, ExecStop=, or SuccessAction=. Refusing.", "error spec.host.units[0]: systemd rejects a.service"},
		{unit, said + "/etc/systemd/system/a.service:4: Special user nobody configured, this is not safe!", ""},
		{unit, said + "/lib/systemd/system/other.service:2: Failed to parse nice priority 'x', ignoring: Invalid argument", ""},
		{unit, noCommand, "error spec.host.units[0]: the command /usr/bin/a of a.service is missing"},
		{unit + ", packages: [ab]", noCommand, "warning spec.host.units[0]: the command"},
		{unit + ", files: [{path: /usr/bin/a, mode: 755, content: a}]", noCommand, ""},
		{`units: [{name: a}]`, said + "Unit a.service not found.", "error spec.host.units[0]: the host has no unit a.service"},
		{`files: [{path: /a, content: a, restart: [a]}]`, said + "Unit a.service not found.", "error spec.host.files[0]: the host has no unit a.service"},
		{`units: [{name: a}], packages: [ab]`, said + "Unit a.service not found.", ""},
		{`files: [{path: /a, content: a}]`, "file\t/a\tother", "error spec.host.files[0]: /a exists on the host and is not a regular file"},
		{`files: [{path: /a, content: a, owner: "b:c"}]`, "group\tc\tmissing", "error spec.host.files[0]: the host has no group c"},
		{`packages: [ab]`, "manager\t-\tmissing", "error spec.host.packages[0]: the host has neither apt-get nor dnf"},
		{
			`containerdDropIns: [{name: a, content: "version = 3"}]`, "containerd\t/etc/containerd/conf.d/clusterctl-a.toml\tcontainerd: toml: cannot decode TOML string",
			"error spec.host.containerdDropIns[0]: containerd rejects the drop-in",
		},
	} {
		wantFinding(t, newSettings(t, c.settings, nil).problems(c.output+"\n"), c.want)
	}
}

func TestHostSettingsThatAKernelLacks(t *testing.T) {
	facts := resource.Facts{resource.Sysctl{Host: "worker-1", Name: "vm.swappiness"}.Key(): {Exists: true, Digest: "60"}}
	for _, c := range []struct{ settings, container, want string }{
		{`modules: [typo]`, "", "error spec.host.modules[0]: the kernel has no module typo"},
		{`modules: [typo], packages: [ab]`, "", "warning spec.host.modules[0]: the kernel has no module typo"},
		{`modules: [sunrpc]`, "", ""},
		{`sysctls: {vm.typo: 1}`, "", "error spec.host.sysctls[vm.typo]: the kernel has no sysctl vm.typo"},
		{`sysctls: {sunrpc.a: 1}, modules: [sunrpc]`, "", "warning spec.host.sysctls[sunrpc.a]"},
		{`sysctls: {vm.swappiness: 1}`, "", ""},
		{`sysctls: {vm.swappiness: 1}`, "oci", "error spec.host.sysctls[vm.swappiness]: the host is a container"},
	} {
		report := observe.Report{Container: c.container, Modules: map[string]string{"typo": observe.ModuleAbsent, "sunrpc": observe.ModuleLoadable}}
		wantFinding(t, newSettings(t, c.settings, facts).kernel(report), c.want)
	}
}

func TestAMissingSysctlHasARemedy(t *testing.T) {
	const want = `correct the name; if only some hosts have this sysctl, set it in a file in /etc/sysctl.d, with "-" before its name`
	if found := newSettings(t, `sysctls: {vm.typo: 1}`, nil).kernel(observe.Report{}); len(found) != 1 || found[0].Remedy.String() != want {
		t.Errorf("findings: %v", found)
	}
}

func TestHostSettingsCannotReplaceAFileOfTheCluster(t *testing.T) {
	found, err := newSettings(t, `files: [{path: /usr/local/bin/crictl, content: a}]`, nil).ownedPaths(nil)
	if wantFinding(t, found, "error spec.host.files[0]: clusterctl manages /usr/local/bin/crictl"); err != nil || !found[0].IsRefusal() {
		t.Errorf("got %v, %v", found, err)
	}
}
