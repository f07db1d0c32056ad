package preflight

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/addon"
	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// found is what a case must find: on which host, in which check, how bad, and words of message
// and remedy.
type found struct {
	host, check string
	severity    Severity
	words       []string
}

type checkCase struct {
	name   string
	damage func(*Input)
	want   []found
}

// onW1 breaks one worker's report.
func onW1(edit func(*observe.Report)) func(*Input) { return on("w1", edit) }

func on(name string, edit func(*observe.Report)) func(*Input) {
	return func(in *Input) { change(*in, name, edit) }
}

func w1Error(check string, words ...string) []found {
	return []found{{"w1", check, SeverityError, words}}
}

func w1Warning(check string, words ...string) []found {
	return []found{{"w1", check, SeverityWarning, words}}
}

func runCases(t *testing.T, cases []checkCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			in := good(t)
			c.damage(&in)
			got := Run(in)
			if len(got) != len(c.want) {
				t.Fatalf("findings = %v, want %v", got, c.want)
			}
			for i, w := range c.want {
				compare(t, got[i], w)
			}
		})
	}
}

func compare(t *testing.T, got Finding, want found) {
	t.Helper()
	if got.Host != want.host || got.Check != want.check || got.Severity != want.severity {
		t.Errorf("finding = %+v, want %+v", got, want)
	}
	if len(got.Remedy) == 0 {
		t.Errorf("%v has no remedy", got)
	}
	for _, word := range want.words {
		if !strings.Contains(got.String(), word) {
			t.Errorf("finding %q does not say %q", got, word)
		}
	}
}

func TestAccess(t *testing.T) {
	lost := func(name string, err error) func(*Input) {
		return func(in *Input) {
			delete(in.Reports, name)
			in.Errors[name] = fmt.Errorf("observe: %w", err)
		}
	}
	down := &host.UnreachableError{Host: "w1", Addr: "192.0.2.12:22", Err: errors.New("no route to host"), Remedy: remedy.Do("switch it on"), Cause: host.NoAnswer}
	locked := &host.UnreachableError{Host: "cp1", Addr: "192.0.2.11:22", Err: errors.New("login as root refused"), Remedy: remedy.Do("add the key")}
	sudo := &host.UnreachableError{Host: "w1", Addr: "192.0.2.12:22", Err: fmt.Errorf("sudo needs a password: %w", host.ErrPrivilege), Remedy: remedy.Do("set sudoPassword")}
	fresh := func(in *Input) { in.ClusterUID, in.EtcdClusterID = "", "" }
	skipped := func(in *Input) { in.Hosts = map[string]cluster.HostStatus{"w1": {Scope: cluster.Excluded}} }
	runCases(t, []checkCase{
		{"worker away in the first run", func(in *Input) { fresh(in); lost("w1", down)(in) }, w1Error("reachable", "192.0.2.12:22", "no route to host", "switch it on")},
		{"worker away later is omitted", func(in *Input) { lost("w1", down)(in); skipped(in) }, w1Warning("reachable", "no route to host", "this run skips the host")},
		{"worker refuses sudo", func(in *Input) { lost("w1", sudo)(in); skipped(in) }, w1Warning("privilege", "sudo needs a password", "this run skips the host")},
		{"control plane away", lost("cp1", down),
			[]found{{"cp1", "reachable", SeverityError, []string{"no route to host", "switch it on", "if it is lost: clusterctl replace clusters/dev.yaml cp1"}}}},
		{"control plane away without a quorum", func(in *Input) {
			lost("cp1", down)(in)
			in.IfLost = func(inventory.Host) *remedy.Repair {
				return remedy.Run(remedy.Restore, remedy.Do("restore"), remedy.Command{"RESTORE"})
			}
		}, []found{{"cp1", "reachable", SeverityError, []string{"etcd has no quorum without this host", "RESTORE"}}}},
		{"no host answers: our own link is cut, and none is to be replaced", func(in *Input) {
			for _, name := range []string{"cp1", "w1", "w2"} {
				lost(name, down)(in)
			}
			for _, f := range Run(*in) {
				if strings.Contains(f.String(), "clusterctl replace") {
					t.Error(f)
				}
			}
		}, []found{{"cp1", "reachable", SeverityError, nil}, {"w1", "reachable", SeverityError, nil}, {"w2", "reachable", SeverityError, nil}}},
		{"control plane that is alive is not to be replaced", func(in *Input) {
			lost("cp1", locked)(in)
			for _, f := range Run(*in) {
				if strings.Contains(f.String(), "clusterctl replace") {
					t.Error(f)
				}
			}
		}, []found{{"cp1", "reachable", SeverityError, []string{"login as root refused", "add the key"}}}},
		{"answer cut short", lost("cp1", errors.New("cp1: the response was truncated")), []found{{"cp1", "reachable", SeverityError, []string{"truncated"}}}},
		{"nobody asked", func(in *Input) { delete(in.Reports, "cp1") },
			[]found{{"cp1", "reachable", SeverityError, []string{"state is unknown", "check that the host is running and reachable over SSH"}}}},
		{"sudo wants a password on all hosts at once", func(in *Input) {
			for _, name := range []string{"cp1", "w1", "w2"} {
				lost(name, sudo)(in)
			}
		}, []found{{"cp1", "privilege", SeverityError, []string{"sudo needs a password", "set sudoPassword"}}, {"w1", "privilege", SeverityError, nil}, {"w2", "privilege", SeverityError, nil}}},
		{"not root", onW1(func(r *observe.Report) { r.UID = "1000" }),
			w1Error("privilege", "uid 1000", "log in as root, or allow the login user to run all commands with sudo")},
		{"sshd forwards nothing", onW1(func(r *observe.Report) {
			r.Forwarding = []observe.Forwarding{{Setting: "allowtcpforwarding", Value: "no", Where: "/etc/ssh/sshd_config.d/00-hard.conf:1"}}
		}), w1Error("forwarding", "AllowTcpForwarding no (/etc/ssh/sshd_config.d/00-hard.conf:1)", `set AllowTcpForwarding local in the sshd configuration and run: sh -c "systemctl reload ssh || systemctl reload sshd"`)},
		{"the key is restricted", onW1(func(r *observe.Report) { r.Forwarding = []observe.Forwarding{{Setting: "key"}} }),
			w1Error("forwarding", "the SSH key's options",
				"in authorized_keys, add \"port-forwarding\" after \"restrict\", and remove \"no-port-forwarding\" and \"permitopen\"",
				"; if you log in with an SSH certificate, request one that permits port forwarding")},
		{"an API that is down is no host", func(in *Input) { in.Errors[""] = errors.New("query the API: refused") }, nil},
	})
}

