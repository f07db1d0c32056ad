package preflight

import (
	"fmt"
	"slices"
	"testing"

	"clusterctl/e2e/sandbox"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestFirewall(t *testing.T) {
	on := func(r *observe.Report) { r.Firewall = "firewalld" }
	runCases(t, []checkCase{
		{"on a worker", onW1(on),
			w1Warning("firewall", "firewalld is active", "tcp 10250, tcp 10245, udp 8472 on this host", "allow these ports from the cluster's hosts, and allow all traffic from the pod CIDR 10.244.0.0/16",
				"disable the firewall: systemctl disable --now firewalld")},
		{"without flannel", func(in *Input) { in.Spec.Spec.Network.CNI = "none"; onW1(on)(in) }, w1Warning("firewall", "tcp 10250, tcp 10245 on this host")},
	})
}

func TestWhatAChainLetsThrough(t *testing.T) {
	accepts := func(conditions ...string) func(*Input) {
		return onW1(func(r *observe.Report) {
			r.Dropping = []observe.Dropping{{Family: "inet", Table: "mine", Chain: "forward", Accepts: conditions}}
		})
	}
	drops := w1Error("firewall", "chain forward in table inet mine drops")
	runCases(t, []checkCase{
		{"nothing", accepts(), drops},
		{"a wider range", accepts("ip saddr 10.0.0.0/8"), nil},
		{"one of several", accepts("ip saddr { 1.0.0.0-3.255.255.255, 10.0.0.0/8, 192.168.0.0/16 }"), nil},
		{"everything", accepts(""), nil},
		{"the pods' bridge", accepts(`iifname vmap { "eth0" : accept, "cni0" : accept }`), nil},
		{"another range", accepts("ip saddr 10.0.0.0/16", "ip saddr 10.244.7.0/24"), drops},
		{"all but the range", accepts("ip saddr != 10.0.0.0/8"), drops},
		{"one port, and answers", accepts("ip saddr 10.0.0.0/8 tcp dport 22", "ct state established,related"), drops},
		{"nothing on a host of the cluster", member(accepts()), w1Warning("firewall", "chain forward in table inet mine drops")},
	})
}

// TestWhatDockerDropsOnAHostOfTheClusterIsAnError: its pods reach nobody. Where a rule may be for pods nobody knows.
func TestWhatDockerDropsOnAHostOfTheClusterIsAnError(t *testing.T) {
	docker := []string{`oifname "docker0" ct state related,established`, `iifname "docker0" oifname != "docker0"`, `iifname "br-0123456789ab"`,
		"ct state related,established", "meta l4proto icmp icmp type echo-request"}
	accepts := func(more ...string) func(*Input) {
		return member(onW1(func(r *observe.Report) {
			r.Dropping = []observe.Dropping{{Family: "ip", Table: "filter", Chain: "FORWARD", Accepts: slices.Concat(docker, more)}}
		}))
	}
	const drops = "chain FORWARD in table ip filter drops forwarded packets, including pod traffic"
	runCases(t, []checkCase{
		{"Docker's rules", accepts(), w1Error("firewall", drops)},
		{"a pod's own rule", accepts("ip saddr 10.244.1.5"), w1Warning("firewall", drops)},
		{"another device", accepts(`oifname != "docker0"`), w1Warning("firewall", drops)},
		{"new connections", accepts("ct state related,established,new"), w1Warning("firewall", drops)},
		{"pods", accepts("ip saddr 10.244.0.0/16"), nil},
	})
}

// ufwTable is what nft 1.0.6 lists of ufw 0.36.2, as far as it concerns what a host passes on.
const ufwTable = `table ip filter {
	chain ufw-before-forward {
		ct state related,established counter packets 0 bytes 0 accept
		meta l4proto icmp icmp type echo-request counter packets 0 bytes 0 accept
		counter packets 0 bytes 0 jump ufw-user-forward
	}
	chain ufw-reject-forward {
	}
	chain FORWARD {
		type filter hook forward priority filter; policy drop;
		counter packets 0 bytes 0 jump ufw-before-forward
		counter packets 0 bytes 0 jump ufw-reject-forward
	}
	chain ufw-skip-to-policy-output {
		counter packets 0 bytes 0 accept
	}
	chain ufw-user-forward {
`

func TestPodsAreLetThroughTheWayOfUFW(t *testing.T) {
	h := sandbox.Bare(t, "w1", map[string]string{
		"/etc/systemd/system/ufw.service": "",
		"/etc/ufw/ufw.conf":               "ENABLED=yes\n",
		"/bin/systemctl":                  "#!/bin/sh\nprintf 'Id=ufw.service\\nActiveState=active\\n'\n",
		"/bin/nft":                        "#!/bin/sh\ncat <<'end'\n" + ufwTable + "end\ncat \"$0.rules\" 2>/dev/null; printf '\\t}\\n}\\n'\n",
		"/bin/ufw": "#!/bin/sh\n[ \"$1 $2\" = 'route allow' ] && case $3 in from) way=saddr ;; to) way=daddr ;; esac &&\n" +
			"printf '\\t\\tip %s %s counter packets 0 bytes 0 accept\\n' $way \"$4\" >>\"${0%ufw}nft.rules\"\n",
	})
	look := func(want ...found) {
		t.Helper()
		_, report, err := observe.Host(t.Context(), h, nil, true)
		if err != nil {
			t.Fatal(err)
		}
		runCases(t, []checkCase{{"ufw", func(in *Input) {
			in.Spec.Spec.Host.UFW = "ignore"
			change(*in, "w1", func(r *observe.Report) { r.Firewall, r.Dropping = report.Firewall, report.Dropping })
		}, want}})
	}
	const do = `sh -c "ufw route allow from 10.244.0.0/16 && ufw route allow to 10.244.0.0/16"`
	on := found{"w1", "firewall", SeverityWarning, []string{"ufw is active"}}
	look(found{"w1", "firewall", SeverityError, []string{"chain FORWARD in table ip filter", "run on the host: " + do}}, on)
	if _, err := h.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", "PATH=/usr/local/sbin:$PATH; " + do}}); err != nil {
		t.Fatal(err)
	}
	look(on)
}

