package components_test

import (
	"strings"
	"testing"

	"clusterctl/components/release"
)

func TestDistributionSettingsApplyOnlyToNewClusters(t *testing.T) {
	const otherCNI = "  network: {cni: none}\n"
	for _, c := range []struct{ rest, path, text string }{
		{"", "/etc/ufw/applications.d/clusterctl", "ports=10245/tcp|2379/tcp|2380/tcp|10250/tcp|8472/udp|6443/tcp\n"},
		{"", "/etc/ufw/clusterctl.rules", " to any app clusterctl\nallow 6443/tcp\nallow from 10.244.0.0/16\nroute allow from 10.244.0.0/16\nroute allow to 10.244.0.0/16\n"},
		{"", "/etc/selinux/clusterctl.cil", "container_runtime_exec_t"},
		{"", "/etc/containerd/config.toml", "enable_selinux = true"},
		{otherCNI, "/etc/systemd/networkd.conf.d/zz-clusterctl.conf", "ManageForeignRoutes=no"},
	} {
		v := plain()
		v.rest = c.rest
		n := nodes(t, v)[0]
		n.Facts.UFW, n.Facts.Networkd, n.Facts.SELinuxTools, n.Facts.ContainerPolicy = true, true, true, true
		for format, want := range map[release.Format]bool{release.NewFormat(): true, {Version: release.Format5, Created: release.Format5}: false} {
			n.Format = format
			if got := string(files(t, n)[c.path].Content); strings.Contains(got, c.text) != want {
				t.Errorf("format %d: want presence of %q in %s to be %v:\n%s", format.Created, c.text, c.path, want, got)
			}
		}
	}
}
