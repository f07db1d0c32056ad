//go:build soak

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// rebootRunsACommand reboots the holder of the virtual IP. The command disconnects systemd's clients, as an upgrade of libc does.
func rebootRunsACommand(t *testing.T, c *harness.Cluster) {
	name := awaitHolder(t, c, vipPlanes, vipPlanes)
	const boot = "cut -d' ' -f22 /proc/1/stat"
	before := c.Shell(t, name, boot)

	c.CLI(t, "reboot", c.Spec, name, "--yes", "--run", "systemctl daemon-reexec; echo 'E: no space'; exit 100").
		Exits(t, 1).Says(t, "exit code 100", "E: no space")
	if c.Shell(t, name, boot) != before {
		t.Fatal("the host was rebooted although the command failed")
	}

	c.CLI(t, "reboot", c.Spec, name, "--yes", "--run", "systemctl daemon-reexec && systemctl daemon-reload && echo finished >/root/patched").Exits(t, 0)
	_ = c.Host(name).Close() // The connection leads to the previous boot.
	if c.Shell(t, name, boot) == before {
		t.Error("the host was not rebooted")
	}
	if got := c.Shell(t, name, "cat /root/patched && rm /root/patched"); got != "finished" {
		t.Errorf("the command wrote %q", got)
	}
	if cordoned := c.Kubectl(t, "get", "node", name, "--output", "jsonpath={.spec.unschedulable}"); cordoned != "" {
		t.Errorf("unschedulable is %s", cordoned)
	}
	awaitHolder(t, c, vipPlanes, planesOtherThan(name))
	c.AwaitHealthy(t)
}
