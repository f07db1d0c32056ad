package upgrade_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/model/upgrade"
)

func TestWhatStandsInTheWay(t *testing.T) {
	const mib = 1 << 20
	well := upgrade.Member{Host: "cp-1", Size: 10 * mib}
	away := upgrade.Member{Host: "cp-2", Err: errors.New("connection refused")}
	for name, c := range map[string]struct {
		seen upgrade.Seen
		want []string // severity and check, and the beginning of what to do
	}{
		"nothing": {upgrade.Seen{Members: []upgrade.Member{well, well, well}}, nil},
		"space alarm": {upgrade.Seen{Members: []upgrade.Member{{Host: "cp-1", Alarms: []string{"NOSPACE"}}, well, well}},
			[]string{"error etcd-space: reclaim space: clusterctl etcd defrag dev.yaml"}},
		"corruption alarm": {upgrade.Seen{Members: []upgrade.Member{{Host: "cp-1", Alarms: []string{"CORRUPT"}}, well, well}},
			[]string{"error etcd-space: read the etcd log: clusterctl ssh dev.yaml cp-1 --root -- journalctl --unit etcd --lines 50"}},
		"nearly full": {upgrade.Seen{Members: []upgrade.Member{{Host: "cp-1", Size: 90 * mib}, well, well}},
			[]string{"warning etcd-space: raise spec.etcd.quota, or free unused space: clusterctl etcd defrag dev.yaml"}},
		"a member away": {upgrade.Seen{Members: []upgrade.Member{well, away, well}}, []string{"warning etcd-members"}},
		"no quorum": {upgrade.Seen{Members: []upgrade.Member{well, away, away}},
			[]string{"warning etcd-members", "warning etcd-members", "error etcd-members: recover the unhealthy members on their current version before you upgrade"}},
		"API that ends": {upgrade.Seen{APIs: []upgrade.API{{Group: "flowcontrol.apiserver.k8s.io", Version: "v1beta3", Resource: "flowschemas", Removed: "1.37"}}},
			[]string{"error deprecated-apis: migrate the clients to a newer API version; after the migration, this check keeps failing until the API servers restart; to skip this check, add --skip-check deprecated-apis"}},
		"API that stays": {upgrade.Seen{APIs: []upgrade.API{{Version: "v1", Resource: "componentstatuses"}, {Version: "v1", Resource: "endpoints", Removed: "1.40"}}},
			[]string{"warning deprecated-apis: migrate the clients to a newer API version"}},
		"budget": {upgrade.Seen{Budgets: []drain.Budget{{Namespace: "a", Name: "b", Never: true}}},
			[]string{"warning budgets: relax the budget, or set spec.upgradePolicy.stuckBudget to \"skip\" (skips the node) or \"delete\" (deletes the pods)"}},
		"a pod is not well": {upgrade.Seen{Budgets: []drain.Budget{{Namespace: "a", Name: "b"}}},
			[]string{"warning budgets: wait until more of its pods are healthy"}},
		"a leaf ends": {upgrade.Seen{Ending: []upgrade.Certificate{{Host: "w-1", Name: "kubelet-serving"}}}, []string{"warning certificates"}},
		"an authority ends": {upgrade.Seen{Ending: []upgrade.Certificate{{Name: "etcd-ca", Authority: true}}},
			[]string{"error certificates: rotate the CA before it expires"}},
		"stored and served": {upgrade.Seen{Custom: []upgrade.CustomAPI{{Name: "a.example.test", Stored: []string{"v1"}, Served: []string{"v1", "v2"}}}}, nil},
		"stored not served": {upgrade.Seen{Custom: []upgrade.CustomAPI{{Name: "a.example.test", Stored: []string{"v1", "v2"}, Served: []string{"v2"}}}},
			[]string{"warning stored-versions: migrate the stored objects to the current version; then remove the old versions from the CRD's status.storedVersions"}},
		"API is not there": {upgrade.Seen{Silent: errors.New("no API server answers")}, []string{"warning api"}},
	} {
		c.seen.Quota = 100 * mib
		var got []string
		c.seen.Spec = "dev.yaml"
		for _, f := range upgrade.Check("v1.37.4", c.seen) {
			got = append(got, fmt.Sprintf("%s %s: %s", f.Severity, f.Check, f.Remedy))
		}
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: findings %q, want %q", name, got, c.want)
		}
	}
}
