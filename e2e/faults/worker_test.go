package faults

import (
	"slices"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/sandbox"
	"clusterctl/phases"
	"clusterctl/phases/engine"
)

const installSection = "[Install]\nWantedBy=multi-user.target\n"

// upPhases returns the named phases of up.
func upPhases(names ...string) []engine.Phase {
	return slices.DeleteFunc(phases.Up(), func(p engine.Phase) bool { return !slices.Contains(names, p.Name) })
}

// workerChange changes a line of the spec of a running worker, which has a time service. It also returns the command that undoes that.
func workerChange(t *testing.T, from, to string) (s scenario, undo command) {
	secrets := phasetest.NewSecrets(t)
	up := func(line string) command {
		spec := phasetest.SSHSpec(phasetest.NewVersion, 1, 1, "  network: {cni: none}\n  "+line+"\n")
		return command{desired: desiredState(t, spec, secrets), runbook: upPhases("os", "runtime", "nodes")}
	}
	s = scenario{host: "worker-1", interrupted: up(to), next: up(to), files: sandbox.Files{
		"/etc/time.conf":                         sandbox.Text("original"),
		sandbox.PackageUnitDir + "/time.service": sandbox.Text("[Service]\nExecStart=/usr/bin/time /etc/time.conf\n" + installSection),

		"/etc/systemd/system/multi-user.target.wants/time.service": sandbox.Link(sandbox.PackageUnitDir + "/time.service"),
	}}
	return s.after(t, up(from)), up(from)
}

func timeSetting(content string) string {
	return "files: [{path: /etc/time.conf, restart: [time], content: " + content + "}]"
}

var allSettings = "host: {" + timeSetting("new") + ", sysctls: {" + sandbox.Sysctl + `: 8192},
    units: [{name: agent, content: "[Service]\nExecStart=/usr/bin/agent\n[Install]\nWantedBy=multi-user.target\n"}]}`

func hostSettingsAdded(t *testing.T) scenario {
	s, _ := workerChange(t, "", allSettings)
	s.onTrial = true
	return s
}

func hostSettingsRemoved(t *testing.T) scenario {
	s, _ := workerChange(t, allSettings, "")
	s.onTrial = true
	return s
}

// hostSettingWithReboot changes a kernel parameter that shows which file the host has booted with.
func hostSettingWithReboot(t *testing.T) scenario {
	s, _ := workerChange(t, "", `host: {files: [{path: /etc/sysctl.d/tune.conf, reboot: true, content: "`+sandbox.Sysctl+` = 8192\n"}]}`)
	s.onTrial = true
	return s
}

func hostSettingRollback(t *testing.T) scenario {
	s, undo := workerChange(t, "host: {"+timeSetting("old")+"}", "host: {"+timeSetting(sandbox.Poison)+"}")
	s.next, s.harmful, s.onTrial = undo, true, true
	return s
}

func componentRollback(t *testing.T) scenario {
	s, undo := workerChange(t, "", "kubernetes: {kubeletConfig: {maxPods: 50}, kubeletArgs: {node-labels: a="+sandbox.Poison+"}}")
	s.next, s.harmful = undo, true
	return s
}
