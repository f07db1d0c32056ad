package view

import (
	"strings"
	"testing"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/upgrade"
)

func TestUpgradeAsText(t *testing.T) {
	var b strings.Builder
	err := NewOutput(&b, Text).Upgrade(Upgrade{
		Cluster: "dev", Versions: []string{"v1.37.4"},
		Components: []upgrade.Change{{Component: "etcd", From: []string{"v3.6.18", "v3.7.5"}, To: "v3.7.5"}},
		Stages:     []engine.Stage{{Phase: "etcd", Units: []string{"etcd"}, Batches: [][]string{{"cp-1"}, {"cp-3"}}, Drains: false}, {Phase: "nodes", Units: []string{"kubelet", "kube-proxy"}, Batches: [][]string{{"w-1", "w-2"}}, Drains: true}},
		Disruption: []string{"pods of w-1 and w-2 are moved"},
	})
	want := `Cluster dev: upgrade to Kubernetes v1.37.4

COMPONENT  RUNNING          DESIRED
etcd       v3.6.18, v3.7.5  v3.7.5

ORDER
  1. backup: a verified snapshot of etcd
  2. bundle: upload the new binaries alongside the current ones
  3. etcd: restart etcd on cp-1, then cp-3
  4. nodes: restart kubelet and kube-proxy on w-1 and w-2 (each node is drained first)

DISRUPTION
  - pods of w-1 and w-2 are moved
`
	if err != nil || b.String() != want {
		t.Errorf("error %v, text\n%s\nwant\n%s", err, b.String(), want)
	}
	b.Reset()
	if err := NewOutput(&b, Text).Upgrade(Upgrade{Cluster: "dev"}); err != nil || b.String() != "Cluster dev: every component runs the desired version.\n" {
		t.Errorf("error %v, text %q", err, b.String())
	}
}
