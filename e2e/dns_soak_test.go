//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/provision/spec"
)

// dnsSettingsStay: case 56. People give the cluster's DNS a zone of their own and more pods, and both stay; what they write
// into a configuration that is ours is named before it goes.
func dnsSettingsStay(t *testing.T, c *harness.Cluster) {
	system := func(args ...string) string {
		return c.Kubectl(t, append([]string{"--namespace=kube-system"}, args...)...)
	}
	const zone = "corp.example.test:53 {\n    hosts {\n        192.0.2.7 www.corp.example.test\n    }\n}\n"
	system("create", "configmap", "coredns-custom", "--from-literal=corp.server="+zone)
	defer system("delete", "configmap", "coredns-custom")
	system("scale", "deployment/coredns", "--replicas=3")
	defer system("scale", "deployment/coredns", "--replicas=2")
	byHand, err := json.Marshal(map[string]any{"data": map[string]string{
		"Corefile": system("get", "configmap", "coredns", "--output=jsonpath={.data.Corefile}") + "by-hand.example.test:53 {\n    whoami\n}\n",
	}})
	if err != nil {
		t.Fatal(err)
	}
	system("patch", "configmap", "coredns", "--type=merge", "--patch="+string(byHand))

	c.CLI(t, "plan", c.Spec, "--detailed-exitcode", "-o", "json").Exits(t, 2).Says(t, `has the line \"by-hand.example.test:53 {\", which is not in the manifest`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)

	if n := system("get", "deployment", "coredns", "--output=jsonpath={.spec.replicas}"); n != "3" {
		t.Errorf("there are %s pods of DNS, and somebody wanted 3", n)
	}
	system("rollout", "restart", "deployment/coredns") // else it reads the zone within two minutes
	system("rollout", "status", "deployment/coredns", "--timeout=90s")
	s, err := spec.Load(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	dns := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return c.Host(harness.HAPlanes[0]).Dial(ctx, "tcp", components.HostPort(s.DNSAddress().String(), 53))
	}}
	harness.Eventually(t, 30*time.Second, "the zone is served", func(ctx context.Context) error {
		found, err := dns.LookupHost(ctx, "www.corp.example.test.")
		if err == nil && !slices.Equal(found, []string{"192.0.2.7"}) {
			t.Errorf("the name has addresses %v", found)
		}
		return err
	})
}
