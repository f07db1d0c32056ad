//go:build soak

package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"clusterctl/e2e/harness"
)

const eventsPerHistory = 4

// TestSeededHistories applies a random sequence of events per seed. After each sequence, one up must repair the cluster.
// CLUSTERCTL_SEEDS=FIRST-LAST selects the seeds. They share one cluster and its backups, so a replay starts at the same
// first seed.
func TestSeededHistories(t *testing.T) {
	var first, last uint64
	if _, err := fmt.Sscanf(cmp.Or(os.Getenv("CLUSTERCTL_SEEDS"), "1-20"), "%d-%d", &first, &last); err != nil {
		t.Fatalf("CLUSTERCTL_SEEDS must be FIRST-LAST: %v", err)
	}
	h := harness.NewHistory(t)
	for seed := first; seed <= last; seed++ {
		passed := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			for range eventsPerHistory {
				randomEvent(t, h, random)
			}
			h.Up(t)
			h.Verify(t)
		})
		if !passed {
			t.Fatalf("replay with CLUSTERCTL_SEEDS=%d-%d", first, seed)
		}
	}
	h.Down(t)
}

func pickOne[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func randomEvent(t *testing.T, h *harness.History, random *rand.Rand) {
	if h.Edited {
		h.Up(t)
	}
	m := pickOne(random, h.Members()...)
	pickOne(random,
		func() {
			worker := pickOne(random, h.Machines[1:]...)
			if i := slices.IndexFunc(h.Machines, func(m *harness.HistoryHost) bool { return !m.Member }); i >= 0 {
				worker = h.Machines[i] // one worker always remains
			}
			h.Toggle(t, worker)
		},
		func() {
			h.Restart(t, m, pickOne(random, "kubelet", "flanneld", "containerd", "kube-proxy", "clusterctl-balancer"))
		},
		func() { h.ChangeAddress(t, m) },
		func() {
			object := pickOne(random, "node/"+m.Name, "node/"+m.Name, "deployment/coredns", "service/kube-dns", "configmap/coredns", "serviceaccount/coredns")
			t.Logf("event: delete %s", object)
			h.Kubectl(t, "delete", "--namespace=kube-system", "--ignore-not-found", object)
		},
		func() {
			script := pickOne(random, "ip route flush dev flannel.1", "ip neigh flush dev flannel.1 nud permanent", "ip link set flannel.1 down",
				"[ ! -e /sys/class/net/cni0 ] || ip link delete cni0", "rm -f /run/flannel/subnet.env", "nft add table ip kube-proxy && nft flush table ip kube-proxy")
			t.Logf("event: on %s: %s", m.Name, script)
			m.Run(t, script)
		},
		func() { h.BackUp(t) },
		func() {
			flags := pickOne(random, nil, []string{"--encryption-key"})
			t.Logf("event: certs rotate %v", flags)
			h.CLI(t, append([]string{"certs", "rotate", h.Spec, "--yes"}, flags...)...).Exits(t, 0)
		},
		func() { h.Restore(t, random.IntN(len(h.Backups))) },
	)()
}
