package status

import (
	"context"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const secondMachineCode = "second-machine"

// otherMachine reports a Ready Node whose status another machine has written. Two kubelets overwrite each other, so a single
// reading can miss the second one. readLeaseConflicts covers that case.
func otherMachine(h Host, n corev1.Node) []finding.Finding {
	own, reported := h.vitals.MachineID, n.Status.NodeInfo.MachineID
	if h.Node != NodeReady || own == "" || reported == "" || own == reported {
		return nil
	}
	f := faultf(h.Name, "node %s has the machine ID %s, but its host has %s, so a copy of the host probably runs a second kubelet", h.Name, reported, own)
	f.Code, f.Layer = secondMachineCode, finding.Host
	f.Remedy = remedy.Join(finding.CopyRemedy, remedy.Do("if you have changed the host's machine ID instead, restart its kubelet"))
	return []finding.Finding{f}
}

// rewritten reports whether a Node's status is as recent as it always is with two kubelets. A single kubelet writes an
// unchanged status every five minutes.
func rewritten(h Host, n corev1.Node) bool {
	return h.Reachable && slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && h.vitals.Clock.Sub(c.LastHeartbeatTime.Time).Abs() < 20*time.Second
	})
}

// readLeaseConflicts reports the hosts whose kubelet competes with another one for its Lease.
func (s *Status) readLeaseConflicts(ctx context.Context, e *engine.Env, parallel int, note func(finding.Finding)) {
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	suspects := slices.DeleteFunc(slices.Clone(s.Hosts), func(h Host) bool {
		return !h.rewritten || slices.ContainsFunc(s.Problems, func(f finding.Finding) bool { return f.Host == h.Name && f.Code == secondMachineCode })
	})
	_ = fanout.Each(ctx, parallel, suspects, func(_ int, h Host) error { // Other checks report a host that does not respond.
		for _, f := range leaseConflicts(h.Name, e.LastMinute(ctx, h.Name, "kubelet")) {
			note(f)
		}
		return nil
	})
}

// leaseConflict matches the kubelet's error in both of its log formats.
var leaseConflict = regexp.MustCompile(`"Failed to update lease".*"Operation cannot be fulfilled`)

// leaseConflicts reads a minute of a kubelet's log. A kubelet renews its Lease six times in a minute, and a timeout can
// cause a single conflict.
func leaseConflicts(name string, log string) []finding.Finding {
	const leastConflicts = 4
	if len(leaseConflict.FindAllString(log, leastConflicts)) < leastConflicts {
		return nil
	}
	f := faultf(name, "another process keeps renewing the Lease of node %s, so a copy of the host probably runs a second kubelet", name)
	f.Code, f.Layer, f.Remedy = secondMachineCode, finding.Host, finding.CopyRemedy
	return []finding.Finding{f}
}
