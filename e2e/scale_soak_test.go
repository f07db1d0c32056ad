//go:build soak

package e2e

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

// park is machines that were there before, which a cluster's spec names one by one.
type park struct {
	provider *local.Provider
	spec     *spec.Cluster // of the machines
	inv      inventory.Inventory
}

// TestScale takes a cluster from two machines to five, takes its first control plane away, makes
// another one anew, changes and repairs it and moves an address, while a client that knows nothing of it
// continues.
func TestScale(t *testing.T) {
	if err := os.RemoveAll(filepath.Join(harness.Paths.Work, "e2e-scale")); err != nil { // of other machines
		t.Fatal(err)
	}
	p := newPark(t)
	c := harness.NewCluster(t, "e2e-scale", p.text([]int{0}, []int{3}))
	up := func(args ...string) { c.CLI(t, append([]string{"up", c.Spec, "--yes"}, args...)...).Exits(t, 0) }
	name := func(i int) string { return p.inv.Hosts[i].Name }
	up()
	client := startTraffic(t, c.BalancedClient(t, name(3)))

	c.Write(t, p.text([]int{0, 1, 2}, []int{3, 4}))
	firewallIsNamed(t, c, p, p.inv.Hosts[1], p.inv.Hosts[0])
	up()
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	client.mark("1+1 to 3+2")
	stuckPodIsNamed(t, c, name(4), p.text([]int{0, 1, 2}, []int{3}))

	c.Write(t, p.text([]int{1, 2, 4}, []int{3})) // the first goes, a worker becomes a control plane
	c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "etcd member "+name(0))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "--allow-remove "+name(0))
	up("--allow-remove", name(0))
	hasLeft(t, c, p, name(0))
	client.mark("first control plane removed")

	p.reinstall(t, name(2))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "clusterctl replace "+c.Spec+" "+name(2))
	c.CLI(t, "replace", c.Spec, name(2), "--yes").Exits(t, 0).Says(t, "2 of 3 voting members are reachable, 2 required")
	c.CLI(t, "replace", c.Spec, name(2), "--yes").Exits(t, 3).Says(t, "is healthy")
	client.mark("another one replaced")

	c.Increment(t, "event-ttl: ")
	addressMoves(t, c, p, p.inv.Hosts[1])
	client.mark("API servers' argument changed, a control plane's address moved")
	tamper(t, c, p, name(1), name(3))
	up()
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	client.mark("five changes by hand repaired")
	client.report(t)
	c.AwaitHealthy(t)
	purged(t, c, p, p.inv.Hosts[2], p.inv.Hosts[4])
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0)
	for _, h := range p.inv.Hosts {
		p.empty(t, h.Name)
	}
}

// newPark makes five machines.
func newPark(t *testing.T) *park {
	t.Helper()
	dir := filepath.Join(harness.Paths.Work, "park")
	text := "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata: {name: e2e-park}\nspec:\n  kubernetes: {version: " + harness.KubernetesVersion +
		"}\n  provider: {local: {}}\n  controlPlane: {replicas: 3}\n  workers: [{name: default, replicas: 2}]\n"
	s, err := spec.Parse(filepath.Join(dir, "machines.yaml"), []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	p := &park{spec: s, provider: harness.PreloadedProvider(t, s)}
	t.Cleanup(func() {
		if err := p.provider.Destroy(context.Background(), s, event.Discard); err != nil {
			t.Errorf("the machines are left behind: %v", err)
		}
	})
	if err := p.provider.Destroy(t.Context(), s, event.Discard); err != nil { // of a run that was killed
		t.Fatal(err)
	}
	if p.inv, err = p.provider.Ensure(t.Context(), s, event.Discard); err != nil {
		t.Fatal(err)
	}
	return p
}

// text is a spec of some of the machines.
func (p *park) text(planes, workers []int) string {
	var b strings.Builder
	ssh := p.inv.Hosts[0].SSH
	fmt.Fprintf(&b, "apiVersion: clusterctl/v1alpha1\nkind: Cluster\nmetadata:\n  name: e2e-scale\nspec:\n  kubernetes:\n    version: %s\n    apiServerArgs:\n      event-ttl: 1h0m0s\n"+
		"  provider:\n    ssh: {user: root, keyPath: %s, knownHostsPath: %s}\n  controlPlane:\n    hosts:\n", harness.KubernetesVersion, ssh.KeyPath, ssh.KnownHostsPath)
	for _, i := range planes {
		fmt.Fprintf(&b, "    - {name: %s, address: %s}\n", p.inv.Hosts[i].Name, p.inv.Hosts[i].Address)
	}
	b.WriteString("  workers:\n  - name: default\n    hosts:\n")
	for _, i := range workers {
		fmt.Fprintf(&b, "    - {name: %s, address: %s}\n", p.inv.Hosts[i].Name, p.inv.Hosts[i].Address)
	}
	return b.String()
}

// reinstall takes a machine's disk away and gives it a new one.
func (p *park) reinstall(t *testing.T, name string) {
	t.Helper()
	if err := p.provider.Discard(t.Context(), p.spec, name, event.Discard); err != nil {
		t.Fatal(err)
	}
	if _, err := p.provider.Ensure(t.Context(), p.spec, event.Discard); err != nil {
		t.Fatal(err)
	}
}

// firewallIsNamed has a host that joins reject what a member sends to its peer port, which looks as if
// nobody listened there: the member is not added.
func firewallIsNamed(t *testing.T, c *harness.Cluster, p *park, joins, member inventory.Host) {
	rule := fmt.Sprintf(" INPUT -p tcp -s %s --dport 2380 -j REJECT --reject-with tcp-reset", member.Address)
	p.run(t, joins.Name, "iptables -I"+rule)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, fmt.Sprintf("%s:2380 is unreachable from %s", joins.Address, member.Name), "open TCP port 2380")
	p.run(t, joins.Name, "iptables -D"+rule)
}

