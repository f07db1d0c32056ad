package preflight

import (
	"testing"

	"clusterctl/components/linux"
	"clusterctl/phases/model/observe"
)

// member has w1 carry the cluster's identity, after damage.
func member(damage func(*Input)) func(*Input) {
	return func(in *Input) {
		damage(in)
		onW1(func(r *observe.Report) {
			r.Identity, r.IdentityText = linux.IdentityFile{Cluster: "dev", UID: "uid-1", Host: "w1", EtcdClusterID: "abc"}, "{}"
		})(in)
	}
}

func TestDropIns(t *testing.T) {
	merged := func(path, pkg, name, value string, units ...string) func(*Input) {
		return onW1(func(r *observe.Report) {
			r.DropIns = []observe.DropIn{{Path: path, Package: pkg, Units: units, Settings: []observe.Setting{
				{File: path, Line: 2, Name: name}, {File: path, Line: 3, Name: name, Value: value},
			}}}
		})
	}
	const kubeadm, own, all = "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf", "/etc/systemd/system/kubelet.service.d/a.conf", "/etc/systemd/system/service.d/a.conf"
	runs := func(damage func(*Input)) func(*Input) {
		return func(in *Input) {
			damage(in)
			onW1(func(r *observe.Report) { r.Running = map[string]string{"kubelet": "v1.37.4"} })(in)
		}
	}
	condition := merged(own, "", "ConditionPathExists", "/mnt/data", "kubelet.service")
	runCases(t, []checkCase{
		{"kubeadm's package", merged(kubeadm, "kubeadm", "ExecStart", "/usr/bin/kubelet --token=secret", "kubelet.service"),
			w1Error("drop-ins", kubeadm+" (of the package kubeadm) overrides the command of kubelet.service: ExecStart=/usr/bin/kubelet in line 3",
				"mkdir -p /etc/systemd/system/kubelet.service.d && ln -s /dev/null /etc/systemd/system/kubelet.service.d/10-kubeadm.conf && systemctl daemon-reload")},
		{"an administrator's user", merged(own, "", "User", "kube", "kubelet.service"), w1Error("drop-ins", "User=kube", "to disable that file, run on the host: sh -c \"mv "+own+" "+own+".off && systemctl daemon-reload\"")},
		{"of all services", merged(all, "", "ProtectSystem", "strict", "etcd.service", "kubelet.service"),
			w1Error("drop-ins", "ProtectSystem=strict", "/etc/systemd/system/etcd.service.d/a.conf && ", "/etc/systemd/system/kubelet.service.d/a.conf && ")},
		{"a condition", condition, w1Error("drop-ins", "ConditionPathExists=/mnt/data", "ignorePreflight: [drop-ins]")},
		{"a condition that holds", runs(condition), w1Warning("drop-ins", "ConditionPathExists=/mnt/data")},
		{"another command, running", runs(merged(own, "", "ExecStart", "/bin/x", "kubelet.service")), w1Error("drop-ins", "/bin/x")},
		{"an environment", merged("/etc/systemd/system/containerd.service.d/proxy.conf", "", "Environment", "HTTPS_PROXY=http://192.0.2.99:3128", "containerd.service"), nil},
		{"a limit", merged(own, "", "LimitNOFILE", "1000000", "kubelet.service"), nil},
		{"a memory limit", merged(own, "", "MemoryMax", "200M", "kubelet.service"), w1Warning("drop-ins", own+" limits the resources of kubelet.service: MemoryMax=200M")},
		{"systemctl set-property", merged("/etc/systemd/system.control/kubelet.service.d/50-TasksMax.conf", "", "TasksMax", "23", "kubelet.service"),
			w1Warning("drop-ins", "mv /etc/systemd/system.control/kubelet.service.d/50-TasksMax.conf ")},
		{"no memory limit", merged(own, "", "MemoryMax", "infinity", "kubelet.service"), nil},
		{"a restriction that is off", merged("/run/systemd/system/service.d/zzz-lxc-service.conf", "", "PrivateNetwork", "no", "kubelet.service"), nil},
		{"a proxy for all services", merged(all, "", "Environment", `"https_proxy=http://u:secret@192.0.2.99:3128"`, "containerd.service", "kubelet.service"),
			w1Error("proxy", all, "/etc/systemd/system/kubelet.service.d/a.conf")},
	})
}

func TestPodNetwork(t *testing.T) {
	has := func(cni string, configs ...observe.CNIConfig) func(*Input) {
		return func(in *Input) {
			in.Spec.Spec.Network.CNI = cni
			onW1(func(r *observe.Report) { r.CNIConfigs = configs })(in)
		}
	}
	old := observe.CNIConfig{Path: "/etc/cni/net.d/05-old.conflist", Plugins: []string{"oldnet", "portmap"}}
	ours := observe.CNIConfig{Path: "/etc/cni/net.d/10-flannel.conflist", Plugins: []string{"flannel"}}
	podman := observe.CNIConfig{Path: "/etc/cni/net.d/87-podman-bridge.conflist", Plugins: []string{"bridge"}}
	runCases(t, []checkCase{
		{"somebody switched the bridge off", onW1(func(r *observe.Report) { r.Off = []string{"cni0"} }),
			w1Error("pod-network", "cni0 is down", "run on the host: ip link set cni0 up")},
		{"the last cluster's", has("flannel", old, ours, podman),
			w1Error("pod-network", old.Path, "calls oldnet, portmap", "CNI configuration 10-flannel.conflist", "run on the host: mv "+old.Path)},
		{"one that is broken", has("flannel", observe.CNIConfig{Path: "/etc/cni/net.d/00.conf"}), w1Error("pod-network", "cannot be read")},
		{"podman's", has("flannel", ours, podman), nil},
		{"a network that the user brings", has("none", old), nil},
		{"podman's before a preset", has("cilium", observe.CNIConfig{Path: "/etc/cni/net.d/05-cilium.conflist"}, podman),
			w1Warning("pod-network", "before the DaemonSet kube-system/cilium", "run on the host: mv "+podman.Path)},
	})
}

