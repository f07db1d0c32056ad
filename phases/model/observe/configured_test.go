package observe

import (
	"reflect"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/sandbox"
)

// foreign describes a host that has these files. Its systemctl says what a manager with a proxy does.
func foreign(t *testing.T, files map[string]string) Report {
	t.Helper()
	files["/bin/systemctl"] = "#!/bin/sh\ncase $* in *Version*) echo Version=252.38-1~deb12u1\n" +
		"echo 'Environment=LANG=C HTTPS_PROXY=http://u:secret@192.0.2.99:3128 NO_PROXY=localhost,.example.com' ;;\n" +
		"*) printf 'Id=nftables.service\\nUnitFileState=enabled\\n' ;; esac\n"
	files["/bin/dpkg"] = "#!/bin/sh\ncase $2 in *10-kubeadm.conf) echo 'kubeadm: /lib/systemd/system/kubelet.service.d/10-kubeadm.conf' ;; *) exit 1 ;; esac\n"
	files["/bin/modprobe"] = "#!/bin/sh\necho 'install /bin/false '\n" // kmod 30 names no module
	want := []resource.Resource{resource.Unit{Name: "kubelet.service"}, resource.Unit{Name: "kube-proxy.service"}, resource.Module{Name: "made_up"}}
	_, report, err := Host(t.Context(), sandbox.Bare(t, "h", files), want, true)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestFilesThatAreMergedWithOursAreRead(t *testing.T) {
	const kubeadm = "# of kubeadm\n[Service]\nEnvironment=\"A=b\" \\\n  C=d\nExecStart=\nExecStart=/usr/bin/kubelet $ARGS\n"
	const fragment = "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"
	got := foreign(t, map[string]string{
		fragment: kubeadm,
		"/usr/lib/systemd/system/kubelet.service.d/20-hidden.conf":  "[Service]\nUser=nobody\n",
		"/etc/systemd/system/kubelet.service.d/20-hidden.conf":      "->/dev/null",
		"/run/systemd/system/kube-.service.d/nice.conf":             "[Service]\nNice=5\n",
		"/etc/systemd/system/service.d/all.conf":                    "[Service]\nLimitCORE=0\n",
		"/etc/systemd/system/ssh.service.d/other.conf":              "[Service]\nExecStart=\n",
		"/etc/systemd/system/kubelet-exporter.service.d/other.conf": "[Service]\nExecStart=\n",
		"/etc/sysctl.d/99-sysctl.conf":                              "->../sysctl.conf",
		"/etc/sysctl.conf":                                          "# forwarding\n\nnet.ipv4.ip_forward=0\n",
		"/usr/lib/sysctl.d/50-default.conf":                         "-net.ipv4.conf.all.rp_filter = 2\n",
		"/usr/lib/sysctl.d/60-hidden.conf":                          "a.b = 1\n",
		"/etc/sysctl.d/60-hidden.conf":                              "",
		"/etc/cni/net.d/87-podman-bridge.conflist":                  `{"name":"podman","plugins":[{"type":"bridge"},{"type":"portmap"}]}`,
		"/etc/cni/net.d/05-old.conf":                                "{\n  \"type\": \"oldnet\"\n}\n",
		"/etc/cni/net.d/README":                                     "nothing",
		"/etc/containerd/conf.d/mirrors.toml":                       "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".registry.mirrors.\"docker.io\"]\nendpoint = [\"https://m\"]\n",
		"/etc/containerd/conf.d/gpu.toml":                           "version = 3\n# registry.mirrors are elsewhere\n",
		"/etc/modprobe.d/cis.conf":                                  "# hardened\ninstall made-up /bin/false\n",
		"/sys/fs/selinux/enforce":                                   "1",
		"/etc/nftables.conf":                                        "#!/usr/sbin/nft -f\n\nflush ruleset\n\ntable inet filter {\n}\n",
	})
	for _, c := range []struct {
		name      string
		got, want any
	}{
		{"drop-ins", got.DropIns, []DropIn{
			{Path: fragment, Package: "kubeadm", Units: []string{"kubelet.service"}, Settings: []Setting{
				{fragment, 3, "Environment", `"A=b" C=d`}, {fragment, 5, "ExecStart", ""}, {fragment, 6, "ExecStart", "/usr/bin/kubelet $ARGS"},
			}},
			{Path: "/etc/systemd/system/service.d/all.conf", Units: []string{"kubelet.service", "kube-proxy.service"},
				Settings: []Setting{{"/etc/systemd/system/service.d/all.conf", 2, "LimitCORE", "0"}}},
			{Path: "/run/systemd/system/kube-.service.d/nice.conf", Units: []string{"kube-proxy.service"},
				Settings: []Setting{{"/run/systemd/system/kube-.service.d/nice.conf", 2, "Nice", "5"}}},
		}},
		{"kernel settings", got.Sysctls, []SysctlFile{
			{"50-default.conf", []Setting{{"/usr/lib/sysctl.d/50-default.conf", 1, "-net.ipv4.conf.all.rp_filter", "2"}}},
			{"99-sysctl.conf", []Setting{{"/etc/sysctl.conf", 3, "net.ipv4.ip_forward", "0"}}},
		}},
		{"sysctl.conf", got.SysctlConf, []Setting{{"/etc/sysctl.conf", 3, "net.ipv4.ip_forward", "0"}}},
		{"pod networks", got.CNIConfigs, []CNIConfig{
			{"/etc/cni/net.d/05-old.conf", []string{"oldnet"}}, {"/etc/cni/net.d/87-podman-bridge.conflist", []string{"bridge", "portmap"}},
		}},
		{"mirrors of registries", got.Mirrors, []string{"/etc/containerd/conf.d/mirrors.toml"}},
		{"what keeps a module away", got.Blocked["made_up"], Setting{"/etc/modprobe.d/cis.conf", 2, "made_up", "/bin/false"}},
		{"systemd", got.Systemd, 252},
		{"SELinux", got.SELinux, true},
		{"proxies", got.Proxies, []string{"HTTPS_PROXY"}},
		{"what the proxy is not asked for", got.NoProxy, "localhost,.example.com"},
		{"rules that end all others", got.NFTFlush, "/etc/nftables.conf"},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s = %+v, want %+v", c.name, c.got, c.want)
		}
	}
}