func TestIdentity(t *testing.T) {
	as := func(name string, id linux.IdentityFile) func(*Input) {
		return on(name, func(r *observe.Report) { r.Identity, r.IdentityText = id, "{...}" })
	}
	ours := linux.IdentityFile{Cluster: "dev", UID: "uid-1", Host: "w1", EtcdClusterID: "abc"}
	with := func(edit func(*linux.IdentityFile)) func(*Input) {
		id := ours
		edit(&id)
		return as("w1", id)
	}
	runCases(t, []checkCase{
		{"state lost, hosts alive", func(in *Input) { in.ClusterUID, in.EtcdClusterID = "", ""; as("w1", ours)(in) },
			w1Error("identity", "state is missing", "cluster dev", "uid uid-1", "abc",
				"restore the state directory (clusters/.clusterctl/dev) from a copy or from the machine that last ran \"up\"")},
		{"another cluster's host", with(func(id *linux.IdentityFile) { id.Cluster, id.UID = "prod", "uid-9" }), w1Error("identity", "another cluster", "prod", "uid-9", "or delete the other cluster first")},
		{"another cluster's host, no state", func(in *Input) {
			in.ClusterUID = ""
			with(func(id *linux.IdentityFile) { id.Cluster, id.UID = "prod", "uid-9" })(in)
		}, w1Error("identity", "prod", "uid-9")},
		{"another cluster of this name", with(func(id *linux.IdentityFile) { id.UID = "uid-9" }), w1Error("identity", "same name", "uid-9", "uid-1")},
		{"another host of ours", with(func(id *linux.IdentityFile) { id.Host = "cp1" }),
			w1Error("identity", "host cp1 of cluster dev, not w1", "check the host's address in the spec")},
		{"a copy of another host", func(in *Input) {
			original := ours
			original.Host = "cp1"
			as("cp1", original)(in)
			as("w1", original)(in)
			onW1(func(r *observe.Report) { r.MachineID = "copy" })(in)
		}, w1Error("identity", "is a copy of host cp1, which responds at its own address", "shut down the copy")},
		{"one that had left", with(func(id *linux.IdentityFile) { id.Host = "cp3" }),
			w1Error("identity", "host cp3 of cluster dev, not w1", "to add this machine back to the cluster, name it cp3 in the spec; otherwise check the address")},
		{"another etcd cluster", func(in *Input) {
			as("w1", ours)(in)
			onW1(func(r *observe.Report) { r.EtcdClusterID = "def" })(in)
		}, w1Error("identity", "etcd cluster def", "abc", "restore the state directory that matches the etcd data on the host; if there is none, update this one from the hosts: clusterctl state recover ")},
		{"an etcd cluster that never started", with(func(id *linux.IdentityFile) { id.EtcdClusterID = "def" }), nil},
		{"broken file alone", onW1(func(r *observe.Report) { r.IdentityText = "{" }), w1Error("identity", "/var/lib/clusterctl/identity.json", "if you are sure that w1 belongs to this cluster, run the following on the host as root, then retry: sh -c 'mkdir -p ", "uid-1")},
		{"programs alone", onW1(func(r *observe.Report) { r.Traces = []string{"unit kubelet.service"} }), w1Error("identity", "unit kubelet.service", "if you are sure that w1 belongs")},
		{"programs alone, no state", func(in *Input) {
			in.ClusterUID = ""
			onW1(func(r *observe.Report) { r.Traces = []string{"unit kubelet.service"} })(in)
		}, w1Error("identity", "unit kubelet.service", "remove the host from the spec")},
	})
}

// TestAHostOfOursWithoutItsIdentityIsOurs: what runs and lies there is no other cluster's, whichever file was lost.
func TestAHostOfOursWithoutItsIdentityIsOurs(t *testing.T) {
	authority := func(text string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(text)}))
	}
	lost := func(identity, ca string) func(*Input) {
		return func(in *Input) {
			in.ClusterCA = authority("ours")
			onW1(func(r *observe.Report) {
				r.IdentityText, r.CA, r.Traces = identity, ca, []string{"unit kubelet.service"}
				r.Foreign = []string{"/etc/kubernetes/kubelet.conf", "/run/containerd/containerd.sock"}
				r.Listening = everyAddress(22, 10250)
			})(in)
		}
	}
	runCases(t, []checkCase{
		{"lost", lost("", authority("ours")), nil},
		{"cut off", lost("{", authority("ours")), nil},
		{"while the authority is replaced", lost("", authority("next")+authority("ours")), nil},
	})
	in := good(t)
	lost("", authority("other"))(&in)
	if found := Run(in); len(found) == 0 || found[0].Check != "identity" || !strings.Contains(found[0].Message, "unit kubelet.service") ||
		!strings.Contains(found[0].Remedy.String(), "if the host belongs to this cluster, restore the state directory (clusters/.clusterctl/dev)") {
		t.Errorf("another cluster's host: %v", found)
	}
}