// TestAHostForEtcdNeedsNothingOfPods: neither their kernel nor their ports.
func TestAHostForEtcdNeedsNothingOfPods(t *testing.T) {
	in := good(t)
	in.Inventory.Hosts[1].Role, in.Spec.Spec.Host.UFW = inventory.Etcd, "ignore"
	change(in, "w1", func(r *observe.Report) {
		r.Modules, r.NFT, r.Filesystems, r.Firewall = nil, "", nil, "ufw"
		r.Listening = everyAddress(10250)
	})
	f := only(t, Run(in))
	compare(t, f, found{"w1", "firewall", SeverityWarning, []string{"ufw is active", "tcp 2379, tcp 2380, tcp 10245 on this host",
		"allow these ports from the control-plane hosts and the other etcd hosts; or disable the firewall: systemctl disable --now ufw"}})
	in.ClusterUID = "" // a first up
	change(in, "w1", func(r *observe.Report) { r.Listening, r.Firewall = everyAddress(2379), "" })
	compare(t, only(t, Run(in)), found{"w1", "ports", SeverityError, []string{"port 2379 is in use", "etcd needs it"}})
}

// TestOpenPortsAreThoseOfTheTable compares with what clouds let through, which docs/guides/networking.md shows.
func TestOpenPortsAreThoseOfTheTable(t *testing.T) {
	in := good(t)
	for m := range in.machines() {
		to := layout.Workers
		if m.host.Role == inventory.ControlPlane {
			to = layout.ControlPlanes
		}
		var want []string
		for _, r := range layout.Rules(in.Spec, spec.CloudAccess{}, false) {
			if name := fmt.Sprintf("%s %d", r.Protocol, r.First); r.To == to && (r.From == layout.ControlPlanes || r.From == layout.Workers) && !slices.Contains(want, name) {
				want = append(want, name)
			}
		}
		if got := openPorts(m); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", m.host.Name, got, want)
		}
	}
}
