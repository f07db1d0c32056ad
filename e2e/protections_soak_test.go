//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/host/sshkey"
)

// TestDefaultProtections runs two dual-stack hosts with kube-proxy in iptables mode, and then adds a third.
func TestDefaultProtections(t *testing.T) {
	c := newFamiliesCluster(t, "guard", harness.KubernetesVersion, "10.89.44.0/24,fd89:40:44::/64", 1, dualRanges+", kubeProxy: iptables", "metrics: none")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	deployWeb(t, c)
	t.Run("PoliciesWithIptables", func(t *testing.T) { policiesCoverPodsAndServices(t, c) })
	t.Run("TunnelAdmitsOnlyPeers", func(t *testing.T) { tunnelAdmitsOnlyPeers(t, c) })
	t.Run("LeakedStateOpensNoHost", func(t *testing.T) { leakedStateOpensNoHost(t, c) })
	t.Run("PoliciesWithIPVS", func(t *testing.T) {
		if _, err := os.Stat("/proc/net/ip_vs"); err != nil {
			t.Skip("the kernel has not loaded ip_vs")
		}
		c.Edit(t, "kubeProxy: iptables", "kubeProxy: ipvs")
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		c.CLI(t, "reboot", c.Spec, "--yes").Exits(t, 0) // The rules of the previous mode last until then.
		policiesCoverPodsAndServices(t, c)
	})
}

// policiesCoverPodsAndServices connects to a Service from the node of its pod, and from another node.
func policiesCoverPodsAndServices(t *testing.T, c *harness.Cluster) {
	policyCoversEachFamily(t, c)
	remote, local := webPods(t, c)
	c.Kubectl(t, "run", "web-target", "--image", local.Spec.Containers[0].Image, "--labels", "app=target", "--port", "8080", "--expose",
		"--overrides", `{"spec": {"nodeName": "`+local.Spec.NodeName+`"}}`)
	defer c.Kubectl(t, "delete", "pod/web-target", "service/web-target", "--now")
	service := strings.TrimSpace(c.Kubectl(t, "get", "service/web-target", "--output", "jsonpath={.spec.clusterIP}"))
	clients := []corev1.Pod{remote, local}
	for _, client := range clients {
		awaitWeb(t, c, client, service, 8080)
	}
	path := filepath.Join(t.TempDir(), "policy.yaml")
	const deny = "---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}, policyTypes: [Ingress]}}"
	if err := os.WriteFile(path, []byte(deny), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Kubectl(t, "apply", "--filename", path)
	defer c.Kubectl(t, "delete", "networkpolicy/deny")
	for _, client := range clients {
		harness.Eventually(t, time.Minute, "the Service is closed to "+client.Name, func(context.Context) error {
			if r := podGets(t, c, client, service, 8080); !strings.Contains(r.Stderr, "deadline exceeded") {
				return fmt.Errorf("%s%s", r.Stdout, r.Stderr)
			}
			return nil
		})
	}
}

// passesTunnelFilter sends a datagram from the test's own address to a host's tunnel port. Two chains count it, one
// before the filter and one behind it.
func passesTunnelFilter(t *testing.T, c *harness.Cluster, name string, to netip.Addr) bool {
	t.Helper()
	conn, err := net.Dial("udp", components.HostPort(to.String(), components.VXLANPort))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	rules := "add table inet count"
	for chain, priority := range map[string]int{"before": -20, "behind": 0} {
		rules += fmt.Sprintf("; add chain inet count %s { type filter hook input priority %d; }; add rule inet count %[1]s udp sport %[3]d udp dport %[4]d udp length 12 counter",
			chain, priority, conn.LocalAddr().(*net.UDPAddr).Port, components.VXLANPort)
	}
	c.Shell(t, name, "nft '"+rules+"'")
	defer c.Shell(t, name, "nft delete table inet count")
	counted := func(chain string) bool {
		return !strings.Contains(c.Shell(t, name, "nft list chain inet count "+chain), "packets 0 ")
	}
	harness.Eventually(t, 20*time.Second, "the datagram arrives", func(context.Context) error {
		if _, err := conn.Write([]byte("test")); err != nil || !counted("before") {
			return errors.Join(err, errors.New("not counted yet"))
		}
		return nil
	})
	return counted("behind")
}

// awaitTunnelFilter allows for the time in which a node renews its list of peers, or in which that list expires.
func awaitTunnelFilter(t *testing.T, c *harness.Cluster, name string, to netip.Addr, passes bool) {
	t.Helper()
	harness.Eventually(t, 90*time.Second, "the tunnel filter of "+name+" takes effect", func(context.Context) error {
		if got := passesTunnelFilter(t, c, name, to); got != passes {
			return fmt.Errorf("a datagram to %s passes: %t, want %t", to, got, passes)
		}
		return nil
	})
}

func tunnelAdmitsOnlyPeers(t *testing.T, c *harness.Cluster) {
	worker, _ := c.Inventory(t).Get("guard-w-1")
	require := func(passes bool) {
		t.Helper()
		for _, a := range worker.Addresses() {
			awaitTunnelFilter(t, c, worker.Name, a, passes)
		}
	}
	require(false)
	podsConnectInEachFamily(t, c)

	const peers = `tunnelPeers: [10.89.44.1, 10.89.44.0/28, "fd89:40:44::1"], kubeProxy`
	c.Edit(t, "kubeProxy", peers)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	require(true)
	c.Edit(t, peers, "kubeProxy")
	c.Shell(t, worker.Name, "nft flush table inet clusterctl-tunnel")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "clusterctl-tunnel.service")
	c.CLI(t, "reboot", c.Spec, worker.Name, "--yes").Exits(t, 0)
	require(false)
	podsConnectInEachFamily(t, c)
}