func TestForeignData(t *testing.T) {
	holds := func(etcdID string, paths ...string) func(*Input) {
		return onW1(func(r *observe.Report) { r.Foreign, r.EtcdClusterID = paths, etcdID })
	}
	runCases(t, []checkCase{
		{"another cluster's etcd member", holds("cdf818194e3a8c32", "/var/lib/etcd/member"), w1Error("foreign", "/var/lib/etcd/member", "cluster cdf818194e3a8c32", "k3s-uninstall.sh, ...); the host was not changed")},
		{"our own etcd member without the identity file", holds("abc", "/var/lib/etcd/member"), nil},
		{"kubeadm", holds("", "/etc/kubernetes/manifests/kube-apiserver.yaml"), w1Error("foreign", "remove the host from the spec, or clean the host with the other cluster's tool (kubeadm reset")},
		{"k3s", holds("", "/var/lib/rancher/k3s"), w1Error("foreign", "k3s")},
		{"k0s", holds("", "/var/lib/k0s"), w1Error("foreign", "k0s")},
		{"Docker", holds("", "/usr/lib/systemd/system/containerd.service", "/usr/lib/systemd/system/docker.service"),
			w1Error("runtime", "/usr/lib/systemd/system/docker.service", "remove the packages (containerd, containerd.io")},
		{"a containerd that was started by hand", holds("", "/run/containerd/containerd.sock"), w1Error("runtime", "/run/containerd/containerd.sock")},
		{"mirrors in the former way", onW1(func(r *observe.Report) { r.Mirrors = []string{"/etc/containerd/conf.d/m.toml"} }),
			w1Error("runtime", "mirror settings in /etc/containerd/conf.d/m.toml", "move the mirror settings to spec.registries")},
		{"our own containerd", func(in *Input) {
			holds("", "/run/containerd/containerd.sock")(in)
			onW1(func(r *observe.Report) {
				r.Identity, r.IdentityText = linux.IdentityFile{Cluster: "dev", UID: "uid-1", Host: "w1", EtcdClusterID: "abc"}, "{...}"
			})(in)
		}, nil},
	})
}

func TestSystem(t *testing.T) {
	runCases(t, []checkCase{
		{"not Linux", onW1(func(r *observe.Report) { r.OSType = "FreeBSD" }),
			w1Error("os", "FreeBSD", "use a Linux host with systemd")},
		{"no distribution", onW1(func(r *observe.Report) { r.OS = nil }), w1Warning("os", "cannot identify", "check that /etc/os-release exists")},
		{"unknown distribution", onW1(func(r *observe.Report) { r.OS = map[string]string{"ID": "void", "PRETTY_NAME": "Void Linux"} }), w1Warning("os", "Void Linux")},
		{"derived distribution", onW1(func(r *observe.Report) { r.OS = map[string]string{"ID": "ubuntu", "ID_LIKE": "debian"} }), nil},
		{"family that is not tested", onW1(func(r *observe.Report) {
			r.OS = map[string]string{"ID": "rocky", "ID_LIKE": "rhel centos fedora", "PRETTY_NAME": "Rocky Linux 9.4"}
		}),
			w1Warning("os", "not tested on Rocky Linux 9.4", "try a non-production host first")},
		{"other processor", onW1(func(r *observe.Report) { r.Arch = "aarch64" }),
			w1Error("architecture", "arm64", "amd64", "build a bundle for this architecture: clusterctl bundle build --kubernetes v1.38.0 --arch arm64")},
		{"a processor that nothing is built for", onW1(func(r *observe.Report) { r.Arch = "riscv64" }),
			w1Error("architecture", "riscv64", "use hosts with architecture amd64 or arm64")},
		{"same processor by its other name", func(in *Input) {
			in.Archs = []string{"arm64"}
			everywhere(*in, func(r *observe.Report) { r.Arch = "aarch64" })
		}, nil},
		{"bundle not known", func(in *Input) {
			in.Archs = []string{""}
			everywhere(*in, func(r *observe.Report) { r.Arch = "aarch64" })
		}, nil},
		{"no systemd", onW1(func(r *observe.Report) { r.Init, r.Systemd = "runit", 0 }),
			w1Error("systemd", "runit", "use a host that runs systemd")},
		{"old systemd", onW1(func(r *observe.Report) { r.Systemd = 244 }),
			w1Error("systemd", "244", "245", "upgrade the operating system")},
		{"oldest systemd", onW1(func(r *observe.Report) { r.Systemd = 245 }), nil},
		{"program missing", onW1(func(r *observe.Report) { r.Programs = r.Programs[:len(r.Programs)-1] }),
			w1Error("programs", "useradd", "apt-get install passwd")},
		{"kernel too old for nftables", onW1(func(r *observe.Report) { r.Kernel = "5.4.0-150-generic" }),
			w1Error("kernel", "5.4.0-150-generic", "nftables", "5.13", "set spec.network.kubeProxy: iptables, which disables NetworkPolicy enforcement")},
		{"the same kernel with iptables", func(in *Input) {
			in.Spec.Spec.Network.KubeProxy = "iptables"
			onW1(func(r *observe.Report) { r.Kernel = "5.4.0-150-generic" })(in)
		}, nil},
		{"oldest kernel for nftables", onW1(func(r *observe.Report) { r.Kernel = "5.13.0" }), nil},
		{"the same of a distribution", onW1(func(r *observe.Report) { r.Kernel = "5.13.0-570.el9_6.x86_64" }), nil},
		{"kernel of another age", func(in *Input) {
			in.Spec.Spec.Network.KubeProxy = "none"
			onW1(func(r *observe.Report) { r.Kernel = "3.10.0-1160.el7.x86_64" })(in)
		}, w1Error("kernel", "3.10.0", "4.18", "upgrade the operating system")},
		{"kernel without a number", onW1(func(r *observe.Report) { r.Kernel = "custom" }),
			w1Warning("kernel", `"custom"`, "compare the output of uname -r with docs/reference/support-matrix.md")},
	})
}

