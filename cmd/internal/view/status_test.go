package view

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/provision/remedy"
)

func exampleStatus() Status {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.FixedZone("CET", 3600))
	return Status{
		At:                at,
		Cluster:           "dev",
		KubernetesVersion: "v1.37.4",
		UnfinishedRun:     remedy.Problemf("upgrade to v1.37.4, begun 2026-03-01 10:12, stopped in phase apiserver"),
		ProvenRestore:     &ProvenRestore{"cp-2", at.Add(-6 * time.Hour), 41, 12345},
		UnattendedUntil:   at.Add(540 * 24 * time.Hour), Rotations: []string{"service-account"},
		Hosts: []HostStatus{
			{"cp-1", "control-plane", "10.89.0.2", "yes", "Ready", "ok", "v1.37.4", "v1.37.4", "apiserver", at.Add(364*24*time.Hour + time.Hour), []status.Component{{Name: "etcd", OnDisk: "v3.7.5", Running: "v3.7.5", Wanted: "v3.7.5"}}, true, false},
			{"cp-2", "control-plane", "10.89.0.3", "yes", "NotReady", "2 faults", "v1.37.4", "v1.36.4", "etcd-peer", at.Add(-30 * time.Hour), []status.Component{{Name: "kubelet", OnDisk: "v1.36.4, v1.37.4", Running: "v1.36.4", Wanted: "v1.37.4"}}, false, false},
			{"worker-1", "worker", "worker-1.some.long.domain.example.org", "dial tcp 10.89.0.4:22: connect: connection refused", "", "", "", "", "", time.Time{}, nil, false, false},
		},
		Etcd: []status.Member{
			{Name: "cp-1", Leader: true, RaftIndex: 184467, DBSize: 1610612736, Quota: 8 << 30, Healthy: true, Version: "3.6.5", Alarms: nil, Health: "healthy"},
			{Name: "cp-2", Leader: false, RaftIndex: 184460, DBSize: 20 << 20, Quota: 8 << 30, Healthy: false, Version: "", Alarms: []string{"NOSPACE"}, Health: "unhealthy"},
		},
		API:       []status.Server{{Host: "cp-1", Readyz: "ok", Health: "healthy"}, {Host: "cp-2", Readyz: "etcd failed: reason withheld", Health: "unhealthy"}},
		VirtualIP: &status.VirtualIP{Address: "10.89.0.100", Holders: []string{"cp-1"}, Readyz: "ok", Health: "healthy"},
		Problems:  remedy.Problems{{Cause: "cp-2: the certificate etcd-peer ended 30 h ago", Steps: remedy.Do(`run "clusterctl certs rotate"`)}, {Cause: "worker-1 cannot be reached"}},
	}
}

func TestStatus(t *testing.T) {
	goldens(t, "status", func(o Output) error { return o.Status(exampleStatus()) }, "txt", "80.txt", "120.txt", "color.txt", "json")
}

func TestUnfinishedRotationShowsItsCommands(t *testing.T) {
	for name, want := range map[string]string{
		"ca":              "clusterctl certs rotate SPEC --ca cluster --rollback",
		"etcd-ca":         "clusterctl certs rotate SPEC --ca etcd --rollback",
		"front-proxy-ca":  "clusterctl certs rotate SPEC --ca front-proxy --rollback",
		"service-account": "clusterctl certs rotate SPEC --service-account-key --rollback",
		"encryption":      "clusterctl certs rotate SPEC --encryption-key --rollback",
	} {
		got := Output{Spec: "prod.yaml"}.statusText(Status{Rotations: []string{name}})
		if want = strings.Replace(want, "SPEC", "prod.yaml", 1); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestSilentEtcdMemberShowsNoValues(t *testing.T) {
	table := Output{}.etcdTable([]status.Member{{Name: "cp-1", Quota: 8 << 30}})
	if got, want := strings.Join(strings.Fields(table), " "), "cp-1 unhealthy - - - - -"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the row %q", got, want)
	}
}

func TestProof(t *testing.T) {
	goldens(t, "proof", func(o Output) error { return o.Proof(Proof{"dev", "cp-2", 184467, 12345, 120, 41, nil}) }, "txt", "json")
}

func TestStatusOfNothingYet(t *testing.T) {
	s := Status{At: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Cluster: "dev", KubernetesVersion: "v1.37.4"}
	goldens(t, "status-empty", func(o Output) error { return o.Status(s) }, "txt", "json")
}

func TestAnUpgradedHostShowsOnlyItsVersion(t *testing.T) {
	for running, want := range map[string]string{"v1.37.4": "v1.37.4", "v1.36.8": "v1.36.8, v1.37.4 (runs v1.36.8)"} {
		if got := versionCell("v1.36.8, v1.37.4", running); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUncheckedComponentsAreShownAsUnknown(t *testing.T) {
	s := Status{
		Hosts: []HostStatus{{Name: "cp-1", Reachable: "no", Node: unknown}},
		Etcd:  []status.Member{{Name: "cp-1", Health: unknown}},
		API:   []status.Server{{Host: "cp-1", Readyz: "host cannot be reached", Health: unknown}},
	}
	text := strings.Join(strings.Fields(Output{}.statusText(s)), " ")
	for _, want := range []string{"cp-1 unknown - - - - -", "cp-1 unknown (host cannot be reached)"} {
		if !strings.Contains(text, want) {
			t.Errorf("got %q, want the row %q", text, want)
		}
	}
	result, err := json.Marshal(s)
	want := []string{"", "0/1", "0/1 (1 unknown)", "0/1 (1 unknown)", "0/1 (1 unknown)", "-", "-", "0"}
	if got := StatusTable().Row(result); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	var metrics strings.Builder
	err = EtcdStatus{Cluster: "dev", Members: []etcdapi.Health{{Name: "cp-1", Role: "unreachable"}}}.gauges().write(Output{W: &metrics})
	if got := metrics.String(); err != nil || !strings.Contains(got, `clusterctl_etcd_member_checked{cluster="dev",member="cp-1"} 0`) || strings.Contains(got, "member_leads") {
		t.Errorf("metrics: %s, %v", got, err)
	}
}
