//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// driftIsRepaired has somebody change six things by hand, the last of which are everybody's rights.
func driftIsRepaired(t *testing.T, c *harness.Cluster) {
	const unitFile = "/etc/systemd/system/kube-scheduler.service"
	before := c.Processes(t, harness.HAHosts)
	c.Shell(t, harness.HAWorkers[0], "systemctl stop kube-proxy")
	c.Shell(t, harness.HAWorkers[1], "sysctl -q -w net.ipv4.ip_forward=0")
	c.Shell(t, harness.HAPlanes[0], "rm /usr/local/bin/kubectl")
	c.Shell(t, harness.HAPlanes[1], "echo '# by hand' >>"+unitFile)
	c.Kubectl(t, "label", "node", harness.HAWorkers[1], "clusterctl/pool-", "example.com/pool-")
	c.Kubectl(t, "delete", "clusterrolebinding", "clusterctl:admins")
	c.CLI(t, "status", c.Spec).Exits(t, 1).Says(t, "restore the admin role binding: clusterctl up "+c.Spec)

	steps := harness.Decode[harness.PlanOutput](t, c.CLI(t, "plan", c.Spec, "--detailed-exitcode", "-o", "json").Exits(t, 2)).Steps()
	for host, title := range map[string]string{
		harness.HAWorkers[0]: "kube-proxy", harness.HAWorkers[1]: "ip_forward", harness.HAPlanes[0]: "/usr/local/bin/kubectl", harness.HAPlanes[1]: unitFile,
	} {
		if !slices.ContainsFunc(steps[host], func(s harness.PlanStep) bool { return strings.Contains(s.Title, title) }) {
			t.Errorf("the plan for %s says nothing of %s: %+v", host, title, steps[host])
		}
	}
	if !slices.ContainsFunc(slices.Concat(steps[harness.HAWorkers[1]], steps[""]), func(s harness.PlanStep) bool { return s.Kind == "node" }) {
		t.Errorf("the plan says nothing of the labels of %s: %+v", harness.HAWorkers[1], steps)
	}
	if !slices.ContainsFunc(steps[""], func(s harness.PlanStep) bool { return strings.Contains(s.Title, "clusterctl:admins") }) {
		t.Errorf("the plan says nothing of who may do what: %+v", steps[""])
	}
	if len(steps[harness.HAPlanes[2]]) > 0 {
		t.Errorf("nothing was changed on %s, and the plan has %+v", harness.HAPlanes[2], steps[harness.HAPlanes[2]])
	}

	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if got := c.Shell(t, harness.HAWorkers[1], "cat /proc/sys/net/ipv4/ip_forward"); got != "1" {
		t.Errorf("ip_forward is %s", got)
	}
	if got := c.Shell(t, harness.HAPlanes[1], "grep -c 'by hand' "+unitFile+" || true"); got != "0" {
		t.Errorf("the unit file has still what was written by hand")
	}
	c.Shell(t, harness.HAPlanes[0], "kubectl version --client")
	if got := c.Kubectl(t, "get", "node", harness.HAWorkers[1], "--output", `jsonpath={.metadata.labels.clusterctl/pool} {.metadata.labels.example\.com/pool}`); got != "default default" {
		t.Errorf("labels of %s: %q", harness.HAWorkers[1], got)
	}
	allowed := []string{harness.HAWorkers[0] + "/kube-proxy", harness.HAPlanes[1] + "/kube-scheduler"}
	for _, unit := range harness.ChangedProcesses(t, before, c.Processes(t, harness.HAHosts)) {
		if !slices.Contains(allowed, unit) {
			t.Errorf("%s was restarted without a reason", unit)
		}
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