// hasLeft holds that a host that left has nothing of the cluster but etcd's data under another name.
func hasLeft(t *testing.T, c *harness.Cluster, p *park, name string) {
	t.Helper()
	p.empty(t, name)
	if got := p.run(t, name, "ls /var/lib/etcd"); !strings.HasPrefix(got, "member.") {
		t.Errorf("etcd's data on %s: %q, want it under another name", name, got)
	}
	if nodes := c.Kubectl(t, "get", "nodes", "-o", "name"); strings.Contains(nodes, name) {
		t.Errorf("%s is a node still:\n%s", name, nodes)
	}
	c.AwaitHealthy(t)
}

// empty holds that a machine has no unit, file, rule or device of a cluster.
func (p *park) empty(t *testing.T, name string) {
	t.Helper()
	if left := p.run(t, name, `ls -d /opt/clusterctl/* /etc/kubernetes /var/lib/clusterctl /var/lib/etcd/member 2>/dev/null | grep -v '^/opt/clusterctl/'
grep -ls /opt/clusterctl/ /etc/systemd/system/*.service
ip -br link | grep -E '^(cni0|flannel|kube-ipvs)'
nft list tables 2>/dev/null | grep -E 'kube-proxy|flannel'
iptables-save 2>/dev/null | grep -E '^:(CNI|FLANNEL|KUBE)-'
pgrep -af '^/opt/clusterctl/'; true`); left != "" {
		t.Errorf("left on %s:\n%s", name, left)
	}
}

// run runs a script as root on a machine, also on one that no cluster's state knows.
func (p *park) run(t *testing.T, name, script string) string {
	t.Helper()
	c := &harness.Cluster{Hosts: host.NewPool(p.inv, sshhost.NewFleet(sshhost.Options{}).Open)}
	defer func() { _ = c.Hosts.Close() }()
	return c.Shell(t, name, script)
}

// tamper changes five things by hand, and holds that the plan names each.
func tamper(t *testing.T, c *harness.Cluster, p *park, plane, worker string) {
	t.Helper()
	p.run(t, worker, "systemctl stop flanneld")
	p.run(t, worker, "sysctl -q -w net.ipv4.ip_forward=0")
	p.run(t, plane, "rm /etc/kubernetes/pki/front-proxy-ca.crt")
	// Changed, started with the change, and put back: the file is as it should be, the process is not.
	// A unit that never restarts by itself: a scheduler that loses its lease on a busy machine does.
	p.run(t, worker, `f=/etc/systemd/system/kube-proxy.service; cp $f /root/was; sed -i 's/--hostname-override=/--v=1 &/; s/^Description=.*/& by hand/' $f
systemctl daemon-reload; systemctl restart kube-proxy; cp /root/was $f; rm /root/was`)
	c.Kubectl(t, "--namespace", "kube-system", "patch", "configmap", "coredns", "--type", "merge", "--patch", `{"data":{"Corefile":".:53 {\n    whoami\n}\n"}}`)
	plan := c.CLI(t, "plan", c.Spec, "--detailed-exitcode", "-o", "json").Exits(t, 2)
	for _, what := range []string{"flanneld.service", "ip_forward", "front-proxy-ca.crt", "kube-proxy.service", "kube-system/coredns"} {
		if !strings.Contains(plan.Stdout, what) {
			t.Errorf("the plan says nothing of %s:\n%s", what, plan.Stdout)
		}
	}
}