func TestCgroups(t *testing.T) {
	v1 := func(r *observe.Report) { r.CgroupV2 = false }
	at := func(version string, ignore ...string) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Kubernetes.Version, in.Spec.Spec.Host.IgnorePreflight = version, ignore
			onW1(v1)(in)
		}
	}
	runCases(t, []checkCase{
		{"v1 is refused from 1.35 on", at("1.35.4"), w1Error("cgroup", "cgroup v1", "1.35.4", "boot the host with systemd.unified_cgroup_hierarchy=1; or, to configure the kubelet to accept cgroup v1, set spec.host.ignorePreflight: [cgroup]")},
		{"v1 is refused by its candidates", at("1.35.0-rc.1"), w1Error("cgroup", "cgroup v1", "1.35.0-rc.1")},
		{"v1 is accepted before", at("1.34.4"),
			w1Warning("cgroup", "1.35", "boot with systemd.unified_cgroup_hierarchy=1 before you upgrade to Kubernetes 1.35")},
		{"v1 accepted aloud", at("1.37.4", "cgroup"), w1Warning("cgroup", "1.37.4")},
		{"v1 in a container", onW1(func(r *observe.Report) { v1(r); r.Container = "oci" }),
			w1Warning("cgroup", "cgroup v1", "no action needed for testing; production hosts should use")},
		{"v1 in a container that is installed", onW1(func(r *observe.Report) {
			v1(r)
			r.Container, r.Identity, r.IdentityText = "oci", linux.IdentityFile{Cluster: "dev", UID: "uid-1", Host: "w1", EtcdClusterID: "abc"}, "{...}"
		}), nil},
		{"no memory controller", onW1(func(r *observe.Report) { r.Controllers = []string{"cpu", "cpuset", "pids"} }),
			w1Error("cgroup", "missing: memory", "enable them on the kernel command line (for example, cgroup_enable=memory) and reboot")},
		{"no memory controller in a container", onW1(func(r *observe.Report) {
			r.Controllers, r.Container = []string{"cpu", "cpuset", "pids"}, "oci"
		}), w1Error("cgroup", "missing: memory", "this host is a container, so delegate these controllers from the machine that runs the container")},
	})
}

func TestModulesAndPrograms(t *testing.T) {
	lacks := func(name string) func(*Input) {
		return onW1(func(r *observe.Report) { r.Modules = map[string]string{name: observe.ModuleAbsent} })
	}
	without := func(program string) func(*observe.Report) {
		return func(r *observe.Report) {
			programs := []string{}
			for _, p := range r.Programs {
				if p != program {
					programs = append(programs, p)
				}
			}
			r.Programs = programs
		}
	}
	network := func(cni, proxy string, edit func(*observe.Report)) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Network.CNI, in.Spec.Spec.Network.KubeProxy = cni, proxy
			onW1(edit)(in)
		}
	}
	noIPVS := func(r *observe.Report) {
		r.Modules = map[string]string{"ip_vs": observe.ModuleAbsent, "ip_vs_rr": "loadable"}
	}
	runCases(t, []checkCase{
		{"overlay", lacks("overlay"), w1Error("overlay", "overlay", "apt-get install linux-image-amd64")},
		{"overlay, which a baseline blocks", func(in *Input) {
			lacks("overlay")(in)
			onW1(func(r *observe.Report) {
				r.Blocked = map[string]observe.Setting{"overlay": {File: "/etc/modprobe.d/cis.conf", Line: 3, Name: "overlay", Value: "/bin/false"}}
			})(in)
		}, w1Error("overlay", "line 3 of /etc/modprobe.d/cis.conf makes modprobe run /bin/false", "run on the host: sed -i \"3 s/^/# /\" /etc/modprobe.d/cis.conf")},
		{"bridge filter", lacks("br_netfilter"), w1Error("br_netfilter")},
		{"conntrack", lacks("nf_conntrack"), w1Error("conntrack")},
		{"vxlan", lacks("vxlan"), w1Error("vxlan")},
		{"vxlan in a container", func(in *Input) { lacks("vxlan")(in); onW1(func(r *observe.Report) { r.Container = "oci" })(in) },
			w1Error("vxlan", "this host is a container, so load the module on the machine that runs the container: modprobe vxlan")},
		{"vxlan without flannel", func(in *Input) { in.Spec.Spec.Network.CNI = "none"; lacks("vxlan")(in) }, nil},
		{"no nft", onW1(func(r *observe.Report) { r.NFT = "" }),
			w1Error("nftables", "nft", "missing", "apt-get install nftables", "; or rebuild the bundle on Debian or Ubuntu to include nft: clusterctl bundle build --kubernetes v1.38.0")},
		{"old nft", onW1(func(r *observe.Report) { r.NFT = "1.0.0" }), w1Error("nftables", "1.0.0", "1.0.1")},
		{"oldest nft", onW1(func(r *observe.Report) { r.NFT = "1.0.1" }), nil},
		{"no nf_tables", lacks("nf_tables"), w1Error("nftables", "nf_tables")},
		{"nft for policies", func(in *Input) {
			in.Spec.Spec.Network.NetworkPolicies = "enforce"
			network("flannel", "iptables", func(r *observe.Report) { r.NFT = "" })(in)
		}, w1Error("nftables", "networkPolicies: enforce", "apt-get install nftables")},
		{"nft for the tunnel filter", func(in *Input) {
			in.Spec.Spec.Network.NetworkPolicies = "ignore"
			network("flannel", "iptables", func(r *observe.Report) { r.NFT = "" })(in)
		}, w1Error("nftables", "network.cni: flannel", "apt-get install nftables")},
		{"no nft while the defaults that need it are pending", func(in *Input) {
			in.Spec.Spec.Network.EnforcementPending, in.Format.Pending = true, release.TunnelFilter
			network("flannel", "iptables", func(r *observe.Report) { r.NFT = "" })(in)
		}, nil},
		{"port of a network of one's own", func(in *Input) {
			in.Spec.Spec.Network.CNI, in.Spec.Spec.Network.DaemonSet = "none", "kube-system/cilium"
			onW1(func(r *observe.Report) { r.Listening = everyAddress(9879) })(in)
		}, w1Error("ports", "port 9879", "cilium")},
		{"no nft needed", network("none", "iptables", func(r *observe.Report) { r.NFT = "" }), nil},
		{"iptables mode", network("none", "iptables", without("iptables")), w1Error("iptables", "kubeProxy: iptables")},
		{"flannel beside no proxy", network("flannel", "none", without("iptables")),
			w1Error("iptables", "cni: flannel", "apt-get install iptables")},
		{"flannel beside nftables", network("flannel", "nftables", without("iptables")), nil},
		{"no ip_vs", network("flannel", "ipvs", noIPVS), w1Error("ipvs", "ip_vs", "; set spec.network.kubeProxy: nftables, or install")},
		{"runtimes of others", func(in *Input) {
			in.Spec.Spec.RuntimeClasses = []spec.RuntimeClass{{Name: "gvisor", Type: "io.containerd.runsc.v1"},
				{Name: "nvidia", Type: spec.RuncShim, BinaryPath: "/usr/bin/nvidia-container-runtime", NodeSelector: map[string]string{"gpu": "nvidia"}},
				{Name: "second", Type: spec.RuncShim, BinaryPath: "/usr/sbin/runc"}, {Name: "plain", Type: spec.RuncShim}}
			onW1(func(r *observe.Report) { r.Programs = append(slices.Clone(r.Programs), "/usr/sbin/runc") })(in)
		}, []found{
			{"w1", "runtime-classes", SeverityWarning, []string{"RuntimeClass gvisor cannot start: the binary containerd-shim-runsc-v1 is missing; install the binary, or set a nodeSelector for gvisor in spec.runtimeClasses"}},
			{"w2", "runtime-classes", SeverityWarning, []string{"gvisor"}}, {"w2", "runtime-classes", SeverityWarning, []string{"second cannot start: the binary /usr/sbin/runc"}},
		}},
		{"no ipset", network("flannel", "ipvs", without("ipset")),
			w1Error("ipvs", "ipset is missing from the host and the bundle", "apt-get install ipset")},
	})
}

