//go:build e2e

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

func statusShowsHealth(t *testing.T, c *harness.Cluster) {
	c.AwaitNoProblems(t, "leader", harness.KubernetesVersion, harness.HAHosts[0], harness.HAHosts[4])
	s := harness.Decode[harness.StatusOutput](t, c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 0))
	if !s.Healthy() || len(s.Hosts) != len(harness.HAHosts) || len(s.Etcd) != len(harness.HAPlanes) || len(s.API) != len(harness.HAPlanes) {
		t.Errorf("status: %+v", s)
	}
	for _, m := range s.Etcd {
		if m.RaftIndex == 0 || m.DBSize == 0 || m.Version == "" {
			t.Errorf("etcd member %s: %+v", m.Name, m)
		}
	}
	checkup := harness.Decode[harness.DoctorOutput](t, c.CLI(t, "doctor", c.Spec, "-o", "json").Exits(t, 0))
	if len(checkup.Errors()) > 0 || len(checkup.Hosts) != len(harness.HAHosts) || checkup.Hosts[0].TimeSync != "machine" {
		t.Errorf("doctor: %+v", checkup)
	}
}