func TestKernelSettingsAfterTheNextBoot(t *testing.T) {
	file := func(name string, settings ...string) observe.SysctlFile {
		f := observe.SysctlFile{Name: name}
		for i := 0; i < len(settings); i += 2 {
			f.Settings = append(f.Settings, observe.Setting{File: "/etc/sysctl.d/" + name, Line: i/2 + 1, Name: settings[i], Value: settings[i+1]})
		}
		return f
	}
	has := func(files ...observe.SysctlFile) func(*Input) {
		return onW1(func(r *observe.Report) { r.Sysctls = files })
	}
	const forward, all = "net.ipv4.ip_forward", "net.ipv4.conf.all.forwarding"
	conf := []observe.Setting{{File: "/etc/sysctl.conf", Line: 28, Name: forward, Value: "0"}}
	wins := func(words ...string) []found {
		return w1Error("sysctl", append(words, "must be 1, but line ", "would change it to 0")...)
	}
	// What the first nine lead to was seen with systemd-sysctl 252 and sysctl 4.0.2.
	runCases(t, []checkCase{
		{"a baseline that sorts behind", has(file("zzz-baseline.conf", "a.b", "2", forward, "0")),
			wins(forward, "after the next boot", "line 2 of /etc/sysctl.d/zzz-baseline.conf",
				"run on the host: sed -i \"2 s/^/# /\" /etc/sysctl.d/zzz-baseline.conf")},
		{"one that sorts before", has(file("99-baseline.conf", forward, "0")), nil},
		{"the same by its other name", has(file("zzz-baseline.conf", all, "0")), wins("zzz-baseline.conf")},
		{"written with slashes, and allowed to fail", has(file("zzz-baseline.conf", "-net/ipv4/ip_forward", "0 # hardened")), wins("zzz-baseline.conf")},
		{"a pattern for what nobody names", has(file("zzz-baseline.conf", "net.ipv4.conf.*.forwarding", "0")), wins("zzz-baseline.conf")},
		{"a pattern that leaves it out", has(file("zzz-baseline.conf", "net.ipv4.conf.*.forwarding", "0", "-"+all, "")), nil},
		{"a pattern for what we name", has(file("zzz-baseline.conf", "net.ipv4.ip_f*", "0")), nil},
		{"a repeated value keeps its first place", has(file("50-a.conf", forward, "1"), file("60-b.conf", all, "0")), wins("60-b.conf")},
		{"sysctl.conf, which only sysctl --system reads", onW1(func(r *observe.Report) { r.SysctlConf = conf }),
			wins("after the next \"sysctl --system\"", "line 28 of /etc/sysctl.conf")},
		{"sysctl.conf, which a link has the boot read", onW1(func(r *observe.Report) {
			r.SysctlConf, r.Sysctls = conf, []observe.SysctlFile{{Name: "zzz-sysctl.conf", Settings: conf}}
		}), wins("after the next boot", "/etc/sysctl.conf")},
		{"a package's file", onW1(func(r *observe.Report) {
			r.Sysctls = []observe.SysctlFile{{Name: "zzz-x.conf", Settings: []observe.Setting{{File: "/usr/lib/sysctl.d/zzz-x.conf", Line: 7, Name: "net.bridge.bridge-nf-call-iptables", Value: "0"}}}}
		}), wins("net.bridge.bridge-nf-call-iptables", "override the file with a corrected copy by running this on the host: sh -c 'sed \"7 s/^/# /\" /usr/lib/sysctl.d/zzz-x.conf > /etc/sysctl.d/zzz-x.conf'")},
		{"others that say the same, and our own", has(file("zz-clusterctl.conf", forward, "1"), file("zzz-docker.conf", forward, "1")), nil},
	})
}

func TestProxyOfAllServices(t *testing.T) {
	has := onW1(func(r *observe.Report) { r.Proxies, r.NoProxy = []string{"HTTPS_PROXY", "HTTP_PROXY"}, "localhost" })
	runCases(t, []checkCase{
		{"on a new host", has,
			w1Warning("proxy", "HTTPS_PROXY, HTTP_PROXY", "no action needed, because containerd pulls images through the proxy")},
		{"on a host of ours", member(has), nil},
	})
}

func TestRulesThatEndAllOthers(t *testing.T) {
	runCases(t, []checkCase{
		{"Debian's file", onW1(func(r *observe.Report) { r.NFTFlush = "/etc/nftables.conf" }),
			w1Warning("ruleset", "/etc/nftables.conf", "reload of nftables.service", "edit the file to flush only the tables that it defines; even after that edit, do not restart nftables.service")},
		{"Red Hat's unit", onW1(func(r *observe.Report) { r.NFTFlush = observe.NFTUnit }),
			w1Warning("ruleset", "its ExecReload= command contains \"flush ruleset\"", "override the unit's ExecReload= setting so that it does not flush the ruleset")},
	})
}
