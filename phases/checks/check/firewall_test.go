package check

import (
	"slices"
	"testing"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
)

func TestFirewallCheckWarnsAboutWideEtcdRules(t *testing.T) {
	const advice = "if no pod is a client of etcd, set spec.host.etcdClients: controlPlane; to keep the rules, set it to cluster"
	for _, tt := range []struct {
		pending    release.Defaults
		ufw, warns bool
		choice     string
	}{{release.EtcdPorts, true, true, ""}, {release.EtcdPorts, false, false, ""}, {release.EtcdPorts, true, false, "cluster"}, {0, true, false, ""}} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 1, ""), phasetest.NewSecrets(t))
		c.Format, c.Spec.Spec.Host.EtcdClients = release.Format{Pending: tt.pending}, tt.choice
		c.Hosts = map[string]cluster.HostStatus{"cp-1": {Facts: &components.HostFacts{UFW: tt.ufw}}}
		found := wideEtcdRules(t.Context(), Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c}}})
		if (len(found) == 1) != tt.warns || tt.warns && (found[0].Remedy.String() != advice || found[0].Severity != finding.SeverityWarning) {
			t.Errorf("%+v: found %+v", tt, found)
		}
	}
}

func TestPlanNamesTheSkippedFirewallsThatWillBlockANewNode(t *testing.T) {
	const advice = "; as soon as the host is available, update it: clusterctl up"
	for name, tt := range map[string]struct {
		status cluster.HostStatus
		joins  bool
		kept   release.Defaults
		want   []string
	}{
		"unreachable": {cluster.HostStatus{Scope: cluster.Excluded}, true, 0,
			[]string{"warning: if it runs ufw or firewalld, it will block pod traffic from worker-2" + advice}},
		"untouched with ufw": {cluster.HostStatus{Scope: cluster.Untouched, Facts: &components.HostFacts{UFW: true}}, true, 0,
			[]string{"warning: its firewall will block pod traffic from worker-2" + advice}},
		"no firewall": {cluster.HostStatus{Scope: cluster.Untouched, Facts: &components.HostFacts{}}, true, 0, nil},
		"not managed": {cluster.HostStatus{Scope: cluster.Excluded}, true, release.UFW | release.Firewalld, nil},
		"not skipped": {cluster.HostStatus{Facts: &components.HostFacts{UFW: true}}, true, 0, nil},
		"standby":     {cluster.HostStatus{Scope: cluster.Excluded, Condition: cluster.Standby}, true, 0, nil},
		"no new node": {cluster.HostStatus{Scope: cluster.Excluded}, false, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, ""), phasetest.NewSecrets(t))
			c.Format.Kept, c.Hosts, c.Before.Hosts = tt.kept, map[string]cluster.HostStatus{"worker-1": tt.status}, slices.Clone(c.Inventory.Hosts)
			if tt.joins {
				c.Before.Hosts = c.Before.Hosts[:2]
			}
			requireResults(t, plain(skippedFirewalls), gettingDefaults(c), tt.want...)
		})
	}
}
