package engine

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/components/containerd"
	"clusterctl/components/coredns"
	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

// Limits returns how many workers of a cluster may be unavailable at the same time.
func Limits(c *cluster.Model) (plan.Limits, error) {
	return plan.NewLimits(c.Awake(c.Inventory.Workers()), c.Spec.MaxUnavailable(), c.Spec.PoolLimits())
}

// Width returns the most workers that a rollout disrupts at the same time.
func Width(c *cluster.Model, limits plan.Limits) int {
	return min(limits.Total(), cmp.Or(c.Spec.ParallelFlag, limits.Total()))
}

// Roll applies disruptions in a sliding window, and starts none after a failure. If they can break a node, the first worker
// goes alone, and the first worker of each other pool goes before the rest of its pool.
func (r Rollout) Roll(ctx context.Context, all []Disruption) error {
	return r.rollWith(ctx, all, r.track(len(all)))
}

// rollWith is Roll for some of the hosts of a tracker.
func (r Rollout) rollWith(ctx context.Context, all []Disruption, progress *tracker) error {
	limits, err := Limits(r.Cluster)
	if err != nil {
		return err
	}
	byName, away := map[string]Disruption{}, &workersAway{}
	window := disruption.Window{Room: away.window(limits, r.Cluster.Spec.ParallelFlag), Skipped: r.Skipped, Guard: r.Guard, Nodes: r.guardedNodes(all)}
	for _, d := range all {
		byName[d.Host.Name] = d
		window.Canaries = window.Canaries || d.needsCanary()
	}
	var slowest map[string]disruption.Bottleneck
	if Width(r.Cluster, limits) > 1 && len(window.Nodes) > 1 {
		slowest = r.Guard.Foresee(ctx, window.Nodes)
	}
	hosts := orderWorkers(all, r.Cluster.ZoneRanks(), slowest)
	if len(window.Nodes) > 0 {
		if hosts, err = r.unfinishedFirst(ctx, hosts); err != nil {
			return err
		}
	}
	progress.expect(hosts, paceLimits{limits, r.Cluster.Spec.ParallelFlag, slowest})
	severalWorkers := len(r.Cluster.Inventory.Workers()) > 1
	err = window.Roll(ctx, hosts, func(h inventory.Host) error {
		d := byName[h.Name]
		d.tracker = progress
		if d.Reboot != nil && h.Role == inventory.Worker && severalWorkers {
			d.Before = append(d.Before, r.workerSlot(h, limits, away))
		}
		began := time.Now()
		err := r.Disrupt(ctx, d)
		if err == nil {
			r.measure(d, time.Since(began))
		}
		away.release(h, err != nil && !errors.Is(err, disruption.ErrPostponed) || r.Skipped(h.Name))
		return err
	})
	if r.Guard != nil && len(window.Nodes) > 0 && (err == nil || errors.As(err, new(*DeadlineError))) {
		r.saveDurations(ctx)
	}
	return err
}

// needsCanary reports whether a disruption can break a node.
func (d Disruption) needsCanary() bool {
	return d.Canary || d.AffectsPods || plan.ChangesSettings(d.Steps)
}

// onlyUncordons reports whether an earlier run has done everything else.
func (d Disruption) onlyUncordons() bool {
	return d.Uncordon && d.Drain == nil && len(d.Steps) == 0 && d.Reboot == nil
}

// guardedNodes returns what the disruptions ask of the Guard, by host.
func (e *Env) guardedNodes(all []Disruption) map[string]disruption.Node {
	out := map[string]disruption.Node{}
	for _, d := range all {
		if d.AffectsPods {
			out[d.Host.Name] = e.guardedNode(d)
		}
	}
	return out
}

func (e *Env) guardedNode(d Disruption) disruption.Node {
	member, _ := e.Cluster.Etcd.Members.Find(d.Host.Name, "")
	return disruption.Node{Name: d.Host.Name, Drained: d.Drain != nil, Reboots: d.Reboot != nil, Removed: d.Leaves, Urgent: d.Leaves && member.Voter && !member.Alive}
}

// disruptions turns planned batches into one disruption for each host.
func (r Rollout) disruptions(w PlannedWave, batches ...plan.Batch) (out []Disruption) {
	known, index := r.Cluster.Known(), map[string]int{}
	for _, b := range batches {
		for _, name := range b.Hosts {
			if _, seen := index[name]; !seen {
				h, _ := known.Get(name)
				index[name], out = len(out), append(out, Disruption{Host: h, AffectsPods: w.Wave.DisruptsNodes && b.Rolling, Titles: map[Action]string{}})
			}
			for _, s := range b.Steps[name] {
				r.addStep(&out[index[name]], s)
			}
		}
	}
	for i := range out {
		d := &out[i]
		own := plan.Batch{Hosts: []string{d.Host.Name}, Steps: map[string][]plan.Step{d.Host.Name: d.Steps}}
		d.Before, d.Test = eachHost(r.Env, own, w.Wave.Before), r.scopeOf(w.Wave, *d)
		d.Gates = func() []health.Condition { return batchGates(r.Env, w, own) }
		// A timer must not roll back a control-plane component's version or certificates, on which the other members come to depend.
		onlySettings := !slices.ContainsFunc(d.Steps, func(s plan.Step) bool { return s.Key.Kind != resource.KindUnit && resource.SettingOf(s.Want) == nil })
		switch {
		case d.Test > Files && plan.ChangesSettings(d.Steps) && (w.Wave.DisruptsNodes || onlySettings):
			d.Undo = OnTimer
		case !w.Wave.NoRevert && (own.Interrupts() || d.Test == Files):
			d.Undo = OnFailure
		}
	}
	return out
}

