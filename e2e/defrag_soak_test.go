//go:build soak

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
)

// TestDefragmentationMovesClientsFirst writes through every API server while members with 900 MB are defragmented.
// It then returns to one member, which needs no etcd balancer.
func TestDefragmentationMovesClientsFirst(t *testing.T) {
	planes := []string{"defrag-cp-1", "defrag-cp-2", "defrag-cp-3"}
	c := harness.NewCluster(t, "defrag", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: defrag}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.173.0/24}}
  addons: {metrics: none}
  controlPlane: {replicas: 3}
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	const fill = `head -c 1000000 /dev/urandom >/tmp/value && for i in $(seq 150); do %[1]s put /%[2]s/$i </tmp/value >/dev/null || exit; done`
	for _, prefix := range []string{"kept1", "kept2", "kept3", "unused1", "unused2", "unused3"} {
		c.Shell(t, planes[0], fmt.Sprintf(fill, components.Etcdctl, prefix))
	}
	const compact = `revision=$(%[1]s del --prefix /unused -w fields | sed -n 's/^"Revision" : //p') && %[1]s compact --physical --command-timeout=1m "$revision"`
	c.Shell(t, planes[0], fmt.Sprintf(compact, components.Etcdctl))
	for _, name := range planes { // The compaction stalls each member for seconds.
		harness.Eventually(t, 2*time.Minute, name+" has finished the compaction", func(ctx context.Context) error {
			_, err := c.TryShell(ctx, name, fmt.Sprintf(`[ "$(%[1]s endpoint status -w fields | sed -n 's/^"DBSizeInUse" : //p')" -lt 500000000 ] &&
for i in $(seq 50); do %[1]s endpoint health --command-timeout=300ms || exit; done`, components.Etcdctl))
			return err
		})
	}

	var probes []*load.Probe
	for _, name := range planes {
		probes = append(probes, load.StartProbe(t.Context(), c.BalancedClient(t, name), 1500*time.Millisecond))
	}
	began := time.Now()
	r := c.CLI(t, "etcd", "defrag", c.Spec, "--yes").Exits(t, 0)
	ended := time.Now()
	if t.Log(r.Stdout, r.Stderr); strings.Count(r.Stdout, " MiB\n") != len(planes) || strings.Contains(r.Stderr, "may fail") {
		t.Error("want that every member is defragmented without clients")
	}
	for i, p := range probes {
		p.Stop()
		seen, err := p.Outcome(t.Context(), began, ended)
		// A request can arrive at the moment when its connection is closed.
		if t.Log(planes[i], seen); err != nil || seen.Writes == 0 || seen.Failed > 1+seen.Writes/100 || seen.Lost > 0 {
			t.Errorf("%s: %v; error %v", planes[i], seen, err)
		}
		c.Shell(t, planes[i], fmt.Sprintf("[ ! -e /run/clusterctl-etcd-avoid ] && ! journalctl --quiet --since=@%d --unit=clusterctl-etcd-balancer | grep 'Cut the connections'", began.Unix()))
	}

	c.Edit(t, "replicas: 3", "replicas: 1")
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove", planes[1], "--allow-remove", planes[2]).Exits(t, 0)
	c.Shell(t, planes[0], "! systemctl is-active clusterctl-etcd-balancer && ! systemctl cat clusterctl-etcd-balancer")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
