//go:build e2e

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	wanted "clusterctl/phases/cluster"
	"clusterctl/pki"
)

// certificatesAreRotated while a client writes and reads through a node's balancer. Every program shows another
// certificate then.
func certificatesAreRotated(t *testing.T, c *cluster) {
	client := startClient(t, c.balancedClient(t, workers[1]), 50*time.Millisecond, time.Second)
	before := c.serials(t)
	c.cli(t, "certs", "rotate", c.spec, "--yes").exits(t, 0)
	after := c.serials(t)
	for name, serial := range before {
		if after[name] == serial || after[name] == "" {
			t.Errorf("%s shows certificate %q, and %q before", name, after[name], serial)
		}
	}
	if len(before) < 20 {
		t.Errorf("only %d certificates were seen", len(before))
	}
	// One write may fail, as noRequestFailed explains.
	if r := report(t, client); r.Requests < 200 || r.Failures > 1 {
		t.Errorf("%d of %d requests failed", r.Failures, r.Requests)
	}
}

// everyKeyIsReplaced while clients outside and in a pod write and read 20 times a second. The command is killed when the new
// keys begin to sign, and continues.
func everyKeyIsReplaced(t *testing.T, c *cluster) {
	c.importImage(t, workers...)
	c.kubectl(t, "create", "secret", "generic", "canary", "--from-literal=text=x")
	c.kubectl(t, "create", "serviceaccount", "ask")
	c.kubectl(t, "create", "rolebinding", "ask", "--clusterrole=edit", "--serviceaccount=default:ask")
	c.kubectl(t, "create", "deployment", "ask", "--image="+testImage, "--", "/testpod", "ask")
	c.kubectl(t, "set", "serviceaccount", "deployment", "ask", "ask")
	c.kubectl(t, "rollout", "status", "deployment/ask", "--timeout=60s")
	former, before := c.secrets(t), c.serials(t)
	client := startClient(t, c.balancedClient(t, workers[1]), 50*time.Millisecond, time.Second)
	rotate := command{args: []string{"certs", "rotate", c.spec, "--yes", "--ca", "all", "--restart-pods", "--encryption-key", "--service-account-key"}}

	cut := rotate.start(t)
	eventually(t, 5*time.Minute, "new keys sign", func(context.Context) error {
		if stage := c.secrets(t).Stage(pki.Material(pki.FrontProxyCA)); stage != pki.Switched {
			return fmt.Errorf("the rotation of the front proxy's authority is %q", stage)
		}
		return nil
	})
	cut.signal(t, syscall.SIGKILL)
	cut.wait(t)
	noRequestFailed(t, client)
	client = startClient(t, c.balancedClient(t, workers[1]), 50*time.Millisecond, time.Second) // with the kubeconfig that people get now
	rotate.run(t).exits(t, 0)
	noRequestFailed(t, client)
	asked := 0
	for line := range strings.Lines(c.kubectl(t, "get", "configmaps", "--selector", "app=ask", "--output", `jsonpath={range .items[*]}{.data.n} {.data.failures} {.data.last}{"\n"}{end}`)) {
		var n, failures int
		if _, err := fmt.Sscan(line, &n, &failures); err != nil || failures > 2 { // the lead of etcd moved twice: see noRequestFailed
			t.Errorf("a pod met failures: %s (%v)", line, err)
		}
		asked += n
	}
	if asked < 1000 {
		t.Errorf("pods asked %d times", asked)
	}
	c.holdsNewKeys(t, former)
	after := c.serials(t)
	for name, serial := range before {
		if after[name] == serial || after[name] == "" {
			t.Errorf("%s shows certificate %q, and %q before", name, after[name], serial)
		}
	}
}