func TestAHostWithNothingOfOthersHasNothingMerged(t *testing.T) {
	got := foreign(t, map[string]string{"/etc/nftables.conf": "table inet mine\ndelete table inet mine\n"})
	if len(got.DropIns)+len(got.Sysctls)+len(got.SysctlConf)+len(got.CNIConfigs) > 0 || got.NFTFlush != "" || got.SELinux {
		t.Errorf("report = %+v", got)
	}
}

func TestRedHatsUnitEndsAllOtherRules(t *testing.T) {
	const unit = `Id=nftables.service\nActiveState=active\nExecReload={ path=/sbin/nft ; argv[]=/sbin/nft flush ruleset; include "/etc/sysconfig/nftables.conf"; ; }\n`
	_, report, err := Host(t.Context(), sandbox.Bare(t, "h", map[string]string{
		"/bin/systemctl":                       "#!/bin/sh\ncase $* in *,ExecReload*) printf '" + unit + "' ;; esac\n",
		"/etc/systemd/system/nftables.service": "",
		"/etc/sysconfig/nftables.conf":         "table inet mine\n",
	}), nil, true)
	if err != nil || report.NFTFlush != NFTUnit {
		t.Errorf("%q, %v", report.NFTFlush, err)
	}
}

// TestAUnitThatRunsAnotherProgramIsNotAsItWasStarted: its file and its stamp are ours, and a drop-in was there when
// somebody started it again.
func TestAUnitThatRunsAnotherProgramIsNotAsItWasStarted(t *testing.T) {
	unit := resource.Unit{Name: "kubelet.service", Inputs: []string{"in"}}
	for program, want := range map[string]resource.Fact{
		"/opt/clusterctl/kubernetes/v1.37.4/kubelet": {Exists: true, Active: true, Digest: unit.Digest(), Enabled: true},
		"/usr/bin/kubelet":                           {Exists: true, Active: true, Enabled: true, Digest: resource.OtherProgram, Detail: "/usr/bin/kubelet"},
	} {
		facts, _ := parse("@\tunit\nId=kubelet.service\nActiveState=active\nUnitFileState=enabled\nMainPID=12\n" +
			"@\tfile\n/proc/12/cmdline:" + program + "\x00--config=/a\n" + stampPath("units", "kubelet.service") + ":" + unit.Digest() + "\n").
			facts([]resource.Resource{unit})
		if got := facts[unit.Key()]; got != want {
			t.Errorf("%s: %+v, want %+v", program, got, want)
		}
	}
}
