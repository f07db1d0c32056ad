package preflight

import (
	"slices"
	"testing"

	"clusterctl/components"
	"clusterctl/components/netfilter"
	"clusterctl/phases/model/observe"
)

func TestRemediesNameTheDistributionsPackages(t *testing.T) {
	for _, c := range []struct{ id, like, commands, modules string }{
		{"debian", "", "install on the host: apt-get install coreutils iproute2", "install and boot the standard kernel: apt-get install linux-image-amd64"},
		{"ubuntu", "debian", "install on the host: apt-get install coreutils iproute2", "install the extra modules: apt-get install linux-modules-extra-6.8"},
		{"rocky", "rhel centos fedora", "install on the host: dnf install coreutils iproute", "install the extra modules: dnf install kernel-modules-extra-6.8"},
		{"void", "", "install the packages that provide dd, ip, df", "install and boot a kernel that has the module"},
	} {
		m := machine{report: observe.Report{Arch: "x86_64", Kernel: "6.8", OS: map[string]string{"ID": c.id, "ID_LIKE": c.like}}}
		if commands, modules := m.install("dd", "ip", "df"), m.installModules(); commands.String() != c.commands || modules.String() != c.modules {
			t.Errorf("%s: remedies are %q and %q", c.id, commands, modules)
		}
	}
}

func TestBundleSuppliesMissingNetfilterTools(t *testing.T) {
	for _, mode := range []string{"nftables", "iptables", "ipvs"} {
		in := good(t)
		in.Spec.Spec.Network.KubeProxy, in.Programs = mode, components.Programs{"amd64": {netfilter.Artifact: {}}}
		everywhere(in, func(r *observe.Report) {
			r.NFT, r.Programs = "", slices.DeleteFunc(r.Programs, func(p string) bool { return slices.Contains(netfilter.Tools(), p) })
		})
		if got := Run(in); len(got) > 0 {
			t.Errorf("%s: findings = %v", mode, got)
		}
	}
}
