package status

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/phases/report/finding"
)

func TestStatusNamesTheFaultyMemberFirst(t *testing.T) {
	for want, bad := range map[string]Member{
		"the other members have a quorum, so repair the network between them and this host on TCP port 2380": {Name: "b", leaderless: true},
		"check the host's disk and network; if they work, restart the unit: clusterctl ssh s b ":             {Name: "b"},
	} {
		s := Status{Hosts: []Host{{Name: "b"}}, Etcd: []Member{{Name: "a", Healthy: true, knowsLeader: true}, bad},
			Problems: []finding.Finding{symptomf(finding.API, "a", "API server on a is not ready"), symptomf(finding.Etcd, "b", "etcd member b: fault")}}
		s.blameFaulty("s")
		if first := slices.MinFunc(s.Problems, byCause); first.Host != "b" || !strings.HasPrefix(first.Remedy.String(), want) {
			t.Errorf("the first problem is %+v, want %q", first, want)
		}
	}
}
