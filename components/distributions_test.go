package components_test

import (
	"strings"
	"testing"

	"clusterctl/components/release"
)

func TestDistributionSettingsApplyOnlyToNewClusters(t *testing.T) {
	const otherCNI = "  network: {cni: none}\n"
	for _, c := range []struct{ rest, path, text string }{
		{"", "/etc/ufw/applications.d/clusterctl", "ports=10245/tcp|10250/tcp|8472/udp|6443/tcp\n"},
		{"", "/etc/ufw/clusterctl.rules", " to any port 2379:2380 proto tcp\nallow 6443/tcp\nallow from 10.244.0.0/16\nroute allow from 10.244.0.0/16\nroute allow to 10.244.0.0/16\n"},
		{"", "/etc/selinux/clusterctl.cil", "container_runtime_exec_t"},
		{"", "/etc/containerd/config.toml", "enable_selinux = true"},
		{otherCNI, "/etc/systemd/networkd.conf.d/zz-clusterctl.conf", "ManageForeignRoutes=no"},
	} {
		v := plain()
		v.rest = c.rest
		n := nodes(t, v)[0]
		n.Facts.UFW, n.Facts.Networkd, n.Facts.SELinuxTools, n.Facts.ContainerPolicy = true, true, true, true
		for format, want := range map[release.Format]bool{release.NewFormat(): true, createdWith(release.Format5): false} {
			n.Format = format
			if got := string(files(t, n)[c.path].Content); strings.Contains(got, c.text) != want {
				t.Errorf("format %d: want presence of %q in %s to be %v:\n%s", format.Created, c.text, c.path, want, got)
			}
		}
	}
}

func TestFirewallAdmitsWorkersToEtcdOnlyIfChosenOrPending(t *testing.T) {
	for _, c := range []struct {
		format release.Format
		rest   string
		narrow bool
	}{
		{release.NewFormat(), "", true}, {release.NewFormat(), "  host: {etcdClients: cluster}\n", false},
		{format7, "", false}, {format7, "  host: {etcdClients: controlPlane}\n", true},
	} {
		v := plain()
		v.rest = c.rest
		n := nodes(t, v)[0]
		n.Format, n.Facts.UFW, n.Facts.Firewalld = c.format, true, true
		all, plane, worker := files(t, n), n.Host.Address.String(), n.Inventory.Workers()[0].Address.String()
		for _, rule := range []struct {
			path, text string
			want       bool
		}{
			{"ufw/applications.d/clusterctl", "2379", !c.narrow},
			{"ufw/clusterctl.rules", "allow from " + plane + " to any port 2379:2380 proto tcp", c.narrow},
			{"ufw/clusterctl.rules", worker + " to any port", false},
			{"ufw/clusterctl.rules", "deny from 10.244.0.0/16 to any port 2379:2380 proto tcp", c.narrow},
			{"firewalld/services/clusterctl.xml", "2379", !c.narrow},
			{"firewalld/policies/clusterctl-input.xml", plane + `"/><port protocol="tcp" port="2379-2380"/><accept/>`, c.narrow},
			{"firewalld/policies/clusterctl-input.xml", worker, false},
			{"firewalld/zones/clusterctl.xml", `port="2379-2380"/><reject/>`, c.narrow},
		} {
			if got := string(all["/etc/"+rule.path].Content); strings.Contains(got, rule.text) != rule.want {
				t.Errorf("format %d, %q: want presence of %q in %s to be %t:\n%s", c.format.Created, c.rest, rule.text, rule.path, rule.want, got)
			}
		}
	}
}
