//go:build soak

package e2e

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/suite/resume"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// newFamiliesCluster writes the spec of a local cluster. Its upstream name server is the hosts' gateway.
func newFamiliesCluster(t *testing.T, name, version, subnet string, workers int, network, addons string) *harness.Cluster {
	return harness.NewCluster(t, name, fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  kubernetes: {version: %s}
  provider: {local: {subnet: "%s"}}
  controlPlane: {replicas: 1, schedulable: true}
  workers: [{name: w, replicas: %d}]
  network: {%s, upstreamDNS: ["%s"]}
  addons: {%s}
`, name, version, subnet, workers, network, spec.NthAddress(spec.ParseCIDRs(subnet)[0], 1), addons))
}

const dualRanges = `podCIDR: "10.244.0.0/16,fd89:40:244::/56", serviceCIDR: "10.96.0.0/16,fd89:40:96::/112"`

func TestDualStack(t *testing.T) {
	c := newFamiliesCluster(t, "ds", harness.KubernetesVersion, "10.89.40.0/24,fd89:40:40::/64", 1, dualRanges+", vxlanPort: 4789",
		`metrics: none, ingress: traefik, dns: {cache: node}, loadBalancer: {addresses: [10.89.40.200/31, "fd89:40:40::200/127"]}`)
	buildBundle(t, harness.KubernetesVersion, "--with", "ingress,loadbalancer")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	deployWeb(t, c)
	t.Run("Traffic", func(t *testing.T) { trafficFlows(t, c, 2) })
	t.Run("NetworkPolicy", func(t *testing.T) { policyCoversEachFamily(t, c) })
	t.Run("VXLANPort", func(t *testing.T) {
		for _, device := range []string{"flannel.1", "flannel-v6.1"} {
			if got := c.Shell(t, "ds-w-1", "ip -d link show "+device); !strings.Contains(got, " dstport 4789 ") {
				t.Errorf("%s", got)
			}
		}
	})
	t.Run("LoadBalancer", func(t *testing.T) {
		c.Kubectl(t, "create", "ingress", "web", "--rule=/hostname=web:80")
		harness.AwaitPage(t, "http://10.89.40.200/hostname", "web-")
		harness.AwaitPage(t, "http://[fd89:40:40::200]/hostname", "web-")
	})
	t.Run("IPv6DriftIsRepaired", func(t *testing.T) {
		c.Shell(t, "ds-w-1", "ip -6 route flush dev flannel-v6.1 proto boot && ip -6 addr flush dev cni0 scope global")
		c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "the route or tunnel to ds-cp-1 is missing", "cni0 is down or has lost its address")
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		podsConnectInEachFamily(t, c)
	})
	t.Run("ClosedIPv6TunnelIsReported", func(t *testing.T) {
		c.Shell(t, "ds-w-1", `nft 'add table ip6 closed; add chain ip6 closed in { type filter hook input priority 0; }; add rule ip6 closed in udp dport 4789 drop'`)
		defer c.Shell(t, "ds-w-1", "nft delete table ip6 closed")
		c.CLI(t, "doctor", c.Spec).Exits(t, 1).Says(t, "fd89:40:244:", "4789")
	})
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// TestDualStackOverSSH makes IPv6 the primary family. Each host has a further IPv6 address that flannel must not use.
func TestDualStackOverSSH(t *testing.T) {
	rack := harness.NewRack(t, "ds-rack")
	rack.Layout.Spec.Provider.Local.Subnet = "10.89.41.0/24,fd89:40:41::/64"
	rack.Layout.Spec.Workers[0].Replicas = 2
	inv := rack.Machines(t)
	inv.Hosts[0].Role = inventory.ControlPlane
	text := rack.Spec("ds-ssh", inv) + `  network: {podCIDR: "fd89:40:244::/56,10.244.0.0/16", serviceCIDR: "fd89:40:96::/112,10.96.0.0/16", upstreamDNS: [10.89.41.1]}
  addons: {metrics: none}
  host: {swap: allow}
`
	c := harness.NewCluster(t, "ds-ssh", text)
	if r := c.CLI(t, "plan", c.Spec).Says(t, "spec.controlPlane.hosts[0].address", "has only an IPv4 address"); r.Code == 0 {
		t.Error("plan accepts a host without an IPv6 address")
	}
	for i, h := range inv.Hosts {
		c.Edit(t, fmt.Sprintf("address: %s}", h.Address), fmt.Sprintf(`address: %s, privateAddress: "%s,%[1]s"}`, h.Address, h.Secondary))
		harness.NewExternalServer(t).Run("ssh", "-F", "none", "-i", h.SSH.KeyPath, "-o", "UserKnownHostsFile="+h.SSH.KnownHostsPath, "root@"+h.SSH.Address,
			fmt.Sprintf("ip addr add fd89:40:49::%d/64 dev eth0 nodad", i+1))
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	deployWeb(t, c)
	trafficFlows(t, c, 2)
	for _, h := range inv.Hosts {
		if got := c.Shell(t, h.Name, "ip -d link show flannel-v6.1"); !strings.Contains(got, " local "+h.Secondary.String()+" ") {
			t.Errorf("the tunnel of %s does not use %s: %s", h.Name, h.Secondary, got)
		}
	}
	c.Edit(t, `"fd89:40:244::/56,`, `"fd89:40:245::/56,`)
	refused := c.CLI(t, "plan", c.Spec)
	c.Edit(t, `"fd89:40:245::/56,`, `"fd89:40:244::/56,`)
	refused.Exits(t, 3).Says(t, "spec.network.podCIDR cannot be changed")
}

// TestIPv6Only runs hosts without any IPv4 address, from up to a minor version upgrade.
//
//suite:make former-bundle
func TestIPv6Only(t *testing.T) {
	const ranges = `podCIDR: "fd89:40:244::/56", serviceCIDR: "fd89:40:96::/112"`
	c := newFamiliesCluster(t, "ds6", harness.FormerVersion, "fd89:40:42::/64", 1, ranges, "")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := c.Shell(t, "ds6-w-1", "ip -4 -o addr show scope global"); strings.TrimSpace(got) != "" {
		t.Errorf("the host has an IPv4 address: %s", got)
	}
	deployWeb(t, c)
	podsConnectInEachFamily(t, c)

	const added = `podCIDR: "fd89:40:244::/56,10.244.0.0/16", serviceCIDR: "fd89:40:96::/112,10.96.0.0/16"`
	c.Edit(t, ranges, added)
	refused := c.CLI(t, "plan", c.Spec)
	c.Edit(t, added, ranges)
	refused.Exits(t, 1).Says(t, "spec.network.podCIDR: the IP families cannot be changed")

	c.Edit(t, harness.FormerVersion, harness.KubernetesVersion)
	c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0)
	if got := strings.Fields(c.Kubectl(t, "get", "nodes", "--output=jsonpath={..kubeletVersion}")); !slices.Equal(got, []string{harness.KubernetesVersion, harness.KubernetesVersion}) {
		t.Errorf("kubelet versions: %s", got)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	trafficFlows(t, c, 1)
	policyCoversEachFamily(t, c)
	c.AwaitNoProblems(t)
}

// TestUpstreamNetworkSuites runs tests of Kubernetes' e2e binary on three dual-stack hosts.
//
//suite:make with-conformance
func TestUpstreamNetworkSuites(t *testing.T) {
	c := newFamiliesCluster(t, "ds-up", harness.KubernetesVersion, "10.89.43.0/24,fd89:40:43::/64", 2, dualRanges, "metrics: none")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	for _, suite := range []struct {
		name, focus string
		atLeast     int
	}{
		{"DualStack", `\[Feature:IPv6DualStack\]`, 20},
		{"ConntrackGranularChecksAndPortForwarding", `\[sig-network\] (Conntrack|Networking Granular Checks)|Kubectl Port forwarding`, 35},
	} {
		resume.Run(t, suite.name, func(t *testing.T) {
			results := filepath.Join(harness.Paths.Failures, "ds-up-"+suite.name)
			r := c.Conformance(t, "--focus", suite.focus, "--processes", "12", "--results", results).Exits(t, 0)
			t.Log(r.Stdout)
			var passed int
			if m := regexp.MustCompile(`(\d+) tests passed, 0 failed\.`).FindStringSubmatch(r.Stdout); m != nil {
				passed, _ = strconv.Atoi(m[1])
			}
			if passed < suite.atLeast {
				t.Fatalf("want at least %d passed tests, and none that did not run", suite.atLeast)
			}
			if err := os.RemoveAll(results); err != nil {
				t.Error(err)
			}
		})
	}
}

// policyCoversEachFamily isolates the pods, and then admits the client by each of its addresses in turn.
func policyCoversEachFamily(t *testing.T, c *harness.Cluster) {
	client, server := webPods(t, c)
	admit := func(ingress string) {
		path := filepath.Join(t.TempDir(), "policy.yaml")
		policy := "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {}, policyTypes: [Ingress], ingress: [" + ingress + "]}}"
		if err := os.WriteFile(path, []byte("---\n"+policy), 0o600); err != nil {
			t.Fatal(err)
		}
		c.Kubectl(t, "apply", "--filename", path)
	}
	blocked := func(address string) {
		harness.Eventually(t, time.Minute, address+" is isolated", func(context.Context) error {
			if r := podGets(t, c, client, address, 8080); !strings.Contains(r.Stderr, "deadline exceeded") {
				return fmt.Errorf("%s%s", r.Stdout, r.Stderr)
			}
			return nil
		})
	}
	defer c.Kubectl(t, "delete", "networkpolicy", "--all")
	for i, own := range client.Status.PodIPs {
		a := netip.MustParseAddr(own.IP)
		admit(fmt.Sprintf(`{from: [{ipBlock: {cidr: "%s"}}]}`, netip.PrefixFrom(a, a.BitLen())))
		for j, other := range server.Status.PodIPs {
			if j != i {
				blocked(other.IP)
			}
		}
		awaitWeb(t, c, client, server.Status.PodIPs[i].IP, 8080)
	}
	admit("")
	for _, a := range server.Status.PodIPs {
		blocked(a.IP)
	}
	admit("{from: [{podSelector: {matchLabels: {app: web}}}]}")
	podsConnectInEachFamily(t, c)
}