func (r Rollout) addStep(d *Disruption, s plan.Step) {
	switch {
	case s.Verb == plan.Drain:
		d.Drain, d.Titles[Drain] = new(r.drainOptions(r.Phase)), s.Describe()
		d.Drain.Ignore = stoppingDNSPod
	case s.Key.Kind == resource.KindSchedule:
		d.Uncordon, d.Titles[Uncordon] = true, s.Describe()
	case s.Key.Kind == resource.KindReboot:
		d.Reboot, d.Titles[Reboot], d.AffectsPods = &Boot{Timeout: BootTimeout, Needed: settingsNeedReboot}, s.Describe(), d.Host.Role != inventory.Etcd
		if d.AffectsPods && !r.Cluster.OnlySchedulable(d.Host.Name) {
			d.Drain, d.Uncordon = new(r.Evacuation(r.Phase)), true
		}
	default:
		d.Steps = append(d.Steps, s)
	}
}

// stoppingDNSPod reports whether an evicted pod of cluster DNS is serving its last queries. It has no volume and no state,
// and a restart of the node's components does not stop it.
func stoppingDNSPod(p *corev1.Pod) bool {
	key, value, _ := strings.Cut(coredns.Selector, "=")
	return p.DeletionTimestamp != nil && p.Namespace == coredns.Namespace && p.Labels[key] == value
}

// scopeOf returns what a disruption must test. A restart that repairs a component with unchanged files is not a change.
func (e *Env) scopeOf(w Wave, d Disruption) Scope {
	changes := func(s plan.Step) bool { return s.Interrupts() && s.Have.Digest != s.Want.Digest() }
	inUse := slices.ContainsFunc(d.Steps, func(s plan.Step) bool { return s.Guarded || s.Interrupts() })
	switch _, stays := e.Cluster.Inventory.Get(d.Host.Name); {
	case !stays || !e.tests() || w.NoRevert:
		return Untested
	case d.Reboot != nil && len(e.Cluster.Running[d.Host.Name]) > 0, inUse && plan.ChangesSettings(d.Steps), w.DisruptsNodes && slices.ContainsFunc(d.Steps, changes):
		return WholeHost
	case slices.ContainsFunc(d.Steps, func(s plan.Step) bool { return changes(s) && s.Key.Name == "etcd.service" && s.Verb == plan.Restart }):
		return Member
	case w.Guarded && slices.ContainsFunc(d.Steps, func(s plan.Step) bool {
		return len(hostconfig.ChecksOf(s.Want)) > 0 || containerd.RegistryOfFile(s.Key.Name) != ""
	}):
		return Files
	}
	return Untested
}

// ReplacePods has controllers recreate the given pods, which are listed by node. Each node is cordoned while its pods are
// evicted, because a cordon is what makes a database operator move its primary.
func (e *Env) ReplacePods(ctx context.Context, phase string, pods map[string][]types.UID, to event.Sink) error {
	r := Rollout{Env: e, Phase: phase, Events: to}
	var all []Disruption
	for _, node := range slices.Sorted(maps.Keys(pods)) {
		rest := pods[node]
		// Without another node, a replacement starts only after the uncordon. A budget may need it before the next eviction.
		for ; len(rest) > 1 && e.Cluster.Refuge(node) != cluster.RefugeAvailable; rest = rest[1:] {
			if err := r.Roll(ctx, []Disruption{e.eviction(phase, node, func(p *corev1.Pod) bool { return p.UID == rest[0] })}); err != nil {
				return err
			}
		}
		all = append(all, e.eviction(phase, node, func(p *corev1.Pod) bool { return slices.Contains(rest, p.UID) }))
	}
	return r.Roll(ctx, all)
}

// eviction returns the disruption that evicts some pods of a node.
func (e *Env) eviction(phase, node string, only func(*corev1.Pod) bool) Disruption {
	options := e.Evacuation(phase)
	options.Only = only
	h, _ := e.Cluster.Inventory.Get(node)
	h.Name = node // A node outside the spec has no role, so it goes alone.
	return Disruption{Host: h, AffectsPods: true, Drain: &options, Uncordon: true}
}

// servesTimeout limits the wait for a component that accepts connections but does not respond.
const servesTimeout = 10 * time.Second

// repairsFirst moves the hosts whose component does not work to the front.
func (r Rollout) repairsFirst(ctx context.Context, w Wave, all []Disruption) []Disruption {
	if w.Serves == nil || len(all) < 2 {
		return all
	}
	byHealth := map[bool][]Disruption{}
	for _, d := range all {
		attempt, cancel := context.WithTimeout(ctx, servesTimeout)
		works := w.Serves(r.Env, attempt, d.Host.Name) == nil
		cancel()
		byHealth[works] = append(byHealth[works], d)
	}
	return append(byHealth[false], byHealth[true]...)
}