func TestSwap(t *testing.T) {
	has := func(container string, entries ...string) func(*Input) {
		return onW1(func(r *observe.Report) { r.Swap, r.Container = entries, container })
	}
	const active, fstab, zram = "active /dev/sda2 partition 999 0 -2", "fstab UUID=1 none swap sw 0 0", "unit dev-zram0.swap"
	runCases(t, []checkCase{
		{"now and at boot", has("", active, fstab, zram),
			w1Warning("swap", "active now: /dev/sda2;", "at boot: fstab UUID=1 none swap sw 0 0, unit dev-zram0.swap", "no action needed, because swap will be disabled automatically")},
		{"only at boot", has("", zram), w1Warning("swap", "active now: none", "dev-zram0.swap")},
		{"a container cannot disable it", has("oci", active),
			w1Error("swap", "/dev/sda2", "disable swap on the container's host machine (swapoff -a)")},
		{"a container's fstab means nothing", has("oci", fstab), nil},
		{"allowed", func(in *Input) { in.Spec.Spec.Host.Swap = "allow"; has("oci", active, fstab)(in) }, nil},
	})
}

func TestCapacity(t *testing.T) {
	onCP := func(edit func(*observe.Report)) func(*Input) { return on("cp1", edit) }
	free := func(kib int64) func(r *observe.Report) {
		return func(r *observe.Report) { r.DiskFreeKiB = map[string]int64{"/var/lib": kib, "/opt": kib} }
	}
	const need = (400*12/10 + 1024) * 1024 // KiB
	pressed := func(kib int64, uid string) func(*Input) {
		return func(in *Input) {
			onW1(func(r *observe.Report) {
				r.DiskKiB = map[string]int64{observe.ImageDir: 100 << 20}
				r.DiskFreeKiB[observe.ImageDir], r.DiskMount[observe.ImageDir] = kib, "/"
			})(in)
			in.ClusterUID = uid
		}
	}
	runCases(t, []checkCase{
		{"control plane's memory", onCP(func(r *observe.Report) { r.MemoryKiB = 1699 * 1024 }),
			[]found{{"cp1", "memory", SeverityError, []string{"1699 MiB", "1700 MiB", "give the host more memory"}}}},
		{"control plane's least memory", onCP(func(r *observe.Report) { r.MemoryKiB = 1700 * 1024 }), nil},
		{"worker's memory", onW1(func(r *observe.Report) { r.MemoryKiB = 699 * 1024 }), w1Error("memory", "worker", "700 MiB")},
		{"one processor", onCP(func(r *observe.Report) { r.CPUs = 1 }),
			[]found{{"cp1", "cpus", SeverityWarning, []string{"give the host at least 2 CPUs"}}}},
		{"one processor is enough for a worker", onW1(func(r *observe.Report) { r.CPUs = 1 }), nil},
		{"disk full", onW1(free(300 * 1024)),
			w1Error("disk", "mounted at / has only 300 MiB free", "1.5 GiB is needed for /opt, /var/lib", "free up space on that file system, or enlarge it")},
		{"disk just too small", onW1(free(need - 1)), w1Error("disk")},
		{"disk just large enough", onW1(free(need)), nil},
		{"disk with all of it installed", func(in *Input) {
			in.Installed = map[string]int64{"w1": in.Need}
			onW1(free(1100 * 1024))(in)
		}, nil},
		{"two small disks", onW1(func(r *observe.Report) {
			free(1024)(r)
			r.DiskMount = map[string]string{"/var/lib": "/var", "/opt": "/opt"}
		}), []found{{"w1", "disk", SeverityError, []string{"mounted at /opt has"}}, {"w1", "disk", SeverityError, []string{"mounted at /var has", "needed for /var/lib"}}}},
		{"small file system for the binaries", onW1(func(r *observe.Report) {
			r.DiskMount["/opt/clusterctl"], r.DiskFreeKiB["/opt/clusterctl"] = "/mnt/binaries", 1024
		}), w1Error("disk", "mounted at /mnt/binaries has only 1 MiB free", "needed for /opt/clusterctl")},
		{"too full for pods", pressed(14<<20, ""), w1Error("disk", "mounted at / would have only 13.6 GiB of 100.0 GiB free after the installation", "15%", "15.0 GiB", "DiskPressure")},
		{"too full for pods later", pressed(14<<20, "uid"), w1Warning("disk", "14.0 GiB of 100.0 GiB", "DiskPressure")},
		{"just enough for pods", pressed(15<<20, "uid"), nil},
		{"a host in a container, whose disk is that of others", func(in *Input) {
			pressed(14<<20, "")(in)
			onW1(func(r *observe.Report) { r.Container = "docker" })(in)
		}, nil},
		{"nothing said", onW1(func(r *observe.Report) { r.DiskFreeKiB = nil }),
			w1Warning("disk", "/opt", "check with: df /var/lib /opt")},
		{"slow disk", onCP(func(r *observe.Report) { r.DiskSync = 31 * time.Millisecond }),
			[]found{{"cp1", "disk-speed", SeverityWarning, []string{"takes 31 ms", "less than 10", "move /var/lib/etcd to a dedicated or faster disk"}}}},
		{"slow disk of a worker", onW1(func(r *observe.Report) { r.DiskSync = 31 * time.Millisecond }), nil},
		{"noexec", onW1(func(r *observe.Report) { r.Mounts = map[string]string{"/opt": "rw,nosuid,noexec"} }),
			w1Error("noexec", "/opt", "remount the file system without noexec, and remove that option from /etc/fstab")},
		{"read-only", onW1(func(r *observe.Report) { r.Mounts = map[string]string{"/etc": "ro,relatime"} }),
			w1Error("read-only", "/etc", "remount the file system read-write; if the root file system is read-only by design")},
	})
}

