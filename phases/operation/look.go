package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/observe"
	"clusterctl/phases/preflight"
	"clusterctl/phases/upgrade"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// View is a cluster as a command sees it before it changes anything.
type View struct {
	Prepared cluster.Prepared
	Provider []provision.Change
	Planned  []engine.Planned
	Findings []preflight.Finding
	Refusals []cluster.Refusal
	Reports  map[string]observe.Report // by host
	Notes    []string
	Path     upgrade.Path // from what runs to what the spec says

	facts     resource.Facts
	absent    map[string]bool // hosts that do not run yet
	exists    bool            // all hosts run: the plan is of what they said
	skip      map[string]bool // workers that are skipped
	left      []error         // why
	discarded bool            // the host to replace has been deleted
	ailing    error           // of people's own add-ons; the cluster has all else
}

// Look asks the provider and the hosts, and compares. It changes nothing.
func (o *Operation) Look(ctx context.Context) (View, error) {
	changes, err := o.Provider.Preview(ctx, o.Spec)
	if err != nil {
		return View{}, err
	}
	inv, err := o.Provider.Inventory(ctx, o.Spec)
	if err != nil {
		return View{}, err
	}
	v := View{Provider: changes, absent: absent(changes)}
	v.exists = len(v.absent) == 0
	if v.Prepared, err = o.Prepare(ctx, inv); err != nil {
		return View{}, err
	}
	if !v.exists {
		v.Notes = append(v.Notes, "hosts that do not run yet are taken for empty machines: "+strings.Join(slices.Sorted(maps.Keys(v.absent)), ", "))
	}
	if err := o.ask(ctx, &v); err != nil {
		return v, err
	}
	if v.cutOff() {
		o.Close() // it was opened on a way that is gone
	}
	if p, ok := o.Provider.(provision.Noter); ok {
		v.Notes = append(v.Notes, p.Notes()...)
	}
	return v, nil
}

// absent are the hosts that the provider has to make, start or take over.
func absent(changes []provision.Change) map[string]bool {
	out := map[string]bool{}
	for _, c := range changes {
		if c.Kind == "host" && slices.Contains([]provision.Verb{provision.Create, provision.Start, provision.Adopt}, c.Verb) {
			out[c.Name] = true
		}
	}
	return out
}

// cutOff lets up begin though no host answers, where the provider has to make or mend more than hosts: a
// bastion or a firewall rule that somebody deleted keeps us from all of them. They are asked after that.
func (v *View) cutOff() bool {
	mends := slices.ContainsFunc(v.Provider, func(c provision.Change) bool {
		return c.Kind != "host" && slices.Contains([]provision.Verb{provision.Create, provision.Update, provision.Replace}, c.Verb)
	})
	away := slices.DeleteFunc(slices.Clone(v.Findings), func(f preflight.Finding) bool { return f.Check != "reachable" })
	if !mends || !v.exists || len(away) < len(v.Prepared.Cluster.Inventory.Hosts) {
		return false
	}
	for i, f := range v.Findings {
		if f.Check == "reachable" {
			v.Findings[i].Severity = preflight.SeverityWarning
		}
	}
	v.exists, v.Planned, v.left = false, nil, nil
	v.Notes = []string{"no host answers: what leads to them is repaired first, and what is to be done on them is found out then"}
	return true
}

// ask observes the hosts, checks them and plans.
func (o *Operation) ask(ctx context.Context, v *View) error {
	e, pool, err := o.Env(v.Prepared.Cluster)
	if err != nil {
		return err
	}
	o.looked = &openHosts{v.Prepared.Cluster.Known(), pool}
	e.Skip = v.absent
	seen, err := engine.Observe(ctx, e, v.absent, o.Parallel)
	if err != nil {
		return err
	}
	return o.evaluate(ctx, v, e, seen)
}

