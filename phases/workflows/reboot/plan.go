// Package reboot plans and performs a rolling reboot of a cluster's hosts.
package reboot

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Request is what the user asked for.
type Request struct {
	Hosts     []string      // empty: all
	IfNeeded  bool          // reboot only hosts whose operating system asks for it
	Command   string        // shell command to run after the drain; empty: none
	StartOver bool          // discard the progress of an unfinished run
	Expired   bool          // that progress is too old to be used
	Timeout   time.Duration // for a host to boot
}

func (r Request) digest() string {
	return resource.SumStrings(append([]string{r.Command, strconv.FormatBool(r.IfNeeded)}, slices.Sorted(slices.Values(r.Hosts))...)...)
}

// Step is one thing that is done to a host.
type Step string

// The steps, in their order.
const (
	Drain          Step = "drain"
	Run            Step = "run"
	Reboot         Step = "reboot"
	RebootIfNeeded Step = "reboot-if-needed"
	Verify         Step = "verify"
	Uncordon       Step = "uncordon"
)

// Target is a host with its steps. A host without steps is skipped.
type Target struct {
	inventory.Host
	Steps []Step
	Note  string
	// Standby is set if the host is started for its steps, after all others.
	Standby bool
}

// Plan lists the selected hosts in order.
type Plan struct {
	Targets        []Target
	MaxUnavailable int // workers
	Notes          remedy.Problems

	skipped   []error // why selected hosts cannot be rebooted
	workloads check.Workloads
}

// With returns the names of the hosts that have a step.
func (p Plan) With(step Step) []string {
	var out []string
	for _, t := range p.Targets {
		if slices.Contains(t.Steps, step) {
			out = append(out, t.Name)
		}
	}
	return out
}

// Load checks the request, reads the progress of an unfinished run, and waits for the hosts which that run left rebooting.
func (r *Rollout) Load(ctx context.Context, to event.Sink) (err error) {
	inv := r.Env.Cluster.Inventory
	for _, name := range r.Hosts {
		if _, ok := inv.Get(name); !ok {
			return remedy.Refuse("unknown host %q: the cluster's hosts are %s", name, strings.Join(inv.Names(), ", "))
		}
	}
	if r.progress, err = r.State.Reboot(); err != nil {
		return err
	}
	r.discards = !r.StartOver && (r.Expired || r.progress.Request != r.digest()) && len(r.progress.Hosts) > 0
	if r.StartOver || r.Expired || r.progress.Request != r.digest() || r.progress.Hosts == nil {
		earlier := r.progress.Hosts
		r.progress = state.Reboot{Request: r.digest(), Started: time.Now(), Hosts: map[string]state.HostReboot{}}
		for name, p := range earlier {
			if p.Unchecked && !r.StartOver { // A file that the earlier command broke must still prevent the reboot.
				r.progress.Hosts[name] = state.HostReboot{Unchecked: true, Excused: p.Excused}
			}
		}
	}
	var booting []health.Condition
	for _, h := range inv.Hosts {
		if p := r.progress.Hosts[h.Name]; p.Boot != "" && !p.Done && !r.Env.Cluster.OnStandby(h.Name) {
			booting = append(booting, r.Env.Rebooted(h.Name, "", r.Timeout))
		}
	}
	return health.Wait(ctx, booting, phase, to)
}

// Plan decides what to do with each selected host of an observed cluster.
func (r *Rollout) Plan(ctx context.Context, seen cluster.Snapshot) (Plan, error) {
	c := r.Env.Cluster
	hosts := slices.DeleteFunc(c.ByZone(), func(h inventory.Host) bool { return len(r.Hosts) > 0 && !slices.Contains(r.Hosts, h.Name) })
	slices.SortStableFunc(hosts, func(a, b inventory.Host) int { return cmp.Compare(r.rank(a), r.rank(b)) })
	limits, err := engine.Limits(c)
	if err != nil {
		return Plan{}, err
	}
	p := Plan{Targets: make([]Target, len(hosts)), MaxUnavailable: engine.Width(c, limits)}
	if len(r.progress.Hosts) > 0 && !r.discards {
		p.Notes = append(p.Notes, remedy.Problemf("resuming the rolling reboot that started at %s (--start-over discards its progress)", r.progress.Started.UTC().Format(time.RFC3339)))
	}
	if r.discards && r.Expired {
		p.Notes = append(p.Notes, remedy.Problem{Cause: "starting over, because the progress of the unfinished rolling reboot has expired"})
	} else if r.discards {
		p.Notes = append(p.Notes, remedy.Problem{Cause: "starting over, because the unfinished rolling reboot used different hosts or options; some hosts might reboot again"})
	}
	err = fanout.Each(ctx, r.Parallel, hosts, func(i int, h inventory.Host) (err error) {
		if seen.Errors[h.Name] != nil {
			p.Targets[i].Host = h
			return nil
		}
		p.Targets[i], err = r.target(ctx, h)
		return err
	})
	if err := cmp.Or(err, r.skipBlocked(&p, seen)); err != nil {
		return p, err
	}
	for _, t := range p.Targets {
		single := t.Role == inventory.ControlPlane && len(c.Inventory.ControlPlanes()) == 1 || c.Inventory.RunsEtcd(t.Host) && len(c.Inventory.Members()) == 1
		if single && len(t.Steps) > 0 {
			p.Notes = append(p.Notes, remedy.Problemf("the Kubernetes API will be unavailable while %s reboots", t.Name))
		}
	}
	if seen.APIError == nil && seen.Nodes != nil {
		p.Notes = append(p.Notes, r.estimate(ctx, p).Notes()...)
	}
	return p, nil
}

