package view

import (
	"bytes"
	"testing"

	"clusterctl/e2e/golden"
	"clusterctl/phases/clients/etcdapi"
)

func TestEtcdAsMetrics(t *testing.T) {
	s := EtcdStatus{Cluster: "dev", Members: []etcdapi.Health{
		{Name: "cp-1", Role: "leader", Version: "3.7.5", Bytes: 20 << 20, BytesInUse: 12 << 20, Quota: 8 << 30, SyncSeconds: 0.004, CommitSeconds: 0.008, LeaderChanges: 1},
		{Name: "cp-2", Role: "follower", Version: "3.7.5", Behind: 7, Alarms: []string{"NOSPACE"}},
		{Name: "cp-3", Role: "unreachable"},
	}, Findings: []Finding{{Severity: "error"}}}
	var b bytes.Buffer
	if err := (Output{W: &b, Format: Prometheus}).EtcdStatus(s); err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/etcd.prom", b.String())
}
