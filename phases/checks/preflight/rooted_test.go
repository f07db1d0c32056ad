package preflight

import (
	"maps"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/sandbox"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
)

// droppingChain answers as nft 1.0.6 does behind "iptables -P FORWARD DROP", and keeps one rule.
const droppingChain = `#!/bin/sh
case "$*" in
  "list chains") printf 'table ip filter {\n\tchain FORWARD {\n\t\ttype filter hook forward priority filter; policy drop;\n\t}\n}\n' ;;
  "list table ip filter") printf 'table ip filter {\n\tchain FORWARD {\n\t\ttype filter hook forward priority filter; policy drop;\n'
    cat "$0.rule" 2>/dev/null; printf '\t}\n}\n' ;;
  "insert rule ip filter FORWARD "*) shift 5; echo "$*" >"$0.rule" ;;
esac
`

// TestWhatOthersLeftOnAHostIsFoundThere has the probe look at real files and judges what it reports.
func TestWhatOthersLeftOnAHostIsFoundThere(t *testing.T) {
	const dir = "/tmp"
	harmless := map[string]string{
		dir + "/web":  "LANG=C\n https_proxy='http://192.0.2.99:3128'\n",
		dir + "/none": "PROXY_ENABLED=\"no\"\nHTTP_PROXY=\"\"\n",
		"/etc/systemd/system/service.d/environment.conf":      "[Service]\nEnvironmentFile=-" + dir + "/none\nEnvironmentFile=\n",
		"/etc/systemd/system/containerd.service.d/proxy.conf": "[Service]\nEnvironment=HTTPS_PROXY=http://192.0.2.99:3128\n",
		"/etc/cni/net.d/87-podman-bridge.conflist":            `{"name":"podman","plugins":[{"type":"bridge"}]}`,
		"/usr/lib/sysctl.d/50-default.conf":                   "net.ipv4.ip_forward = 0\n",
	}
	for _, c := range []struct {
		check, file, text string
		remedy            string // a command, after which nothing is found
		words             []string
	}{
		{"", "/etc/motd", "nothing", "", nil},
		{"drop-ins", "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf",
			"[Service]\nExecStart=\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n",
			"mkdir -p /etc/systemd/system/kubelet.service.d && ln -s /dev/null /etc/systemd/system/kubelet.service.d/10-kubeadm.conf && systemctl daemon-reload",
			[]string{"10-kubeadm.conf", "kubelet.service", "ExecStart=/usr/bin/kubelet in line 3"}},
		{"drop-ins", "/etc/systemd/system/kubelet.service.d/own.conf", "[Service]\nUser=kube\n",
			"mv /etc/systemd/system/kubelet.service.d/own.conf /etc/systemd/system/kubelet.service.d/own.conf.off && systemctl daemon-reload",
			[]string{"own.conf", "User=kube in line 2"}},
		{"pod-network", "/etc/cni/net.d/05-old.conflist", `{"cniVersion":"0.3.1","name":"old","plugins":[{"type":"oldnet"}]}`, "mv /etc/cni/net.d/05-old.conflist /etc/cni/net.d/05-old.conflist.off",
			[]string{"05-old.conflist", "oldnet"}},
		{"sysctl", "/etc/sysctl.d/zzz-baseline.conf", "# hardened\nnet.ipv4.ip_forward = 0\n", "sed -i \"2 s/^/# /\" /etc/sysctl.d/zzz-baseline.conf",
			[]string{"net.ipv4.ip_forward", "line 2 of /etc/sysctl.d/zzz-baseline.conf"}},
		{"sysctl", "/etc/sysctl.conf", "net.ipv4.ip_forward = 0\n", "sed -i \"1 s/^/# /\" /etc/sysctl.conf",
			[]string{"sysctl --system", "line 1 of /etc/sysctl.conf"}},
		{"firewall", "/bin/nft", droppingChain,
			"nft insert rule ip filter FORWARD ip saddr 10.244.0.0/16 accept && nft insert rule ip filter FORWARD ip daddr 10.244.0.0/16 accept",
			[]string{"chain FORWARD in table ip filter"}},
		{"proxy", "/etc/systemd/system/service.d/proxy.conf", "[Service]\nEnvironmentFile = -" + dir + "/we*",
			"mkdir -p /etc/systemd/system/kubelet.service.d && ln -s /dev/null /etc/systemd/system/kubelet.service.d/proxy.conf && systemctl daemon-reload",
			[]string{"/etc/systemd/system/service.d/proxy.conf sets an HTTP proxy for all services", "to disable that file for kubelet.service only, run on the host: "}},
		{"static-pods", "/etc/kubernetes/manifests/vip.yaml", "kind: Pod\n", "", []string{"spec.host.staticPods"}},
	} {
		files := maps.Clone(harmless)
		files[c.file], files["/bin/systemctl"] = c.text, "#!/bin/sh\n"
		h := sandbox.Bare(t, "w1", files)
		look := func(want []found) {
			t.Helper()
			units := []resource.Resource{resource.Unit{Name: "kubelet.service"}, resource.Unit{Name: "containerd.service"}}
			_, report, err := observe.Host(t.Context(), h, units, true)
			if err != nil {
				t.Fatal(err)
			}
			runCases(t, []checkCase{{c.file, onW1(func(r *observe.Report) {
				r.DropIns, r.CNIConfigs, r.Sysctls, r.SysctlConf, r.Foreign = report.DropIns, report.CNIConfigs, report.Sysctls, report.SysctlConf, report.Foreign
				r.Dropping, r.ProxyFiles = report.Dropping, report.ProxyFiles
			}), want}})
		}
		if c.check == "" {
			look(nil)
			continue
		}
		look(w1Error(c.check, append(c.words, c.remedy)...))
		if c.remedy != "" {
			if _, err := h.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", "PATH=/usr/local/sbin:$PATH; " + c.remedy}}); err != nil {
				t.Fatal(err)
			}
			look(nil)
		}
	}
}