// estimate leaves out the standby hosts, whose start takes an unknown time.
func (r *Rollout) estimate(ctx context.Context, p Plan) engine.Estimate {
	awake := engine.Sequence{Phase: phase}
	for _, t := range p.Targets {
		if len(t.Steps) > 0 && !t.Standby {
			awake.Disruptions = append(awake.Disruptions, r.disruption(t, event.Discard))
		}
	}
	return r.Env.Estimate(ctx, []engine.Sequence{awake})
}

// skipBlocked takes the hosts out of a plan that are unreachable, or that the cluster cannot spare. It fails if no other
// host remains, or if this rollout has worked on an unreachable host and may therefore be the cause.
func (r *Rollout) skipBlocked(p *Plan, seen cluster.Snapshot) error {
	var reasons []error
	for i, t := range p.Targets {
		why, note := seen.Errors[t.Name], "skipped: unreachable"
		if _, started := r.progress.Hosts[t.Name]; started && why != nil {
			return remedy.With(why, remedy.Do("repair the host, because the unfinished reboot may have broken it").Then("to continue without it, add --start-over"))
		}
		if len(t.Steps) > 0 && t.Steps[0] != Verify {
			why, note = unreachablePeer(r.Env.Cluster, t.Host, seen), "skipped: the cluster cannot spare it"
		}
		if why == nil {
			continue
		}
		p.Targets[i] = Target{Host: t.Host, Note: note}
		reasons, p.skipped = append(reasons, why), append(p.skipped, finding.Skip(t.Name, why))
	}
	if len(reasons) == len(p.Targets) {
		return cmp.Or(reasons...)
	}
	return nil
}

// unreachablePeer returns an error if the safety check before the reboot of a host would wait for an unreachable one.
func unreachablePeer(c *cluster.Model, h inventory.Host, seen cluster.Snapshot) error {
	for _, peer := range c.Inventory.Hosts {
		if err := seen.Errors[peer.Name]; err != nil && peer.Role == h.Role && h.Role != inventory.Worker {
			return fmt.Errorf("cannot safely reboot %s while %s is unreachable: %w", h.Name, peer.Name, err)
		}
	}
	return nil
}

// rank puts hosts first that an interrupted run had started.
func (r *Rollout) rank(h inventory.Host) int {
	if r.Env.Cluster.OnStandby(h.Name) {
		return math.MaxInt
	}
	if _, started := r.progress.Hosts[h.Name]; started {
		return 0
	}
	return r.Env.RebootRank(h)
}

func (r *Rollout) target(ctx context.Context, h inventory.Host) (Target, error) {
	t := Target{Host: h}
	progress, started := r.progress.Hosts[h.Name]
	off := r.Env.Cluster.OnStandby(h.Name)
	settings, autoscaled := r.Env.Cluster.Spec.Autoscaled(h.Name)
	if off && (r.Command == "" || !autoscaled) {
		t.Note = "on standby"
		return t, nil
	}
	if progress.Done {
		t.Note = "already done"
		return t, nil
	}
	if t.Standby = off || started && autoscaled && r.Env.Cluster.Scaled(h.Name).Phase == scaling.Maintenance; off {
		t.Note = fmt.Sprintf("started from standby, at most %d of its pool at a time", settings.MaxAwake)
	}
	finish := []Step{Verify, Uncordon}
	if h.Role == inventory.Etcd {
		finish = []Step{Verify}
	}
	if progress.Boot != "" && !off {
		if boot, err := r.Env.BootID(ctx, h.Name); err != nil || boot != progress.Boot {
			return Target{Host: h, Steps: finish, Note: "already rebooted", Standby: t.Standby}, err
		}
	}
	if r.IfNeeded && r.Command == "" && !started {
		reason, err := r.call(ctx, h.Name, "", "needed")
		if t.Note = cmp.Or(reason, "no reboot needed"); err != nil || reason == "" {
			return t, err
		}
	}
	if !off && r.Env.Cluster.OnlySchedulable(h.Name) {
		t.Note = "not drained: no other node can run its pods"
	} else if h.Role != inventory.Etcd {
		t.Steps = append(t.Steps, Drain)
	}
	restart := Reboot
	if r.Command != "" && progress.Boot == "" {
		t.Steps = append(t.Steps, Run)
		if r.IfNeeded {
			restart = RebootIfNeeded
		}
	}
	t.Steps = append(append(t.Steps, restart), finish...)
	return t, nil
}