func TestClocks(t *testing.T) {
	off := func(d time.Duration) func(*observe.Report) {
		return func(r *observe.Report) { r.Offset, r.Clock = d, now.Add(d) }
	}
	all := func(d time.Duration) func(*Input) {
		return func(in *Input) { everywhere(*in, off(d)) }
	}
	runCases(t, []checkCase{
		{"operator 4 minutes ahead of all hosts", all(-4 * time.Minute),
			[]found{{"", "clock", SeverityWarning, []string{"4m0s behind", "correct the local machine's clock"}}}},
		{"one host 10 minutes behind the others", onW1(off(-10 * time.Minute)),
			w1Error("clock", "10m0s behind", "exceeds the limit of 30s", "check that the time service can reach its servers on UDP port 123; with systemd-timesyncd: timedatectl timesync-status; with chrony")},
		{"the same without a time service", onW1(func(r *observe.Report) { off(-10 * time.Minute)(r); r.TimeSync = false }), []found{
			{"w1", "clock", SeverityError, []string{"enable time synchronization: timedatectl set-ntp true"}}, {"w1", "time-sync", SeverityWarning, nil}}},
		{"host in 2012", onW1(func(r *observe.Report) {
			r.Clock = time.Date(2012, 1, 1, 0, 0, 7, 0, time.UTC)
			r.Offset = r.Clock.Sub(now)
		}), w1Error("clock", "2012-01-01", "never set")},
		{"all hosts an hour behind", all(-time.Hour), []found{{"cp1", "clock", SeverityError, []string{"1h0m0s behind", "correct the local machine's clock, because the hosts agree with each other; if that clock is right, check"}}, {"w1", "clock", SeverityError, nil}, {"w2", "clock", SeverityError, nil}}},
		{"host 10 seconds ahead", onW1(off(10 * time.Second)), w1Warning("clock", "10s ahead")},
		{"host 1 second ahead", onW1(off(time.Second)), nil},
		{"slow answer is no offset", onW1(func(r *observe.Report) { r.Offset, r.OffsetError = 3*time.Second, 4*time.Second }), nil},
		{"hosts that drift apart both ways", func(in *Input) {
			on("w1", off(20*time.Second))(in)
			on("w2", off(-20*time.Second))(in)
		}, []found{{"w1", "clock", SeverityError, []string{"20s ahead"}}, {"w2", "clock", SeverityError, []string{"20s behind"}}}},
		{"no time service", onW1(func(r *observe.Report) { r.TimeSync = false }),
			w1Warning("time-sync", "install chrony, or enable systemd-timesyncd")},
		{"a container has the machine's clock", onW1(func(r *observe.Report) { r.TimeSync, r.Container = false, "oci" }), nil},
	})
}