// evaluate plans from an observation and runs all checks.
func (o *Operation) evaluate(ctx context.Context, v *View, e *engine.Env, seen cluster.Observed) error {
	if err := o.judge(v, seen); err != nil {
		return err
	}
	if o.backup == nil {
		v.Findings = append(v.Findings, phases.StaleState(ctx, e, seen.Facts, o.Remove.Allow)...)
	}
	o.askExternalEtcd(ctx, v, e)
	v.Findings = append(v.Findings, o.ignored(phases.ShrunkQuota(ctx, e, v.Planned))...)
	if seen.Errors[""] == nil && o.backup == nil { // up follows a restore, and judges what the API has then
		v.Findings = append(v.Findings, o.ignored(slices.Concat(phases.TurnedPolicies(ctx, e, v.facts), phases.NewlyTokenless(ctx, e, v.facts),
			phases.Irreplaceable(ctx, e, v.Planned)))...)
	}
	if v.startsAPI() { // which asks them from then on
		v.Findings = append(v.Findings, phases.JudgeLogins(ctx, e, v.Reports)...)
	}
	if err := o.judgeDrains(ctx, v, e); err != nil {
		return err
	}
	return o.judgeUpgrade(ctx, v, e)
}

// askExternalEtcd adds what stands in the way of API servers with an etcd that others run.
func (o *Operation) askExternalEtcd(ctx context.Context, v *View, e *engine.Env) {
	found, refused := phases.AskExternalEtcd(ctx, e)
	v.Findings, v.Refusals = append(v.Findings, o.ignored(found)...), append(v.Refusals, refused...)
}

// judge turns what was seen into findings and a plan.
func (o *Operation) judge(v *View, seen cluster.Observed) (err error) {
	c := v.Prepared.Cluster
	v.facts, v.Reports = seen.Facts, seen.Reports
	if err := cluster.Older(c, seen.Reports); err != nil {
		return err
	}
	if err := seen.Errors[""]; err != nil {
		v.Notes = []string{fmt.Sprintf("API objects and nodes could not be compared; up applies them all, which changes none that is as it should be: %v", err)}
	}
	v.Findings = preflight.Run(o.checked(v, seen))
	if v.Path, err = upgrade.Find(o.way(c)); err != nil {
		return err
	}
	v.Notes = append(v.Notes, o.turn.notes...)
	if under := c.Secrets.Unfinished(); len(under) > 0 && o.turn.change == nil {
		v.Notes = append(v.Notes, fmt.Sprintf("the rotation of %v is not finished; %s", under, remedy.Textf("see how it is continued: clusterctl status %s", o.Spec.Path)))
	}
	for _, name := range c.Foreign {
		v.Notes = append(v.Notes, fmt.Sprintf("%s: others have installed one, which stays as it is", name))
	}
	if o.Instead != "" {
		v.Notes = append(v.Notes, fmt.Sprintf("the spec says %s: write %s there when this is done, or the next up will refuse to go back", o.Instead, c.Spec.Spec.Kubernetes.Version))
	}
	v.skip, c.Untouched, v.left = map[string]bool{}, map[string]bool{}, nil
	if !v.Prepared.Fresh {
		v.skipLost(seen.Errors)
	}
	exposed, err := o.exposed(v)
	if err != nil {
		return err
	}
	unread, err := unread(c)
	if err != nil {
		return err
	}
	v.Refusals = slices.Concat(o.outdated(v), cluster.Refusals(c), barred(c, seen), exposed, unread)
	v.noteLeavers(seen)
	v.noteKept()
	for _, h := range c.Inventory.Hosts {
		if o.Untouched != nil && o.Untouched(h) && !v.skip[h.Name] {
			v.skip[h.Name], c.Untouched[h.Name] = true, true
		}
	}
	if v.Planned, err = engine.Plan(c, o.runbook(), seen.Facts, v.skip); err != nil {
		return err
	}
	v.Findings = append(v.Findings, phases.Unsendable(v.Planned, o.bundles...)...)
	for _, name := range cluster.Undrained(c) {
		if !v.skip[name] {
			v.Notes = append(v.Notes, fmt.Sprintf("%s is not drained before its kubelet restarts: no other worker is reachable, Ready and schedulable", name))
		}
	}
	v.Findings = append(v.Findings, o.ignored(phases.JudgeWebhooks(c, seen.Dead, v.Planned))...)
	return nil
}

