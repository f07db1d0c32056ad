package cluster_test

import (
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
)

func TestOnlyControlPlanesCorrectTheFormatRecord(t *testing.T) {
	base := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 5, ""), phasetest.NewSecrets(t))
	for host, counts := range map[string]bool{"cp-1": true, "worker-5": false} {
		desired, snapshot, request := troubled(base, phasetest.Installed(t, base))
		desired.Format.Kept = release.SELinux
		report := snapshot.Reports[host]
		report.Identity.Format = release.Format{Version: release.NewestFormat + 1}
		snapshot.Reports[host] = report
		c, err := cluster.Resolve(desired, snapshot, request)
		if err != nil {
			t.Fatal(err)
		}
		if (c.Format.Check() != nil) != counts || c.Format.Lacks(release.SELinux) == counts {
			t.Errorf("with the record of %s, the format is %+v", host, c.Format)
		}
	}
}