func TestNames(t *testing.T) {
	runCases(t, []checkCase{
		{"another name", onW1(func(r *observe.Report) { r.Hostname = "ip-192-0-2-12" }),
			w1Warning("hostname", "ip-192-0-2-12", "optionally run: hostnamectl set-hostname w1")},
		{"full name in capitals", onW1(func(r *observe.Report) { r.Hostname = "W1.example.com" }), nil},
		{"one name twice", onW1(func(r *observe.Report) { r.Hostname = "w2" }), []found{
			{"w1", "hostname", SeverityError, []string{"w2", "w1, w2",
				"give each host a unique hostname: hostnamectl set-hostname NAME"}}, {"w1",
				"hostname", SeverityWarning, nil}, {"w2", "hostname", SeverityError, nil}}},
		{"no machine id", onW1(func(r *observe.Report) { r.MachineID = "" }), w1Error("machine-id", "/etc/machine-id")},
		{"machine id of a first boot", onW1(func(r *observe.Report) { r.MachineID = "uninitialized" }), w1Error("machine-id")},
		{"clones", func(in *Input) {
			change(*in, "w1", func(r *observe.Report) { r.MachineID = in.Reports["w2"].MachineID })
		}, []found{
			{"w1", "machine-id", SeverityError, []string{"w1, w2", "generate a new ID: sh -c \"rm -f /etc/machine-id"}}, {"w2",
				"machine-id", SeverityError, nil}}},
	})
}

func TestAddress(t *testing.T) {
	moved := func(r *observe.Report) {
		r.Nets = []observe.Net{{Interface: "eth0", Prefix: netip.MustParsePrefix("192.0.2.77/24")}}
		r.Addresses = "eth0 192.0.2.77/24"
	}
	leased := func(r *observe.Report) { r.Nets[0].Dynamic = true }
	runCases(t, []checkCase{
		{"host came back with another address", onW1(func(r *observe.Report) {
			moved(r)
			r.Identity, r.IdentityText = linux.IdentityFile{Cluster: "dev", UID: "uid-1", Host: "w1"}, "{...}"
		}), w1Error("address", "expected 192.0.2.12, has eth0 192.0.2.77/24", "restore the host's address")},
		{"new host behind another address", onW1(moved),
			w1Error("address", "expected 192.0.2.12", "in the spec, set the host's privateAddress to an address that the other hosts can reach")},
		{"control plane by DHCP", on("cp1", leased),
			[]found{{"cp1", "address", SeverityWarning, []string{"192.0.2.11", "reserve the address in the DHCP server"}}}},
		{"worker by DHCP", onW1(leased), nil},
		{"unreadable", onW1(func(r *observe.Report) { r.Nets = nil }), w1Warning("address", "check with: ip -o addr show scope global")},
	})
}

func TestPorts(t *testing.T) {
	listens := func(ports ...uint16) func(*observe.Report) {
		return func(r *observe.Report) {
			r.Listening = everyAddress(ports...)
			r.Listeners = map[netip.AddrPort]string{everyAddress(10250)[0]: "python3"}
		}
	}
	at := func(addrs ...string) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Addons.DNS.Cache = "node"
			onW1(func(r *observe.Report) {
				for _, a := range addrs {
					r.Listening = append(r.Listening, netip.MustParseAddrPort(a))
				}
			})(in)
		}
	}
	runCases(t, []checkCase{
		{"kubelet's port", onW1(listens(22, 10250)),
			w1Error("ports", "port 10250 is in use by python3", "kubelet needs it", "stop the process that uses the port; find it with: ss -Hltnp sport = :10250")},
		{"API server's port on a control plane", on("cp1", listens(6443)), []found{{"cp1", "ports", SeverityError, []string{"6443", "kube-apiserver"}}}},
		{"API server's port on a worker", onW1(listens(6443)), nil},
		{"no proxy, no port of it", func(in *Input) { in.Spec.Spec.Network.KubeProxy = "none"; onW1(listens(10256))(in) }, nil},
		{"a DNS cache beside systemd's resolver", at("127.0.0.53:53", "127.0.0.54:53"), nil},
		{"a DNS cache beside another server", at("127.0.0.53:53", "192.0.2.12:53"), w1Error("ports", "port 53", "the DNS cache needs it")},
		{"what listens on the host alone, in the way of a kubelet", at("127.0.0.1:10250"), w1Error("ports", "port 10250")},
		{"a web server beside traefik", func(in *Input) {
			in.Spec.Spec.Addons.Ingress = "traefik"
			everywhere(*in, listens(80)) // on the control plane no traefik runs
		}, []found{{"w1", "ports", SeverityError, []string{"port 80 is in use", "traefik needs it"}}, {"w2", "ports", SeverityError, nil}}},
	})
}

// TestAnAddOnThatIsToComeFindsItsPortsFree, also on hosts that are ours already: what listens there is not the add-on.
func TestAnAddOnThatIsToComeFindsItsPortsFree(t *testing.T) {
	in := good(t)
	in.Spec.Spec.Addons.DNS.Cache, in.Spec.Spec.Addons.Ingress = "node", "traefik"
	member(onW1(func(r *observe.Report) { r.Listening = everyAddress(22, 53, 80, 10250) }))(&in)
	in.Facts = resource.Facts{}
	var got []string
	for _, f := range Run(in) {
		got = append(got, f.Message)
	}
	if want := []string{"port 53 is in use, and the DNS cache needs it", "port 80 is in use, and traefik needs it"}; !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
	restore := in
	restore.Restores = true
	if got := Run(restore); len(got) != 0 {
		t.Errorf("a restore, which has no facts of add-ons, found %v", got)
	}
	addons, err := addon.Of(in.Spec, 3)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addons {
		for _, o := range a.Objects {
			in.Facts[o.Key()] = resource.Fact{Exists: true}
		}
	}
	if got := Run(in); len(got) != 0 {
		t.Errorf("found where the add-ons run: %v", got)
	}
}

