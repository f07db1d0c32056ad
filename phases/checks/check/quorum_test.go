package check

import (
	"context"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestLostQuorumNamesTheStoppedMemberFirst(t *testing.T) {
	in := Input{Env: withPolicy(spec.Network{})}
	in.Cluster.Inventory.Hosts = append(in.Cluster.Inventory.Hosts, inventory.Host{Name: "cp-2", Role: inventory.ControlPlane})
	in.Observed.Reports = map[string]observe.Report{"cp-1": {}, "cp-2": {}}
	in.Cluster.Facts = resource.Facts{{Host: "cp-1", Kind: resource.KindUnit, Name: "etcd.service"}: {Active: true}}
	stopped := resource.Key{Host: "cp-2", Kind: resource.KindUnit, Name: "etcd.service"}
	in.Cluster.Facts[stopped] = resource.Fact{Failing: true}
	in.Hosts = host.NewPool(in.Cluster.Inventory, func(h inventory.Host) host.Host {
		f := hosttest.NewFake(h.Name)
		f.Handle(func(context.Context, host.Cmd) (host.Result, error) {
			return host.Result{Stdout: []byte(`{"level":"fatal","msg":"failed to commit tx","error":"no space left on device"}` + "\netcd.service: Failed\n")}, nil
		}, "journalctl")
		return f
	})
	const want = "etcd.service is not running; its last error was: \"failed to commit tx: no space left on device\"; " +
		"fix the cause and run: clusterctl up dev.yaml; if too many members are lost, restore the newest data: clusterctl etcd restore dev.yaml --from "
	const running = "to find the cause, read the etcd log: clusterctl ssh dev.yaml cp-1 --root -- journalctl --unit etcd --lines 50; fix the cause"
	if found := lostQuorum(t.Context(), in); len(found) != 2 || found[0].Host != "cp-2" || !strings.Contains(found[0].Text(), want) ||
		!strings.Contains(found[1].Text(), running) {
		t.Errorf("findings %v", found)
	}
	in.Cluster.Facts[stopped] = resource.Fact{}
	if found := lostQuorum(t.Context(), in); strings.Contains(found[0].Message, "last error") {
		t.Errorf("a stopped member has the error of an earlier start: %s", found[0].Message)
	}
}

func TestLostQuorumNamesExpiredCertificates(t *testing.T) {
	in := Input{Env: withPolicy(spec.Network{})}
	in.Cluster.Etcd.Condition = cluster.EtcdExpired
	in.Observed.Reports = map[string]observe.Report{"cp-1": {}}
	const want = "etcd has no quorum because its certificates have expired, so the Kubernetes API is unavailable; " +
		"to renew the certificates, run: clusterctl certs recover dev.yaml"
	if found := lostQuorum(t.Context(), in); len(found) != 1 || !strings.Contains(found[0].Text(), want) {
		t.Errorf("findings %v", found)
	}
}

func TestEtcdMajorityInOneZoneIsReported(t *testing.T) {
	for zones, want := range map[string]int{"a b c": 0, "a a b": 1, "a a a": 0, "a a b b c": 0} {
		e := withPolicy(spec.Network{})
		e.Cluster.Inventory.Hosts = nil
		for zone := range strings.FieldsSeq(zones) {
			e.Cluster.Inventory.Hosts = append(e.Cluster.Inventory.Hosts, inventory.Host{Role: inventory.ControlPlane, Place: inventory.Place{Zone: zone}})
		}
		if found := zoneMajority(t.Context(), e); len(found) != want {
			t.Errorf("zones %s: findings %v", zones, found)
		}
	}
}

func TestQuorumIsUnknownIfNoEtcdHostIsReachable(t *testing.T) {
	const want = "cannot determine whether etcd has a quorum: most etcd hosts are unreachable; " +
		"check the SSH connections first; if the hosts are lost, restore a backup: clusterctl etcd restore dev.yaml --from "
	in := Input{Env: withPolicy(spec.Network{})}
	in.Cluster.Etcd.Condition = cluster.EtcdUnknown
	if found := lostQuorum(t.Context(), in); len(found) != 1 || !strings.HasPrefix(found[0].Text(), want) {
		t.Errorf("findings %v", found)
	}
}