// holdsNewKeys compares the cluster's keys with former ones: those of etcd, the front proxy and Secrets are gone, and those
// that people and pods may have something of are trusted beside the new ones.
func (c *cluster) holdsNewKeys(t *testing.T, former *pki.Secrets) {
	t.Helper()
	now := c.secrets(t)
	for ca, want := range map[pki.Authority]int{pki.EtcdCA: 1, pki.FrontProxyCA: 1, pki.ClusterCA: 2} {
		if former.Signer(ca).Is(now.Signer(ca).CertPEM) || strings.Count(string(now.Trusted(ca)), "BEGIN") != want {
			t.Errorf("authority %s was not replaced", ca)
		}
	}
	if n := strings.Count(string(now.ServiceAccount().PublicPEM), "BEGIN"); n != 2 {
		t.Errorf("%d keys verify tokens, want the new one and the former one", n)
	}
	raw := c.sh(t, planes[0], components.Etcdctl+" get --print-value-only /registry/secrets/default/canary | head -c 60")
	if key := now.Encryption(); len(key) != 1 || key[0].Name == former.Encryption()[0].Name || !strings.Contains(raw, ":"+key[0].Name+":") {
		t.Errorf("etcd holds %q, the keys are %v", raw, key)
	}
}

// serials are those of the certificates in use, by host and name.
func (c *cluster) serials(t *testing.T) map[string]string {
	t.Helper()
	var seen struct {
		Certificates []struct {
			Host, Name string
			Used       *struct{ Serial string }
		}
	}
	if err := json.Unmarshal([]byte(c.cli(t, "certs", "check", c.spec, "-o", "json").exits(t, 0).stdout), &seen); err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, s := range seen.Certificates {
		if s.Used != nil {
			out[s.Host+" "+s.Name] = s.Used.Serial
		}
	}
	return out
}

// aYearOff: all machines were off until every certificate in use had ended (case 13). Nothing in the cluster trusts
// anything else then, until each host has put the certificates in place that it has in store.
func aYearOff(t *testing.T, c *cluster) {
	c.wasOff(t, 13*30*24*time.Hour)
	eventually(t, 3*time.Minute, "every certificate is valid and in use", func(context.Context) error {
		var seen struct{ Findings []findingAnswer }
		if err := json.Unmarshal([]byte(c.cli(t, "certs", "check", c.spec, "-o", "json").stdout), &seen); err != nil {
			return err
		}
		for _, f := range seen.Findings {
			if f.Host != "" { // the administrator's kubeconfig is renewed by up
				return errors.New(f.Host + ": " + f.Message)
			}
		}
		return nil
	})
	eventually(t, time.Minute, "all nodes are Ready", func(context.Context) error { // API servers may still start
		r := c.cli(t, "kubectl", c.spec, "--", "wait", "--for=condition=Ready", "nodes", "--all", "--timeout=10s")
		if r.code != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 2).says(t, "renewal.json") // the next ones are issued
}

// twoYearsOff: what was in store has ended, too, and neither etcd nor the API comes up.
func twoYearsOff(t *testing.T, c *cluster) {
	c.wasOff(t, 2*pki.LeafLife)
	c.cli(t, "certs", "check", c.spec).exits(t, 1).says(t, "expired on")
	c.cli(t, "certs", "recover", c.spec, "--yes").exits(t, 0)
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// wasOff gives state and hosts certificates that were issued so long ago, and starts everything.
func (c *cluster) wasOff(t *testing.T, long time.Duration) {
	t.Helper()
	p, past := c.prepared(t), time.Now().Add(-long)
	keys := p.Cluster.Secrets
	if err := keys.Introduce(pki.Leaves, "", past, rand.Reader); err != nil {
		t.Fatal(err)
	}
	if _, err := keys.Ensure(network.Certificates(p.Cluster.Spec, p.Cluster.Inventory), past, rand.Reader); err != nil {
		t.Fatal(err)
	}
	if err := keys.Finish(pki.Leaves); err != nil {
		t.Fatal(err)
	}
	if err := c.state().SaveSecrets(keys); err != nil {
		t.Fatal(err)
	}
	files, err := p.Cluster.Resources(nil, nil, func(r resource.Resource) bool { f, ok := r.(resource.File); return ok && f.Secret })
	if err != nil {
		t.Fatal(err)
	}
	units := map[string]string{}
	for _, h := range p.Cluster.Inventory.Hosts {
		units[h.Name] = strings.Join(wanted.Units(p.Cluster, h), " ")
		c.sh(t, h.Name, "systemctl stop "+units[h.Name])
	}
	for _, r := range files {
		f := r.(resource.File)
		c.feed(t, f.Host, "cat >"+f.Path, string(f.Content))
	}
	for host, names := range units {
		c.sh(t, host, "systemctl start --no-block "+names)
	}
}