func TestResolver(t *testing.T) {
	const file, resolved = "/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"
	conf := func(files map[string][]string) func(*Input) {
		return onW1(func(r *observe.Report) { r.ResolvConf = files })
	}
	lines := func(l ...string) map[string][]string { return map[string][]string{file: l} }
	runCases(t, []checkCase{
		{"stub with the real list beside it", conf(map[string][]string{file: {"nameserver 127.0.0.53", "search ."}, resolved: {"nameserver 192.0.2.53"}}), nil},
		{"stub without another file", conf(lines("nameserver 127.0.0.53")),
			w1Error("resolver", "127.0.0.53", "loopback", "set spec.network.upstreamDNS to real name servers")},
		{"IPv6 loopback", conf(lines("nameserver ::1")), w1Error("resolver", "::1")},
		{"stub, but upstream servers are named", func(in *Input) {
			in.Spec.Spec.Network.UpstreamDNS = []string{"192.0.2.53"}
			conf(lines("nameserver ::1"))(in)
		}, nil},
		{"broken link", func(in *Input) {
			in.Spec.Spec.Network.UpstreamDNS = []string{"192.0.2.53"}
			onW1(func(r *observe.Report) { r.ResolvConf, r.NoResolvConf = nil, true })(in)
		}, w1Error("resolver", "is missing or is a broken link", "restore the file, or start the service that writes it")},
		{"no server", conf(lines("search example.com")), w1Error("resolver", "no name server")},
		{"four servers", conf(lines("nameserver 192.0.2.1", "nameserver 192.0.2.2", "nameserver 192.0.2.3", "nameserver 192.0.2.4")),
			w1Warning("resolver", "4 name servers", "first 3", "list at most three name servers")},
		{"cluster's domain as search domain", conf(lines("nameserver 192.0.2.1", "search example.com Cluster.Local.")),
			w1Error("resolver", "cluster.local", "set another spec.network.clusterDomain, or remove the search domain from /etc/resolv.conf")},
		{"the same where pods run, which have the cluster's domain", func(in *Input) {
			on("cp1", func(r *observe.Report) { r.Domain = "cluster.local" })(in)
			conf(lines("nameserver 192.0.2.1", "search cluster.local"))(in)
		}, w1Error("resolver", "; remove the search domain from /etc/resolv.conf")},
		{"cluster's domain under a search domain", conf(lines("nameserver 192.0.2.1", "search local")), w1Error("resolver", `search domain "local"`)},
		{"inside another cluster", conf(lines("nameserver 192.0.2.1", "search svc.cluster.local")), w1Warning("resolver", "svc.cluster.local")},
		{"not a suffix of labels", conf(lines("nameserver 192.0.2.1", "search ter.local")), nil},
		{"wildcard record", onW1(func(r *observe.Report) { r.Wildcards = []string{"example.com"} }), w1Warning("resolver", "example.com", "has a wildcard record", "remove the domain from the resolver's configuration")},
	})
}

func TestInotify(t *testing.T) {
	local := func(instances, watches, hosts int) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Provider = spec.Provider{Local: &spec.Local{}}
			template, address := in.Reports["w1"], in.Inventory.Hosts[1].Address
			for i := len(in.Inventory.Hosts); i < hosts; i++ {
				h, r := in.Inventory.Hosts[1], template
				address = address.Next()
				h.Name, h.Address = fmt.Sprintf("x%d", i), address.Next()
				r.Hostname, r.MachineID = h.Name, h.Name
				r.Nets = []observe.Net{{Interface: "eth0", Prefix: netip.PrefixFrom(h.Address, 24)}}
				in.Inventory.Hosts, in.Reports[h.Name] = append(in.Inventory.Hosts, h), r
			}
			everywhere(*in, func(r *observe.Report) { r.Container, r.Inotify, r.InotifyWatches = "oci", instances, watches })
		}
	}
	runCases(t, []checkCase{
		{"eight hosts on one kernel with 128 instances", local(128, 1<<20, 8), []found{{"", "inotify", SeverityWarning,
			[]string{"fs.inotify.max_user_instances is 128", "160",
				"raise the limit: sysctl -w fs.inotify.max_user_instances=512", "/etc/sysctl.d"}}}},
		{"three hosts on it", local(128, 1<<20, 3), nil},
		{"few watches", local(1024, 8192, 3), []found{{"", "inotify", SeverityWarning, []string{"max_user_watches", "24576"}}}},
		{"a machine of its own", onW1(func(r *observe.Report) { r.Inotify = 64 }), w1Warning("inotify", "64", "128")},
	})
}

// TestAClusterWhoseStateIsLostIsNotToBeRemoved: its hosts have this program's units, and no other tool's.
func TestAClusterWhoseStateIsLostIsNotToBeRemoved(t *testing.T) {
	in := good(t)
	in.ClusterUID = ""
	onW1(func(r *observe.Report) {
		r.Foreign, r.Traces = []string{"/etc/kubernetes/kubelet.conf"}, []string{"unit kubelet.service"}
		r.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("lost")}))
	})(&in)
	f := only(t, Run(in))
	if !strings.Contains(f.Remedy.String(), ".clusterctl/dev) from a copy") || strings.Contains(f.Remedy.String(), "reset") {
		t.Errorf("%s; %s", f.Message, f.Remedy)
	}
}

// TestAHostOfAnotherClusterGetsNoAdviceThatBreaksIt: its ports, devices and files are that cluster's.
func TestAHostOfAnotherClusterGetsNoAdviceThatBreaksIt(t *testing.T) {
	in := good(t)
	onW1(func(r *observe.Report) {
		r.Foreign, r.Devices = []string{"/etc/kubernetes/kubelet.conf"}, []string{"cni0", "cali0"}
		r.Listening = everyAddress(22, 10250)
	})(&in)
	for _, f := range Run(in) {
		if f.Check != "foreign" {
			t.Errorf("%s: %s; %s", f.Check, f.Message, f.Remedy)
		}
	}
}