// stuckPodIsNamed has a pod on a worker that no budget lets go, and takes the worker out of the spec:
// that is refused before anything is changed. Then the pod goes.
func stuckPodIsNamed(t *testing.T, c *harness.Cluster, worker, without string) {
	c.Kubectl(t, "label", "node", worker, "e2e=stuck")
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "stuck.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/stuck", "--timeout=60s")
	c.Kubectl(t, "wait", "--for=jsonpath={.status.expectedPods}=1", "pdb/stuck", "--timeout=30s")
	c.Write(t, without)
	for _, command := range [][]string{{"plan", c.Spec}, {"up", c.Spec, "--yes"}} {
		c.CLI(t, command...).Exits(t, 1).Says(t, "pod default/stuck-", "PodDisruptionBudget default/stuck requires all of its pods to stay available")
	}
	if cordoned := c.Kubectl(t, "get", "node", worker, "-o", "jsonpath={.spec.unschedulable}"); cordoned != "" {
		t.Errorf("%s was cordoned by a run that was refused", worker)
	}
	c.Kubectl(t, "delete", "--filename", harness.Manifest(t, "stuck.yaml"))
	c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "pods of node "+worker)
}

// addressMoves gives a host another cluster address.
func addressMoves(t *testing.T, c *harness.Cluster, p *park, h inventory.Host) {
	bytes := h.Address.As4()
	bytes[3] += 100
	moved := netip.AddrFrom4(bytes)
	p.run(t, h.Name, fmt.Sprintf("ip address add %s/24 dev eth0", moved))
	c.Edit(t, h.Name+", address: "+h.Address.String(), fmt.Sprintf("%s, address: %s, privateAddress: %s", h.Name, h.Address, moved))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := c.Kubectl(t, "get", "node", h.Name, "-o", `jsonpath={.status.addresses[?(@.type=="InternalIP")].address}`); got != moved.String() {
		t.Errorf("the node %s is at %s, want %s", h.Name, got, moved)
	}
	c.AwaitHealthy(t)
}

// purged takes control planes away with their data.
func purged(t *testing.T, c *harness.Cluster, p *park, hosts ...inventory.Host) {
	args := []string{"up", c.Spec, "--yes", "--purge"}
	for _, h := range hosts {
		c.Edit(t, fmt.Sprintf("    - {name: %s, address: %s}\n", h.Name, h.Address), "")
		args = append(args, "--allow-remove", h.Name)
	}
	c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "keeping its etcd data") // only who says --purge purges
	c.CLI(t, args...).Exits(t, 0)
	for _, h := range hosts {
		p.empty(t, h.Name)
		if left := p.run(t, h.Name, "ls -A /var/lib/etcd"); left != "" {
			t.Errorf("data is left on %s: %s", h.Name, left)
		}
	}
	c.AwaitHealthy(t)
}

// traffic is a client that continues through everything a test does, with a line for each part.
type traffic struct {
	*load.Client
	log   func(string, ...any)
	since time.Time
}

func startTraffic(t *testing.T, api kubernetes.Interface) *traffic {
	t.Helper()
	return &traffic{harness.StartClient(t, api, 200*time.Millisecond, time.Second), t.Logf, time.Now()}
}

// mark tells how it went up to now.
func (c *traffic) mark(what string) {
	c.log("%s in %s; so far %s", what, time.Since(c.since).Round(time.Second), c.Seen())
	c.since = time.Now()
}

// report bears a few failed requests: a control plane loses its power in the middle of all this.
func (c *traffic) report(t *testing.T) {
	t.Helper()
	if r := harness.StopClient(t, c.Client); r.Requests < 100 || r.Failures > 5 || r.Retried*50 > r.Requests {
		t.Errorf("too many requests failed")
	}
}
