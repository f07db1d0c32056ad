package preflight

import (
	"testing"
	"time"

	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/phases/observe"
	"clusterctl/provision/inventory"
)

func TestEachDataFileSystemIsChecked(t *testing.T) {
	mount := func(host, dir string, freeMiB int64, inodes observe.Inodes) func(*Input) {
		return on(host, func(r *observe.Report) {
			r.DiskMount[dir], r.DiskFreeKiB[dir], r.Inodes = dir, freeMiB<<10, map[string]observe.Inodes{dir: inodes}
		})
	}
	running := func(installs bool, damage func(*Input)) func(*Input) {
		return func(in *Input) {
			damage(in)
			in.Installs = func(inventory.Host) bool { return installs }
			everywhere(*in, func(r *observe.Report) {
				r.Identity, r.IdentityText = linux.IdentityFile{Cluster: "dev", UID: "uid-1", Host: r.Host}, "{...}"
			})
		}
	}
	var unlimited observe.Inodes // as btrfs reports them
	etcd := []string{"mounted at /var/lib/etcd has only 3 MiB free", "etcd crashes"}
	runCases(t, []checkCase{
		{"etcd of a new host", mount("cp1", "/var/lib/etcd", 3, unlimited), []found{{"cp1", "disk", SeverityError, etcd}}},
		{"etcd of a running host", running(true, mount("cp1", "/var/lib/etcd", 3, unlimited)), []found{{"cp1", "disk", SeverityWarning, etcd}}},
		{"a worker has no etcd", mount("w1", "/var/lib/etcd", 3, unlimited), nil},
		{"nothing to install", running(false, mount("w1", "/opt", 560, unlimited)), w1Warning("disk", "560 MiB")},
		{"an upgrade", running(true, mount("w1", "/opt", 560, unlimited)), w1Error("disk", "560 MiB")},
		{"no inodes", mount("w1", "/var/log", 9000, observe.Inodes{Total: 65536, Free: 7}),
			w1Error("disk", "mounted at /var/log has only 7 free inodes", "delete unused files; to list the directories with the most files: du --inodes -x /var/log")},
		{"inodes below the eviction threshold", mount("w1", "/var/lib/kubelet", 9000, observe.Inodes{Total: 100000, Free: 4999}), w1Warning("disk", "less than 5%")},
	})
}

func TestStockHosts(t *testing.T) {
	firewalld := func(setting string, format release.Format) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Host.Firewalld, in.Format = setting, format
			onW1(func(r *observe.Report) { r.Firewall, r.FirewalldPolicies = "firewalld", true })(in)
		}
	}
	runCases(t, []checkCase{
		{"firewalld in a new cluster", firewalld("", release.NewFormat()), nil},
		{"firewalld in an older cluster", firewalld("", release.Format{}), w1Warning("firewall", "to configure firewalld automatically, set spec.host.firewalld: manage; or ")},
		{"an older cluster opts in", firewalld("manage", release.Format{}), nil},
		{"a new cluster opts out", firewalld("ignore", release.NewFormat()), w1Warning("firewall", "udp 8472")},
		{"another CNI plugin", func(in *Input) { firewalld("manage", release.Format{})(in); in.Spec.Spec.Network.CNI = "none" },
			w1Warning("firewall", "open the ports of your CNI plugin between the nodes")},
		{"AppArmor without its parser", onW1(func(r *observe.Report) { r.AppArmor = true }), w1Warning("programs", "unconfined", "apt-get install apparmor")},
	})
}

func TestHostWithoutTimeServiceIsBlamedForTheOffset(t *testing.T) {
	in := good(t)
	everywhere(in, func(r *observe.Report) { r.Offset, r.TimeSync = -4*time.Minute, false })
	compare(t, Run(in)[0], found{"", "clock", SeverityWarning, []string{"timedatectl set-ntp true"}})
}
