//go:build soak

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/e2e/harness"
	wanted "clusterctl/phases/model/cluster"
	"clusterctl/pki"
)

// aYearOff: all machines were off until every certificate in use had ended (case 13). Nothing in the cluster trusts
// anything else then, until each host has put the certificates in place that it has in store.
func aYearOff(t *testing.T, c *harness.Cluster) {
	wasOff(t, c, 13*30*24*time.Hour)
	harness.Eventually(t, 3*time.Minute, "every certificate is valid and in use", func(context.Context) error {
		var seen struct{ Findings []harness.Finding }
		if err := json.Unmarshal([]byte(c.CLI(t, "certs", "check", c.Spec, "-o", "json").Stdout), &seen); err != nil {
			return err
		}
		for _, f := range seen.Findings {
			if f.Host != "" { // the administrator's kubeconfig is renewed by up
				return errors.New(f.Host + ": " + f.Message)
			}
		}
		return nil
	})
	harness.Eventually(t, time.Minute, "all nodes are Ready", func(context.Context) error { // API servers may still start
		r := c.CLI(t, "kubectl", c.Spec, "--", "wait", "--for=condition=Ready", "nodes", "--all", "--timeout=10s")
		if r.Code != 0 {
			return errors.New(r.Stderr)
		}
		return nil
	})
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "renewal.json") // the next ones are issued
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.AwaitHealthy(t)
}

// twoYearsOff: what was in store has ended, too, and neither etcd nor the API comes up.
func twoYearsOff(t *testing.T, c *harness.Cluster) {
	wasOff(t, c, 2*pki.LeafLife)
	c.CLI(t, "certs", "check", c.Spec).Exits(t, 1).Says(t, "expired on")
	c.CLI(t, "certs", "recover", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// wasOff gives state and hosts certificates that were issued so long ago, and starts everything.
func wasOff(t *testing.T, c *harness.Cluster, long time.Duration) {
	t.Helper()
	p, past := c.Prepared(t), time.Now().Add(-long)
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
	if err := c.State().SaveSecrets(keys); err != nil {
		t.Fatal(err)
	}
	files, err := p.Cluster.Resources(nil, func(r resource.Resource) bool { f, ok := r.(resource.File); return ok && f.Secret })
	if err != nil {
		t.Fatal(err)
	}
	units := map[string]string{}
	for _, h := range p.Cluster.Inventory.Hosts {
		units[h.Name] = strings.Join(wanted.Units(p.Cluster, h), " ")
		// Unlike a shutdown, stopping a timer does not stop its service.
		c.Shell(t, h.Name, "systemctl stop "+units[h.Name]+" && systemctl stop "+strings.ReplaceAll(units[h.Name], ".timer", ".service"))
	}
	for _, r := range files {
		f := r.(resource.File)
		c.ShellInput(t, f.Host, "cat >"+f.Path, string(f.Content))
	}
	for host, names := range units {
		c.Shell(t, host, "systemctl start --no-block "+names)
	}
}
