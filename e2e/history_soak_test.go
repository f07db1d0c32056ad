//go:build soak

package e2e

import (
	"math/rand/v2"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kill"
	"clusterctl/e2e/suite/resume"
	"clusterctl/e2e/tenant"
)

const eventsPerHistory = 8

// outage is the gap in the tenant's writes that fails a rollout. It is twice the benchmark's target, to allow for a busy machine.
const outage = 10 * time.Second

// TestSeededHistories applies a random sequence of events per seed, while a client writes to the tenant. After each
// sequence, one up must repair the cluster, and the tenant must have every acknowledged write.
// CLUSTERCTL_SEEDS=FIRST-LAST selects the seeds. Each has a new cluster, so any seed can be replayed alone.
//
//suite:make former-bundle
func TestSeededHistories(t *testing.T) {
	resume.EachSeed(t, func(t *testing.T, seed uint64) {
		h := &seededHistory{History: harness.NewTenantHistory(t), random: rand.New(rand.NewPCG(seed, 0))}
		for range eventsPerHistory {
			h.event(t)
		}
		h.repair(t)
		t.Logf("result: %d writes acknowledged, none lost; longest gap in %d rollouts on a healthy cluster: %v",
			h.writes, h.rollouts, h.longestGap.Round(time.Millisecond))
		h.Down(t)
	})
}

type seededHistory struct {
	*harness.History
	random  *rand.Rand
	damaged bool // a fault was injected since the last repair

	writes, rollouts int
	longestGap       time.Duration
}

func pickOne[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func (h *seededHistory) event(t *testing.T) {
	if h.Edited {
		h.Up(t)
	}
	m := pickOne(h.random, h.Members()...)
	fault := func(inject func()) func() {
		return func() {
			h.damaged = true
			inject()
		}
	}
	pickOne(h.random,
		func() { h.Toggle(t, h.Machines[tenant.Replicas]) },
		fault(func() {
			h.Restart(t, m, pickOne(h.random, "kubelet", "flanneld", "containerd", "kube-proxy", "clusterctl-balancer"))
		}),
		fault(func() { h.ChangeAddress(t, m) }),
		fault(func() {
			object := pickOne(h.random, "node/"+m.Name, "node/"+m.Name, "deployment/coredns", "service/kube-dns", "configmap/coredns", "serviceaccount/coredns")
			t.Logf("event: delete %s", object)
			h.Kubectl(t, "delete", "--namespace=kube-system", "--ignore-not-found", object)
		}),
		fault(func() {
			script := pickOne(h.random, "ip route flush dev flannel.1", "ip neigh flush dev flannel.1 nud permanent", "ip link set flannel.1 down",
				"[ ! -e /sys/class/net/cni0 ] || ip link delete cni0", "rm -f /run/flannel/subnet.env", "nft add table ip kube-proxy && nft flush table ip kube-proxy")
			t.Logf("event: on %s: %s", m.Name, script)
			m.Run(t, script)
		}),
		func() { h.BackUp(t) },
		func() {
			flags := pickOne(h.random, nil, []string{"--encryption-key"})
			t.Logf("event: certs rotate %v", flags)
			h.CLI(t, append([]string{"certs", "rotate", h.Spec, "--yes"}, flags...)...).Exits(t, 0)
		},
		fault(func() { h.Restore(t, h.random.IntN(len(h.Backups))) }), // Kubelets stop the pods that the backup lacks.
		func() { h.roll(t, h.upgrade(t)) },
		func() { h.roll(t, h.reboot(t)) },
		func() { h.roll(t, h.changeChart(t)) },
		func() { h.rollWithKill(t, pickOne(h.random, h.upgrade, h.reboot, h.changeChart)(t)) },
	)()
}

func (h *seededHistory) upgrade(t *testing.T) harness.Rollout {
	h.sometimesRepair(t)
	return h.Upgrade(t)
}

func (h *seededHistory) changeChart(t *testing.T) harness.Rollout {
	h.sometimesRepair(t)
	return h.ChangeChart(t)
}

// reboot selects two hosts, which is enough to break the tenant's quorum. Unlike up, a reboot repairs nothing.
func (h *seededHistory) reboot(t *testing.T) harness.Rollout {
	if h.damaged {
		h.repair(t)
	}
	members := h.Members()
	order := h.random.Perm(len(members))
	return h.Reboot(t, members[order[0]], members[order[1]])
}

// sometimesRepair leaves half of the repairs to the rollout that follows.
func (h *seededHistory) sometimesRepair(t *testing.T) {
	if h.damaged && h.random.IntN(2) == 0 {
		h.repair(t)
	}
}

func (h *seededHistory) repair(t *testing.T) {
	h.Up(t)
	h.Verify(t)
	h.damaged = false
	h.endPeriod(t)
}

func (h *seededHistory) roll(t *testing.T, r harness.Rollout) {
	h.watchTenant(t, func() { h.Roll(t, r) })
}

func (h *seededHistory) rollWithKill(t *testing.T, r harness.Rollout) {
	at := kill.Moment{Steps: 1 + h.random.IntN(r.Steps), Pause: time.Duration(h.random.IntN(2000)) * time.Millisecond}
	h.watchTenant(t, func() {
		if h.Kill(t, r, at) {
			h.Roll(t, r)
		}
	})
}

// watchTenant requires that a rollout on a healthy cluster causes no outage of the tenant.
func (h *seededHistory) watchTenant(t *testing.T, rollout func()) {
	h.endPeriod(t)
	rollout()
	gap := h.endPeriod(t).LongestGap
	if h.damaged {
		return
	}
	h.rollouts, h.longestGap = h.rollouts+1, max(h.longestGap, gap)
	if gap > outage {
		t.Fatalf("the tenant acknowledged no write for %v during the rollout", gap)
	}
}

func (h *seededHistory) endPeriod(t *testing.T) tenant.Period {
	p := h.TenantWrites()
	h.writes += p.Acknowledged
	t.Logf("tenant: %v", p)
	return p
}
