package world

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"clusterctl/e2e/history"
)

// mostJudged is the number of machines up to which every step is judged. The cost grows with the square of that number.
const mostJudged = 20

type vital struct {
	name   string
	unless excuse
}

// vitals returns what no step of a run may take from the cluster, and whether it holds. One that does not apply is left out.
func (w *World) vitals() map[vital]bool {
	if len(w.machines) > mostJudged {
		return nil
	}
	out, servers := map[vital]bool{}, w.all(apiServer)
	var newest *database
	installed := 0
	for _, m := range w.planes {
		if data := m.memberIn(memberDir); data != nil && (newest == nil || cmp.Or(cmp.Compare(data.db.revision, newest.revision), cmp.Compare(data.db.index, newest.index)) > 0) {
			newest = data.db
		}
		if m.unitNamed(apiServer).enabled && m.on() && !m.isolated {
			installed++
		}
	}
	if newest == nil {
		clear(w.signed) // The cluster is gone, and its pods with it.
		return nil
	}
	servers = slices.DeleteFunc(servers, func(p *process) bool { return p.storage == nil || p.storage.id != newest.id })
	if newest.voters() > 2 {
		out[vital{"the quorum", outage}] = slices.ContainsFunc(w.all(etcd), func(p *process) bool { return p.leader != nil && p.member.db.id == newest.id })
		if installed > 1 {
			out[vital{"the last API server", outage}] = len(servers) > 0
		}
	}
	members := slices.DeleteFunc(slices.Clone(servers), func(p *process) bool { return !newest.includes(p.name) })
	for _, server := range servers {
		if !slices.Contains(members, server) { // No command can update a removed host that has returned.
			out[vital{"the decryption of Secrets by the removed host " + server.name, unlisted}] = server.decrypts()
		} else {
			out[vital{"the decryption of Secrets by " + server.name, never}] = server.decrypts()
			out[vital{"the service account tokens on " + server.name, revocation}] = w.acceptsTokens(server, members)
			for _, proxy := range members {
				out[vital{"the trust of " + server.name + " in the front proxy of " + proxy.name, never}] = w.trusts(server.now("requestheader-client-ca-file"), proxy.now("proxy-client-cert-file"))
			}
		}
		for _, m := range w.machines {
			if p, db := m.running(kubelet), server.storage; p != nil && !m.lockedOut && db.manages(m.name) && db.includes(server.name) {
				out[vital{"the trust between " + m.name + " and " + server.name, never}] = p.mayUse(server)
			}
		}
		for _, p := range list(server.storage, "pods", "default", podReady) {
			if m := w.byName[p.Spec.NodeName]; !m.isolated && m.files[podCAs+p.Name] != nil && server.storage.includes(server.name) {
				out[vital{podTrust + p.Name + " in " + server.name, lostAccess}] = w.trusts(m.files[podCAs+p.Name], server.now("tls-cert-file"))
			}
		}
	}
	out[vital{"the version skew", downgrade}] = w.skewHolds(newest)
	for _, b := range list[*policyv1.PodDisruptionBudget](newest, "poddisruptionbudgets", "default", nil) {
		s, pods := newest.budget(b)
		out[vital{"the budget " + b.Name, noDrain}] = s.CurrentHealthy > 0 && s.DesiredHealthy <= count(pods, func(p *corev1.Pod) bool {
			m := w.byName[p.Spec.NodeName]
			return podReady(p) && m.bootAt.IsZero() && m.bootID == p.Status.ContainerStatuses[0].ContainerID
		})
	}
	if d := get[*appsv1.Deployment](newest, "deployments", "default", history.SingleReplica); d != nil {
		out[vital{"the only replica of " + d.Name, noEviction}] = count(newest.podsOf(d.Namespace, d.Spec.Selector), podReady) > 0 ||
			len(list(newest, "nodes", "", func(n *corev1.Node) bool { return nodeReady(n) && !n.Spec.Unschedulable && len(n.Spec.Taints) == 0 })) == 0
	}
	return out
}

// includes reports whether a control plane belongs to the cluster. With dedicated etcd, only its Node tells.
func (db *database) includes(plane string) bool {
	dedicated := !slices.ContainsFunc(db.peers, func(p peer) bool { return get[*corev1.Node](db, "nodes", "", p.name) != nil })
	return slices.ContainsFunc(db.peers, func(p peer) bool { return p.name == plane }) || dedicated && db.manages(plane)
}

// skewHolds reports whether no component is newer than an API server of the cluster that it may connect to.
func (w *World) skewHolds(db *database) bool {
	for _, plane := range w.planes {
		server := plane.unitNamed(apiServer).process
		for _, m := range w.machines {
			for _, name := range []string{kubelet, manager, "kube-scheduler.service", "kube-proxy.service"} {
				if p := m.unitNamed(name).process; p != nil && server != nil && db.includes(plane.name) && p.behavesAs() > server.behavesAs() && slices.Contains(m.balanced(), plane) {
					return false
				}
			}
		}
	}
	return true
}

// manages reports whether a node is Ready and has been labeled. A removed host that registers again has not.
func (db *database) manages(name string) bool {
	n := get[*corev1.Node](db, "nodes", "", name)
	return nodeReady(n) && len(n.ManagedFields) > 0
}
