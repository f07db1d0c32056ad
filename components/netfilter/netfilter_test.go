package netfilter

import (
	"path"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

func TestHostsKeepTheirOwnTools(t *testing.T) {
	for _, c := range []struct{ name, proxy, artifact, missing, linked, want string }{
		{"host has all tools", "nftables", Artifact, "", "", ""},
		{"host lacks only unused tools", "nftables", Artifact, "iptables ipset", "", ""},
		{"Debian cloud image", "nftables", Artifact, "nft ipset", "", "clusterctl-netfilter nft ipset"},
		{"IPVS", "ipvs", Artifact, "ipset", "", "clusterctl-netfilter ipset"},
		{"iptables mode", "iptables", Artifact, "iptables", "", "clusterctl-netfilter iptables iptables-restore iptables-save ip6tables ip6tables-restore ip6tables-save"},
		{"nftables was installed later", "nftables", Artifact, "ipset", "nft ipset", "-nft clusterctl-netfilter ipset"},
		{"older bundle", "nftables", "other", "nft", "nft", ""},
	} {
		n := components.Node{
			Spec:     &spec.Cluster{Spec: spec.Spec{Network: spec.Network{CNI: "flannel", KubeProxy: c.proxy}}},
			Facts:    components.HostFacts{Arch: "amd64", MissingTools: strings.Fields(c.missing), LinkedTools: strings.Fields(c.linked)},
			Binaries: map[string]components.Binary{c.artifact: {}},
		}
		var got []string
		for _, r := range Resources(n) {
			name := path.Base(r.Key().Name)
			if r.Key().Kind == resource.KindNoFile {
				name = "-" + name
			}
			got = append(got, name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: resources = %v, want %s", c.name, got, c.want)
		}
	}
}
