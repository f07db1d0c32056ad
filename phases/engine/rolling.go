package engine

import (
	"context"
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

// Roll applies disruptions in a sliding window, and starts none after a failure. If they can break a node, the first host
// of each pool goes alone.
func (r Rollout) Roll(ctx context.Context, all []Disruption) error {
	return r.rollWith(ctx, all, r.track(len(all)))
}

// rollWith is Roll for some of the hosts of a tracker.
func (r Rollout) rollWith(ctx context.Context, all []Disruption, progress *tracker) error {
	limits, err := Limits(r.Cluster)
	if err != nil {
		return err
	}
	var hosts []inventory.Host
	roll, byName, away := disruption.Roll, map[string]Disruption{}, &workersAway{}
	for _, d := range all {
		hosts, byName[d.Host.Name] = append(hosts, d.Host), d
		if d.AffectsPods || plan.ChangesSettings(d.Steps) {
			roll = disruption.Canaries{Skipped: r.Skipped}.Roll
		}
	}
	if slices.ContainsFunc(all, func(d Disruption) bool { return d.AffectsPods }) {
		if hosts, err = r.Guard.Order(ctx, r.Phase, hosts); err != nil {
			return err
		}
		deleted := slices.DeleteFunc(slices.Clone(hosts), func(h inventory.Host) bool { return !r.Cluster.Unregistered(h.Name) })
		hosts = append(deleted, slices.DeleteFunc(hosts, func(h inventory.Host) bool { return r.Cluster.Unregistered(h.Name) })...) // The drains may need them.
	}
	return roll(ctx, hosts, r.Parallel, away.window(limits), func(h inventory.Host) (err error) {
		defer func() { away.release(h, err != nil || r.Skipped(h.Name)) }()
		d := byName[h.Name]
		d.tracker = progress
		if d.Reboot != nil && h.Role == inventory.Worker && len(r.Cluster.Inventory.Workers()) > 1 {
			d.Before = append(d.Before, r.workerSlot(h, limits, away))
		}
		return r.Disrupt(ctx, d)
	})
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
	r := Rollout{Env: e, Phase: phase, Parallel: 1, Events: to}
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
	return Disruption{Host: inventory.Host{Name: node}, AffectsPods: true, Drain: &options, Uncordon: true}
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