// exposed refuses to put keys that nobody can read yet where everybody can who may read the bucket.
func (o *Operation) exposed(v *View) ([]cluster.Refusal, error) {
	s := o.Spec.Spec.State
	if s.S3 == nil || len(s.AgeRecipients) > 0 || s.Unencrypted {
		return nil, nil
	}
	if encrypted, err := o.State.Encrypted(); err != nil || !encrypted && !v.Prepared.Fresh {
		return nil, err
	}
	return []cluster.Refusal{{Host: o.Spec.Path, Message: "the cluster's keys would be in the bucket " + s.S3.Bucket + " for everybody who reads it",
		Remedy: "name who may open them in spec.state.ageRecipients (docs/guides/gitops.md), or set spec.state.unencrypted: true"}}, nil
}

// checked is what preflight looks at.
func (o *Operation) checked(v *View, seen cluster.Observed) preflight.Input {
	c := v.Prepared.Cluster
	uid := c.Secrets.ClusterUID()
	if v.Prepared.Fresh {
		uid = ""
	}
	return preflight.Input{
		Spec:          o.Spec,
		Inventory:     running(running(c.Inventory, v.absent), c.Taken()),
		Reports:       seen.Reports,
		Errors:        seen.Errors,
		Facts:         seen.Facts,
		ClusterUID:    uid,
		ClusterCA:     string(c.Secrets.Known(pki.ClusterCA)),
		EtcdClusterID: c.Identity.EtcdClusterID,
		EtcdReplaced:  c.Begun.Former,
		Need:          cluster.InstallSize(c),
		Installed:     cluster.Installed(c, seen.Facts),
		Programs:      c.Programs,
		Archs:         slices.Sorted(maps.Keys(c.Programs)),
	}
}

// ignored turns the findings that the spec ignores into warnings.
func (o *Operation) ignored(found []preflight.Finding) []preflight.Finding {
	return preflight.Ignore(found, o.Spec.Spec.Host.IgnorePreflight)
}

// running is the inventory of the hosts that can be asked.
func running(inv inventory.Inventory, absent map[string]bool) inventory.Inventory {
	out := inv
	out.Hosts = slices.Clone(inv.Hosts)
	out.Hosts = slices.DeleteFunc(out.Hosts, func(h inventory.Host) bool { return absent[h.Name] })
	return out
}

// skipLost turns workers that cannot be reached into warnings: one dead worker must not keep the
// others from what they need. An unreachable control plane stops the run.
func (v *View) skipLost(errs map[string]error) {
	for i, f := range v.Findings {
		h, _ := v.Prepared.Cluster.Inventory.Get(f.Host)
		if f.Check == "reachable" && h.Role == inventory.Worker && errs[h.Name] != nil {
			v.Findings[i].Severity = preflight.SeverityWarning
			v.skip[h.Name] = true
			v.left = append(v.left, fmt.Errorf("%s was skipped: %w", h.Name, errs[h.Name]))
		}
	}
}

// startsAPI reports whether up would start an API server.
func (v View) startsAPI() bool {
	for s := range engine.Each(v.Planned) {
		if s.Key.Name == "kube-apiserver.service" {
			return true
		}
	}
	return false
}

// Changes reports whether up would change anything.
func (v View) Changes() bool {
	return engine.Steps(v.Planned) > 0 || slices.ContainsFunc(v.Provider, func(c provision.Change) bool { return c.Verb != provision.Keep })
}
