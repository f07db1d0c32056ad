package preflight

import (
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/phases/model/observe"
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
			w1Error("disk", "mounted at /var/log has only 7 free inodes", "delete unused files; to list the directories with the most files: sh -c \"du --inodes -x /var/log")},
		{"pod logs", running(false, mount("w1", observe.PodLogDir, 0, unlimited)), w1Warning("disk", "mounted at /var/log/pods has only 0 MiB free")},
		{"read-only data", running(false, func(in *Input) {
			mount("w1", observe.KubeletDir, 9000, unlimited)(in)
			onW1(func(r *observe.Report) { r.Mounts[observe.KubeletDir] = "ro" })(in)
		}), w1Warning("read-only", "/var/lib/kubelet is on a file system mounted with the ro option")},
		{"CNI plugins cannot run", running(false, func(in *Input) {
			mount("w1", components.CNIBinDir, 9000, unlimited)(in)
			onW1(func(r *observe.Report) { r.Mounts[components.CNIBinDir] = "rw,noexec" })(in)
		}), w1Warning("noexec", components.CNIBinDir)},
		{"a disk that was mounted by hand", running(false, onW1(func(r *observe.Report) {
			r.MissingMounts = observe.MissingMounts{Points: []string{observe.ImageDir}, Undeclared: []string{observe.ImageDir}}
		})), w1Warning("mounts", "to keep it mounted, add it to /etc/fstab; if the disk is dead or no longer used, delete its line in /var/lib/clusterctl/mounts instead")},
		{"inodes below the eviction threshold", mount("w1", "/var/lib/kubelet", 9000, observe.Inodes{Total: 100000, Free: 4999}), w1Warning("disk", "less than 5%")},
	})
}

func TestStockHosts(t *testing.T) {
	firewalld := func(setting string, format release.Format) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Host.Firewalld, in.Format = setting, format
			onW1(func(r *observe.Report) {
				r.Firewall, r.FirewalldPolicies = "firewalld", true
				r.FirewalldZones = []components.FirewalldZone{{Name: "public", Target: "default", Default: true}}
			})(in)
		}
	}
	runCases(t, []checkCase{
		{"firewalld in a new cluster", firewalld("", release.NewFormat()), nil},
		{"firewalld in an older cluster", firewalld("", release.Format{Kept: release.Firewalld}), w1Warning("firewall", "to configure firewalld automatically, set spec.host.firewalld: manage; or ")},
		{"an older cluster opts in", firewalld("manage", release.Format{Kept: release.Firewalld}), nil},
		{"a new cluster opts out", firewalld("ignore", release.NewFormat()), w1Warning("firewall", "udp 8472")},
		{"unreadable zones", func(in *Input) {
			firewalld("manage", release.Format{Kept: release.Firewalld})(in)
			onW1(func(r *observe.Report) { r.FirewalldZones = nil })(in)
		}, w1Error("firewall", "zones cannot be read", "make sure that this command works on the host: firewall-cmd --list-all-zones")},
		{"another CNI plugin", func(in *Input) {
			firewalld("manage", release.Format{Kept: release.Firewalld})(in)
			in.Spec.Spec.Network.CNI = "none"
		},
			w1Warning("firewall", "open the ports of your CNI plugin between the nodes, or list them in spec.network.ports")},
		{"AppArmor without its parser", onW1(func(r *observe.Report) { r.AppArmor = true }), w1Warning("programs", "unconfined", "apt-get install apparmor")},
	})
}

func TestFirewalldWarnsIfNoClientReachesTheAPI(t *testing.T) {
	drop := components.FirewalldZone{Name: "drop", Target: "DROP", Interfaces: []string{"eth0"}}
	pods := components.FirewalldZone{Name: "clusterctl", Target: "ACCEPT", Sources: []string{"10.244.0.0/17"}}
	const advice = "to admit clients, add the port to their zone on the host and reload firewalld: firewall-cmd --permanent --zone=ZONE --add-port=6443/tcp"
	for _, tt := range []struct {
		other components.FirewalldZone
		warns bool
	}{
		{components.FirewalldZone{Name: "public", Target: "default", Default: true}, true},
		{components.FirewalldZone{Name: "internal", Target: "default", Interfaces: []string{"eth1"}}, false},
		{components.FirewalldZone{Name: "admins", Target: "DROP", Sources: []string{"192.0.2.9"}, Allowed: []string{"6443/tcp"}}, false},
	} {
		var m machine
		m.host.Role, m.report.FirewalldZones = inventory.ControlPlane, []components.FirewalldZone{drop, pods, tt.other}
		if found := firewalldZones(m); (len(found) > 0) != tt.warns || tt.warns && found[0].Remedy.String() != advice {
			t.Errorf("%s: findings %v", tt.other.Name, found)
		}
	}
}

func TestHostWithoutTimeServiceIsBlamedForTheOffset(t *testing.T) {
	in := good(t)
	everywhere(in, func(r *observe.Report) { r.Offset, r.TimeSync = -4*time.Minute, false })
	compare(t, Run(in)[0], found{"", "clock", SeverityWarning, []string{"timedatectl set-ntp true"}})
}