func leakedStateOpensNoHost(t *testing.T, c *harness.Cluster) {
	leaked := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", filepath.Join(c.StateDir(), "ssh"), leaked).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.CLI(t, "certs", "revoke", c.Spec, "--leaked", "state", "--yes").Exits(t, 0).Says(t, "all hosts refuse the previous SSH key")
	processes := "systemctl show --property=InvocationID --value kubelet flanneld clusterctl-tunnel"
	before := c.Shell(t, "guard-w-1", processes)
	c.Increment(t, "name: w, replicas: ")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if after := c.Shell(t, "guard-w-1", processes); after != before {
		t.Errorf("the new host has restarted services of another: %s, then %s", before, after)
	}
	current, err := sshkey.Public(provision.LoginKeyPath(c.StateDir()))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range c.Inventory(t).Hosts {
		login := func(key, knownHosts string) error {
			h.SSH.KeyPath, h.SSH.KnownHostsPath = provision.LoginKeyPath(key), provision.KnownHostsPath(knownHosts)
			session := sshhost.New(h, sshhost.Options{})
			defer func() { _ = session.Close() }()
			_, err := session.Run(t.Context(), host.Cmd{Args: []string{"true"}})
			return err
		}
		if old, now := login(leaked, c.StateDir()), login(c.StateDir(), c.StateDir()); !errors.Is(old, host.ErrKeysRefused) || now != nil {
			t.Errorf("%s: the leaked key: %v; the new key: %v", h.Name, old, now)
		}
		if cause := host.CauseOf(login(c.StateDir(), leaked)); cause != host.ChangedHostKey && cause != host.UnknownHostKey {
			t.Errorf("%s shows a host key of the leaked state", h.Name)
		}
		if got := c.Shell(t, h.Name, "cat /root/.ssh/authorized_keys"); got != "ssh-ed25519 "+current {
			t.Errorf("%s accepts %q", h.Name, got)
		}
	}
	c.ImportImage(t, "guard-w-2")
	c.Kubectl(t, "delete", "pods", "--selector", "app=web", "--field-selector", "spec.nodeName=guard-w-2")
	client, _ := webPods(t, c)
	for _, p := range c.Pods(t, c.Client(t), "app=web") {
		awaitWeb(t, c, client, p.Status.PodIP, 8080)
	}
}
