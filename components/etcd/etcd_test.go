package etcd

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestEndpointsNameAllMembersTheNodesOwnFirst(t *testing.T) {
	var inv inventory.Inventory
	for i, name := range []string{"cp-1", "cp-2", "cp-3"} {
		inv.Hosts = append(inv.Hosts, inventory.Host{Name: name, Role: inventory.ControlPlane, Address: netip.AddrFrom4([4]byte{192, 0, 2, byte(11 + i)})})
	}
	inv.Hosts = append(inv.Hosts, inventory.Host{Name: "worker-1", Role: inventory.Worker, Address: netip.MustParseAddr("192.0.2.21")})
	const one, two, three = "https://192.0.2.11:2379", "https://192.0.2.12:2379", "https://192.0.2.13:2379"
	for i, want := range [][]string{{one, two, three}, {two, one, three}, {three, one, two}} {
		if got := Endpoints(components.Node{Spec: &spec.Cluster{}, Inventory: inv, Host: inv.Hosts[i]}); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", inv.Hosts[i].Name, got, want)
		}
	}
}

func TestQuotaIsWrittenInBytes(t *testing.T) {
	n := components.Node{Spec: &spec.Cluster{}}
	n.Spec.Spec.Etcd.Quota = "2Gi"
	args, err := Args(n)
	if err != nil || !slices.Contains(args, "--quota-backend-bytes=2147483648") {
		t.Errorf("error %v, arguments %q", err, args)
	}
	n.Spec.Spec.Etcd.Quota = "much"
	if _, err := Args(n); err == nil {
		t.Error("no error for a quota that is no quantity")
	}
}

// TestControlPlanesShareTheTimeBetweenTwoBackups, so that one member reads its disk at a time.
func TestControlPlanesShareTheTimeBetweenTwoBackups(t *testing.T) {
	n := components.Node{Spec: &spec.Cluster{}}
	n.Spec.Spec.Etcd.BackupEvery = "never"
	if ends, err := backups(n); len(ends) != 2 || ends[0].Key().Kind != resource.KindNoUnit || err != nil {
		t.Errorf("nobody wants backups: %v, %v", ends, err)
	}
	n.Spec.Spec.Etcd.BackupEvery = "1h"
	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		n.Inventory.Hosts = append(n.Inventory.Hosts, inventory.Host{Name: name, Role: inventory.ControlPlane})
	}
	for i, want := range []string{"900 Mon,Thu,Sun", "1800 Tue,Fri", "2700 Wed,Sat"} {
		want, nights, _ := strings.Cut(want, " ")
		n.Host = n.Inventory.Hosts[i]
		kept, err := backups(n)
		if err != nil || len(kept) != 9 {
			t.Fatal(kept, err)
		}
		if first := string(kept[1].(resource.File).Content); !strings.Contains(first, "sleep "+want+" ") {
			t.Errorf("%s: %s", n.Host.Name, first)
		}
		if timer := string(kept[3].(resource.File).Content); !strings.Contains(timer, "Wants=etcd-backup-first.service\n\n[Timer]\nOnUnitActiveSec=3600s\n") {
			t.Errorf("%s: %s", n.Host.Name, timer)
		}
		if timer := string(kept[7].(resource.File).Content); !strings.Contains(timer, "\nOnCalendar="+nights+" 02:30:00\n") {
			t.Errorf("%s: %s", n.Host.Name, timer)
		}
		if script := string(kept[0].(resource.File).Content); strings.Contains(script, "ETCDCTL") || !strings.Contains(script, components.Etcdctl+" snapshot save") {
			t.Errorf("%s: %s", n.Host.Name, script)
		}
	}
}
