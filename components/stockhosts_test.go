package components_test

import (
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/e2e/golden"
)

func TestDefaultsOfNewClusters(t *testing.T) {
	const kubelet, server, scheduler = "/etc/kubernetes/kubelet-config.yaml", components.UnitDir + "/kube-apiserver.service", components.UnitDir + "/kube-scheduler.service"
	const slow = "  host: {timeoutScale: 4}\n"
	older, fresh := createdWith(release.Format1), release.NewFormat()
	for _, c := range []struct {
		name                         string
		format                       release.Format
		node                         int
		kubernetes, rest, path, text string
		present                      bool
	}{
		{"control plane", fresh, 0, "", "", kubelet, "kubeReserved:\n  cpu: 300m\n  memory: 1Gi", true},
		{"worker", fresh, 3, "", "", kubelet, "kubeReserved:\n  cpu: 50m\n  memory: 192Mi", true},
		{"older cluster", older, 0, "", "", kubelet, "Reserved", false},
		{"custom reservation", fresh, 0, "    kubeletArgs: {kube-reserved: memory=2Gi}\n", "", kubelet, "Reserved", false},
		{"slow start", fresh, 0, "", "", server, "TimeoutStartSec=900s", true},
		{"scaled start", older, 0, "", slow, server, "TimeoutStartSec=3600s", true},
		{"scaled lease", older, 0, "", slow, scheduler, "--leader-elect-renew-deadline=40s", true},
		{"custom lease", older, 0, "    schedulerArgs: {leader-elect-lease-duration: 20s}\n", slow, scheduler, "renew-deadline", false},
	} {
		v := plain()
		v.kubernetes, v.rest = c.kubernetes, c.rest
		n := nodes(t, v)[c.node]
		n.Format = c.format
		if got := string(files(t, n)[c.path].Content); strings.Contains(got, c.text) != c.present {
			t.Errorf("%s: want presence of %q to be %v:\n%s", c.name, c.text, c.present, got)
		}
	}
}

func TestFirewalldFiles(t *testing.T) {
	var out strings.Builder
	stock := []components.FirewalldZone{
		{Name: "block", Target: "%%REJECT%%"}, {Name: "drop", Target: "DROP"},
		{Name: "internal", Target: "default"}, {Name: "public", Target: "default", Default: true},
	}
	hardened := []components.FirewalldZone{
		{Name: "banned", Target: "DROP", Sources: []string{"ipset:banned", "02:00:00:00:00:41", "2001:db8:bad::/48"}},
		{Name: "block", Target: "%%REJECT%%"}, {Name: "drop", Target: "DROP", Interfaces: []string{"eth0"}, Sources: []string{"192.0.2.41"}},
		{Name: "home", Target: "default"}, {Name: "internal", Target: "default", Interfaces: []string{"eth1"}},
		{Name: "trusted", Target: "ACCEPT", Sources: []string{"192.0.2.9"}},
	}
	planes := nodes(t, plain())
	for i, n := range []components.Node{planes[0], planes[1], nodes(t, ipv6())[3]} {
		n.Facts.FirewalldZones = [][]components.FirewalldZone{stock, hardened, stock}[i]
		n.Format, n.Facts.Firewalld = release.NewFormat(), true
		for _, r := range linux.Firewalld(n) {
			if f, ok := r.(resource.File); ok {
				out.WriteString("# " + f.Host + " " + f.Path + "\n" + string(f.Content))
			}
		}
	}
	golden.Check(t, "testdata/firewalld.txt", out.String())
}