// TestAHostKeepsADefaultRouteFromAdvertisements: the kernel has it from these until it forwards, or for good. Where a program of the
// host handles them the kernel takes none, and the route stays.
func TestAHostKeepsADefaultRouteFromAdvertisements(t *testing.T) {
	accepts := func(device string) string { return "/proc/sys/net/ipv6/conf/" + device + "/accept_ra" }
	h := sandbox.Bare(t, "w1", map[string]string{
		"/bin/ip":         "#!/bin/sh\n[ \"$*\" != '-6 route show default proto ra' ] || printf 'default via fe80::1 dev %s proto ra metric 1024 pref medium\\n' eth0.7 eth0.7 eth1\n",
		"/bin/sysctl":     "#!/bin/sh\n[ \"$1\" = -w ] && echo \"${2#*=}\" >\"/proc/sys/${2%=*}\"\n",
		accepts("eth0.7"): "1", accepts("eth1"): "0", // as a shell reads them, which takes a byte at a time
	})
	look := func(services string, want []found) {
		t.Helper()
		_, report, err := observe.Host(t.Context(), h, nil, true)
		if err != nil {
			t.Fatal(err)
		}
		runCases(t, []checkCase{{services, func(in *Input) {
			in.Spec.Spec.Network.ServiceCIDR, in.Spec.Spec.Network.UpstreamDNS = services, []string{"2001:db8::53"}
			onW1(func(r *observe.Report) { r.Advertised = report.Advertised })(in)
		}, want}})
	}
	const do = "sysctl -w net/ipv6/conf/eth0.7/accept_ra=2"
	look("10.96.0.0/16", nil)
	look("fd00:96::/112", w1Error("default-route", "would remove the default route on eth0.7, because the route comes from IPv6 router advertisements", "run on the host: "+do+"; then persist the setting in /etc/sysctl.d or in the interface's configuration"))
	if _, err := h.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", "PATH=/usr/local/sbin:$PATH; " + do}}); err != nil {
		t.Fatal(err)
	}
	look("fd00:96::/112", nil)
}
