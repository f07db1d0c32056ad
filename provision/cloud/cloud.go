// Package cloud is the provider of hosts that are made as machines in a cloud. What there must be
// is a program in a package of its own for each cloud; Pulumi's engine makes it so, and this
// package decides what the engine may do: it never replaces a host and never deletes one that
// the rest of the program did not take out of the cluster first.
//
// What it keeps in the cluster's state directory:
//
//	pulumi/        the engine's state, its passphrase and its working directory
//	ssh/           the login key, when the spec names none, and the hosts' keys
package cloud

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Options is what a Provider is made of.
type Options struct {
	StateDir string // the cluster's own state directory
	CacheDir string // Pulumi's CLI and plugins are in it, shared by clusters
	SSH      sshhost.Options
	Log      *slog.Logger // nil: nothing is logged
	Env      []string     // more environment for the engine and its plugins

	// SaveKnownHosts replaces the file at provision.KnownHostsPath. If it is nil, the provider writes the file.
	SaveKnownHosts func([]byte) error
	// ServiceAccountKeys returns the public keys to publish for workload identity, or "" if there are none yet.
	ServiceAccountKeys func() (string, error)
	// ConfiguredProxy returns a host's ProxyCommand from the user's SSH configuration, or nil.
	ConfiguredProxy func(inventory.Host) (*inventory.Proxy, error)
	// EtcdStarted returns false only if the state shows that etcd has never run. If it is nil, all machines count as used.
	EtcdStarted func() bool
	// RevokesLoginKey reports whether machines may still have a leaked SSH key. It may be nil.
	RevokesLoginKey func() bool
	// PlanOnly is for a command that creates nothing. It may have read-only credentials, so missing permissions only warn.
	PlanOnly bool
}

// Provider makes hosts in a cloud.
type Provider struct {
	opts      Options
	endpoint  string
	discarded string // host that was taken away to be recreated; empty for none

	deleteLeftovers bool
	pluginVerified  bool
	notes           []string      // of the last preview
	steps           []engine.Step // of the last preview
}

var (
	_ provision.Provider = (*Provider)(nil)
	_ provision.Pruner   = (*Provider)(nil)

	_ provision.Discarder = (*Provider)(nil)
	_ provision.Remover   = (*Provider)(nil)
	_ provision.Noter     = (*Provider)(nil)
)

// New gives a provider. It touches nothing.
func New(o Options) *Provider {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if abs, err := filepath.Abs(o.StateDir); err == nil {
		o.StateDir = abs
	}
	return &Provider{opts: o}
}

func (p *Provider) engine(s *spec.Cluster, env ...string) *engine.Engine {
	home := os.Getenv("PULUMI_HOME")
	if home == "" {
		home = filepath.Join(p.opts.CacheDir, "pulumi")
	}
	return engine.New(engine.Options{
		Dir: filepath.Join(p.opts.StateDir, "pulumi"), Stack: s.Metadata.Name, Backend: s.Spec.Provider.Cloud().Backend, Home: home,
		CLI: filepath.Join(p.opts.CacheDir, "pulumi", "bin", "pulumi"), Env: slices.Concat(p.opts.Env, env), Log: p.opts.Log,
	})
}

// known is a cluster with what its state says.
type known struct {
	kind     kind
	engine   *engine.Engine
	state    engine.State
	cluster  layout.Cluster
	preview  pulumi.RunFunc // the program as it is judged
	program  pulumi.RunFunc // the program as it is carried out
	cause    *error         // what it returned: the engine passes its text on, not the error
	notes    *[]string      // what the preview has to say besides changes; nil: nobody asks
	held     []string       // URNs that the last preview excluded because of a read-back difference
	adopting []string       // IDs of the resources that the last preview would import

	proxies map[string]*inventory.Proxy // from the SSH configuration, by host
}

// read finds out what the state has of the cluster, and plans its machines.
func (p *Provider) read(ctx context.Context, s *spec.Cluster) (known, error) {
	kd, err := kindOf(s)
	if err != nil {
		return known{}, err
	}
	env, err := p.trustEnv(kd, s)
	if err != nil {
		return known{}, err
	}
	k := known{kind: kd, engine: p.engine(s, env...), cause: new(error)}
	if k.state, err = k.engine.State(ctx); err != nil {
		return k, err
	}
	k.cluster = layout.Cluster{Spec: s, Seen: kd.seen(k.state), Salt: strings.ToLower(rand.Text()[:6])}
	if k.cluster.Machines, err = layout.Plan(s, k.cluster.Seen); err != nil {
		return k, err
	}
	k.cluster.RevokesLoginKey = p.opts.RevokesLoginKey != nil && p.opts.RevokesLoginKey()
	k.proxies, err = p.configuredProxies(k)
	return k, err
}

// ready completes the cluster with the login key and nonces, and makes the programs.
func (k *known) ready(loginKey string) {
	k.cluster.LoginKey, k.cluster.Nonces = loginKey, k.nonces()
	told := func(c layout.Cluster) pulumi.RunFunc {
		program := k.kind.program(c)
		return func(ctx *pulumi.Context) error {
			*k.cause = program(ctx)
			return *k.cause
		}
	}
	open := k.cluster
	open.Unprotected, open.Notes = true, k.notes
	k.preview, k.program = told(open), told(k.cluster)
}

// nonces are those that the state keeps, and new ones for machines that are yet to be made.
func (k *known) nonces() map[string]string {
	out, names := map[string]string{}, []string{bastionOf(k.cluster.Spec)}
	maps.Copy(out, k.cluster.Seen.Nonces)
	for _, m := range k.cluster.Machines {
		names = append(names, m.Name)
	}
	for _, name := range names {
		if out[name] == "" && k.cluster.Seen.Machines[name] == "" {
			out[name] = rand.Text()
		}
	}
	return out
}

// bastionOf is the name of a cluster's bastion, if it has one.
func bastionOf(s *spec.Cluster) string { return s.Metadata.Name + "-bastion" }

// told gives the program's own error where it is one of a type: the engine passes on its text alone.
func (k *known) told(err error) error {
	if strangers, ok := errors.AsType[*layout.StrangersError](*k.cause); ok && err != nil {
		return strangers
	}
	if errors.As(*k.cause, new(*remedy.RefusedError)) && err != nil {
		return *k.cause
	}
	return err
}

// steps are those that the engine would take, with the deletion of hosts that are not among the
// machines. The engine is not asked for these: it would refuse, since hosts with a disk for etcd are protected. The
// cloud is asked for the things (URNs) in ask.
func (k *known) steps(ctx context.Context, ask []string) ([]engine.Step, error) {
	var gone []engine.Step
	for _, t := range k.state.Things {
		if step := deletion(t); k.leaves(step) {
			gone = append(gone, step)
		}
	}
	leave := urns(gone)
	steps, err := k.review(ctx, leave, ask)
	if err != nil {
		return nil, err
	}
	return append(slices.DeleteFunc(steps, func(s engine.Step) bool { return slices.Contains(leave, s.URN) }), gone...), nil
}

func deletion(t engine.Thing) engine.Step {
	return engine.Step{Op: engine.Delete, URN: t.URN, Type: t.Type, Name: t.Name, Parent: t.Parent, ID: t.ID, Protected: t.Protected, Old: t.Inputs}
}

// leaves says whether a thing is of a host that is not among the machines.
func (k *known) leaves(s engine.Step) bool {
	name := hostOf(s)
	return name != "" && !slices.ContainsFunc(k.cluster.Machines, func(m layout.Machine) bool { return m.Name == name })
}

// shared are the things (URNs) that the cloud is asked for. What is a host's own is not among them. Volumes
// come and go at machines with pods, and the plugins would detach them as changes by others. And a machine
// that is gone must not be recreated in silence, with an empty disk for etcd, nor can it be given an
// address: a host that does not answer is for "replace". Spot workers are the exception.
func (k *known) shared() []string {
	out := k.spot()
	for _, t := range k.state.Things {
		s := deletion(t)
		if t.ID != "" && (hostOf(s) == "" || t.Type == k.kind.grant) && !strings.HasPrefix(t.Type, "pulumi:") {
			out = append(out, t.URN)
		}
	}
	return out
}

// spot lists the machines (URNs) that the cloud may have reclaimed.
func (k *known) spot() []string {
	var out []string
	for _, t := range k.state.Things {
		if t.Type == k.kind.machine && slices.ContainsFunc(k.cluster.Machines, func(m layout.Machine) bool { return m.Spot && m.Name == t.Name }) {
			out = append(out, t.URN)
		}
	}
	return out
}

// Inventory gives the hosts as they are, or will be once they are made. It contacts none.
func (p *Provider) Inventory(ctx context.Context, s *spec.Cluster) (inventory.Inventory, error) {
	k, err := p.read(ctx, s)
	if err != nil {
		return inventory.Inventory{}, err
	}
	return p.inventory(k), nil
}

func (p *Provider) inventory(k known) inventory.Inventory {
	out := outputsOf(k.state.Outputs)
	p.endpoint, out.Places = out.Endpoint, k.places()
	inv := layout.Inventory(k.cluster.Spec, k.cluster.Machines, out, p.login(k.cluster.Spec))
	inv.OIDCProvider = k.identityProvider()
	for i, h := range inv.Hosts {
		inv.Hosts[i].DataDisks, inv.Hosts[i].SSH.Proxy = k.dataDisks(h.Name), cmp.Or(h.SSH.Proxy, k.proxies[h.Name])
	}
	return inv
}

// places says where the machines are that exist, by name.
func (k known) places() map[string]inventory.Place {
	out := map[string]inventory.Place{}
	for _, t := range k.state.Things {
		if t.Type == k.kind.machine && t.ID != "" {
			out[t.Name] = k.kind.place(k.cluster.Spec, t.ID, t.Inputs)
		}
	}
	return out
}

// Endpoint is the address of the API's load balancer, as the last inventory found it; empty before
// it is made, and where the cloud has none.
func (p *Provider) Endpoint() string { return p.endpoint }

// Preview says what Ensure and Prune would do.
func (p *Provider) Preview(ctx context.Context, s *spec.Cluster) ([]provision.Change, error) {
	return p.look(ctx, s, true)
}

// Removals is Preview for Destroy: a lost login key does not matter for that.
func (p *Provider) Removals(ctx context.Context, s *spec.Cluster) ([]provision.Change, error) {
	return p.look(ctx, s, false)
}

// look says what differs. Who wants to work on the hosts needs the login key of those that there are.
func (p *Provider) look(ctx context.Context, s *spec.Cluster, works bool) ([]provision.Change, error) {
	k, err := p.read(ctx, s)
	if err != nil {
		return nil, err
	}
	key, err := p.publicKey(s, works && k.state.Exists)
	if err != nil {
		return nil, err
	}
	p.notes, k.notes = nil, &p.notes
	if err := p.verifyPlugin(ctx, k); err != nil {
		return nil, err
	}
	if works {
		if err := p.readKeys(&k); err != nil {
			return nil, err
		}
		if err := p.preflight(ctx, k.kind, k.cluster); err != nil {
			return nil, err
		}
	}
	if err := p.findUnfinished(ctx, &k); err != nil {
		return nil, err
	}
	k.ready(key)
	steps, err := k.steps(ctx, k.shared())
	if err != nil && works {
		return nil, p.explainPreview(ctx, k, err)
	}
	if err != nil {
		return nil, err
	}
	var unused []string
	if works {
		if err := p.guard(ctx, k, steps); err != nil {
			return nil, err
		}
		p.steps, unused = steps, p.unusedHosts(ctx, k, steps)
		if err := p.checkPlan(ctx, k, unused); err != nil {
			return nil, err
		}
	}
	return p.unvisited(k, recreations(changes(k, steps), unused))
}

// Notes says what the last Preview found besides changes: newer images than the hosts'.
func (p *Provider) Notes() []string { return p.notes }

// unvisited marks the hosts whose key is not known: a run was cut off between their making and the
// first login, so there is nothing on them yet.
func (p *Provider) unvisited(k known, changes []provision.Change) ([]provision.Change, error) {
	keys, err := p.readHostKeys()
	if err != nil {
		return nil, err
	}
	for i, c := range changes {
		if c.Kind == "host" && c.Verb == provision.Keep && !keys.has(k.cluster.Seen.Machines[c.Name]) {
			changes[i].Verb, changes[i].Detail = provision.Start, c.Detail+", SSH host key will be verified at first login"
		}
	}
	return changes, nil
}

// Ensure makes the machines that are missing and returns when they and all control planes can be worked on;
// a worker that let us in before is not waited for. What others changed or deleted in the cloud it puts
// right, but for the hosts themselves. It refuses to replace a host, and leaves those alone that the spec no
// longer names. After Discard it makes that one host again, and the others stay as they are, also where the
// spec has changed. In a cluster that has never started etcd, it replaces and deletes hosts as the spec requires.
func (p *Provider) Ensure(ctx context.Context, s *spec.Cluster, to event.Sink) (inventory.Inventory, error) {
	k, err := p.up(ctx, s, turn{mends: true, recreates: true, judge: func(k known, steps []engine.Step) ([]string, error) {
		others, err := p.others(k, steps)
		return append(urns(unnamed(k, steps)), others...), err
	}}, to)
	if err != nil {
		return inventory.Inventory{}, err
	}
	inv := p.inventory(k)
	if err := p.await(ctx, k, inv, to); err != nil {
		return inv, err
	}
	return inv, p.endFirstRun()
}

// Prune deletes the hosts that the spec no longer names, control planes too: their members have left
// etcd, one after the other, before it is called.
func (p *Provider) Prune(ctx context.Context, s *spec.Cluster, to event.Sink, keep ...string) error {
	kept := func(st engine.Step) bool { return slices.Contains(keep, hostOf(st)) }
	_, err := p.up(ctx, s, turn{prunes: len(keep) == 0, judge: func(k known, steps []engine.Step) ([]string, error) {
		others, err := p.others(k, steps)
		if err != nil {
			return nil, err
		}
		leave := urns(slices.DeleteFunc(unnamed(k, steps), func(st engine.Step) bool { return !kept(st) }))
		return append(others, leave...), release(ctx, k, slices.DeleteFunc(unnamed(k, steps), kept))
	}}, to)
	return err
}

// others are the hosts (URNs of what differs) that wait for their turn while one is recreated. Where
// none is, they are refused.
func (p *Provider) others(k known, steps []engine.Step) ([]string, error) {
	if p.discarded == "" {
		return nil, refuse(k, steps)
	}
	return urns(differing(k, steps)), nil
}

// Discard deletes the machine of one host of the spec, with its disks; Ensure makes another one.
// The engine itself is never asked to replace a machine: it would do so to all that differ.
func (p *Provider) Discard(ctx context.Context, s *spec.Cluster, host string, to event.Sink) error {
	p.discarded = host
	k, err := p.read(ctx, s)
	if err != nil || !k.state.Exists {
		return err
	}
	if err := p.adopt(ctx, k, to); err != nil {
		return err
	}
	_, err = p.up(ctx, s, turn{without: host, judge: func(k known, steps []engine.Step) ([]string, error) {
		leave, its := differing(k, steps), []engine.Step(nil)
		for _, step := range unnamed(k, steps) {
			if hostOf(step) == host {
				its = append(its, step)
			} else {
				leave = append(leave, step)
			}
		}
		return urns(leave), release(ctx, k, its)
	}}, to)
	return err
}

// release lets the engine delete things: those that are protected from it, and those that are gone already,
// which not every cloud lets anybody delete once more.
func release(ctx context.Context, k known, steps []engine.Step) error {
	for _, step := range steps {
		if !step.Protected {
			continue
		}
		if err := k.engine.Unprotect(ctx, step.URN); err != nil {
			return err
		}
	}
	if len(steps) == 0 {
		return nil
	}
	if err := k.keepVolumes(ctx); err != nil {
		return err
	}
	return k.engine.Refresh(ctx, urns(steps))
}

func urns(steps []engine.Step) []string {
	var out []string
	for _, step := range steps {
		out = append(out, step.URN)
	}
	return out
}

// maxRetries limits the repetitions after transient errors. Each one starts with a preview, which gives the cloud time.
const maxRetries = 3

// turn is one use of up.
type turn struct {
	without   string        // host that is omitted; empty for none
	mends     bool          // what others changed or deleted in the cloud is put right
	prunes    bool          // all hosts that left the cluster are deleted, and so are their pools
	reclaimed []engine.Step // spot workers that are recreated, each with a new nonce
	recreates bool          // unused hosts that differ from the spec are deleted first
	retries   int           // how many attempts have ended with a transient error
	judge     func(known, []engine.Step) (leave []string, err error)
}

// up previews, lets the turn's judge say what is left alone or why nothing is done, and makes the rest.
// It returns the cluster with the state after that.
func (p *Provider) up(ctx context.Context, s *spec.Cluster, t turn, to event.Sink) (known, error) {
	k, err := p.read(ctx, s)
	if err != nil {
		return k, err
	}
	k.cluster.Machines = slices.DeleteFunc(k.cluster.Machines, func(m layout.Machine) bool { return m.Name == t.without })
	key, err := p.ensureKey(s, k.state.Exists)
	if err != nil {
		return k, err
	}
	if err := errors.Join(p.verifyPlugin(ctx, k), p.findUnfinished(ctx, &k), p.place(ctx, &k), p.readKeys(&k)); err != nil {
		return k, err
	}
	k.cluster.Pruning = t.prunes
	k.lose(t.reclaimed)
	k.ready(key)
	var ask []string
	if t.mends {
		ask = k.shared()
	}
	steps, err := k.steps(ctx, ask)
	if err != nil {
		return k, err
	}
	if err := p.guard(ctx, k, steps); err != nil {
		return k, err
	}
	if t.recreates {
		t.recreates = false
		if unused := p.unusedHosts(ctx, k, steps); len(unused) > 0 {
			if err := p.deleteUnused(ctx, k, unused, to); err != nil {
				return k, err
			}
			return p.up(ctx, s, t, to)
		}
	}
	leave, err := t.judge(k, steps)
	if err != nil {
		return k, err
	}
	if !t.prunes {
		leave = append(leave, poolDeletions(steps)...)
	}
	if err := errors.Join(k.engine.RecordPlugin(k.kind.plugin), p.clearUnfinished(ctx, k, to), k.retain(ctx)); err != nil {
		return k, err
	}
	if drifted := slices.DeleteFunc(slices.Clone(steps), func(st engine.Step) bool { return !st.Drifted }); len(drifted) > 0 {
		reclaimed := slices.DeleteFunc(slices.Clone(drifted), func(st engine.Step) bool { return !isHost(k, st) })
		k.lose(drifted)
		if err := p.forget(k); err != nil {
			return k, err
		}
		if err := k.mend(ctx, drifted, to); err != nil {
			return k, err
		}
		t.mends, t.reclaimed = false, reclaimed
		return p.up(ctx, s, t, to)
	}
	if len(k.state.Pending) == 0 && k.state.Exists && !slices.ContainsFunc(steps, func(st engine.Step) bool { return st.Op != engine.Same && !slices.Contains(leave, st.URN) }) {
		return k, nil
	}
	replaced := slices.DeleteFunc(slices.Clone(steps), func(st engine.Step) bool { return st.Op != engine.Replace || slices.Contains(leave, st.URN) })
	k.lose(replaced)
	k.ready(key)
	if err := errors.Join(p.forget(k), p.beginFirstRun(k)); err != nil {
		return k, err
	}
	for _, begun := range k.state.Pending {
		emit(to, event.Warning, "", doubt(k.kind, begun))
	}
	err = k.told(k.engine.Up(ctx, k.program, engine.Limits{Leave: slices.Concat(leave, k.held)}, progress(k, to)))
	if engine.Transient(err) && t.retries < maxRetries {
		t.retries, t.reclaimed = t.retries+1, nil // Some reclaimed workers may exist again.
		emit(to, event.Warning, "", fmt.Sprintf("retrying after a temporary error (%d of %d): %v", t.retries, maxRetries, err))
		return p.up(ctx, s, t, to)
	}
	if err != nil {
		return k, err
	}
	after, err := p.read(ctx, s)
	return after, err
}

// lose takes machines that are gone, or go now, for such as never were: others of their names are others.
func (k *known) lose(steps []engine.Step) {
	for _, s := range steps {
		if (s.Op == engine.Create || s.Op == engine.Replace) && s.Type == k.kind.machine {
			delete(k.cluster.Seen.Machines, s.Name)
			delete(k.cluster.Seen.Nonces, s.Name)
		}
	}
}

// mend puts right what others changed or deleted in the cloud. It is done before anything else and with the
// machines that there are, so that no host depends on what is not there yet; the engine touches nothing but
// these things.
func (k *known) mend(ctx context.Context, drifted []engine.Step, to event.Sink) error {
	if err := k.engine.Refresh(ctx, urns(drifted)); err != nil {
		return err
	}
	// What was changed is put back by the run that follows; it may have dependants that leave in that.
	wanted := urns(slices.DeleteFunc(drifted, func(s engine.Step) bool { return s.Op != engine.Create || isHost(*k, s) }))
	if len(wanted) == 0 {
		return nil
	}
	k.cluster.Machines = slices.DeleteFunc(slices.Clone(k.cluster.Machines), func(m layout.Machine) bool { return k.cluster.Seen.Machines[m.Name] == "" })
	k.ready(k.cluster.LoginKey)
	for _, urn := range wanted { // a bastion's nonce is kept before it is made
		if strings.Contains(urn, k.kind.machine) {
			wanted = append(wanted, strings.Replace(urn, k.kind.machine, layout.BastionType, 1))
		}
	}
	return k.told(k.engine.Up(ctx, k.program, engine.Limits{Only: wanted}, progress(*k, to)))
}

// doubt says what becomes of a thing whose making was cut off.
func doubt(kd kind, t engine.Thing) string {
	begun := fmt.Sprintf("a previous run was interrupted while creating %s %s; ", kd.word(t.Type), t.Name)
	if kd.sought(t.Type) {
		return begun + "if the resource exists, it will be imported into the Pulumi state"
	}
	return fmt.Sprintf("%sclusterctl cannot check whether %s created the resource; %s", begun, kd.name,
		remedy.Do("if this run fails because the resource exists, delete it in the cloud and retry"))
}

// LeftError lists what could not be deleted, with ids.
type LeftError struct {
	Err  error
	Left []string
}

func (e *LeftError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *LeftError) Explain() remedy.Problems {
	problem := remedy.Explain(e.Err).Merge()
	problem.Cause += "\nleft in the cloud:\n  " + strings.Join(e.Left, "\n  ")
	problem.Steps = problem.Steps.Or(remedy.Do("delete these resources in the cloud, or fix the error and run \"down\" again"))
	return remedy.Problems{problem}
}

func (e *LeftError) Unwrap() error { return e.Err }

// Destroy deletes the machines, then the network, and at last the engine's state. What Kubernetes
// itself made in the cloud must be gone before, see DeleteLeftovers: it would be left behind, and hold
// the network. Volumes do not: to is told of those that stay.
func (p *Provider) Destroy(ctx context.Context, s *spec.Cluster, to event.Sink) error {
	k, err := p.read(ctx, s)
	if err != nil || !k.state.Exists {
		return err
	}
	if err := p.verifyPlugin(ctx, k); err != nil {
		return err
	}
	volumes, holding, err := k.findLeftovers(ctx)
	if err != nil {
		return err
	}
	if len(holding) > 0 && !p.deleteLeftovers {
		return k.refuseLeftovers(holding)
	}
	if err := p.adopt(ctx, k, to); err != nil {
		return err
	}
	if err := k.takeOver(ctx, holding, to); err != nil {
		return err
	}
	if err := errors.Join(k.keepVolumes(ctx), k.retain(ctx)); err != nil {
		return err
	}
	if err := k.engine.Destroy(ctx, progress(k, to)); err != nil {
		return p.left(ctx, k, err)
	}
	k.tellVolumes(volumes, to)
	return nil
}

// tellVolumes names the volumes that stay.
func (k known) tellVolumes(volumes []layout.Leftover, to event.Sink) {
	for _, v := range volumes {
		emit(to, event.Warning, "", fmt.Sprintf("%s was not deleted from %s because it might contain data; %s", v.Text, k.kind.name, remedy.Do("delete it when the data is no longer needed")))
	}
}

// left says what a failed Destroy left.
func (p *Provider) left(ctx context.Context, k known, cause error) error {
	state, err := k.engine.State(context.WithoutCancel(ctx))
	if err != nil {
		return errors.Join(cause, err)
	}
	out := &LeftError{Err: cause}
	for _, t := range state.Things {
		if t.ID != "" && !strings.HasPrefix(t.Type, "pulumi:") {
			out.Left = append(out.Left, fmt.Sprintf("%s %s (%s)", k.kind.word(t.Type), t.Name, t.ID))
		}
	}
	if len(out.Left) == 0 {
		return cause
	}
	return out
}

// outputsOf reads what the program exports; what is not there yet is empty.
func outputsOf(outputs map[string]any) layout.Outputs {
	text := func(key string) string { s, _ := outputs[key].(string); return s }
	return layout.Outputs{Endpoint: text("endpoint"), Bastion: text("bastion"), Public: texts(outputs["public"])}
}

func texts(v any) map[string]string {
	out := map[string]string{}
	m, _ := v.(map[string]any)
	for k, v := range m {
		if s, ok := v.(string); ok {
			out[k] = s
		}
	}
	return out
}

// seen is what the state says of a cluster.
func (kd kind) seen(state engine.State) layout.Seen {
	out := layout.Seen{
		Founded: len(state.Things) > 0, Images: texts(state.Outputs["images"]), Machines: map[string]string{}, Taken: map[string]bool{},
		Nonces: map[string]string{}, Boot: map[string]layout.BootSettings{}, HasDisks: map[string]bool{},
		Addresses: map[string]netip.Addr{}, Zones: map[string]string{}, Pending: map[string][]string{},
		Inputs: map[string]map[string]map[string]any{},
	}
	for _, t := range state.Things {
		out.IDs = append(out.IDs, t.ID)
		if out.Inputs[t.Type] == nil {
			out.Inputs[t.Type] = map[string]map[string]any{}
		}
		out.Inputs[t.Type][t.Name] = t.Inputs
		if t.Type == layout.ImagesType {
			out.Images = texts(t.Inputs["images"])
		} else if component(t.Type) && t.Type != layout.PoolType {
			out.Nonces[t.Name], _ = t.Inputs["nonce"].(string)
			out.Boot[t.Name] = texts(t.Inputs["boot"])
		}
		if t.Type == kd.disk && strings.HasPrefix(t.Name, hostOf(deletion(t))+"-data-") { // A disk keeps its host in its zone.
			host := hostOf(deletion(t))
			out.HasDisks[host], out.Zones[host] = true, textOf(kd.zone)(t.Inputs)
		}
		if t.Type != kd.machine {
			continue
		}
		out.Machines[t.Name] = t.ID
		out.Zones[t.Name], _ = t.Inputs[kd.zone].(string)
		out.Taken[t.Name] = kd.taken != nil && kd.taken(t.Inputs)
		if a, err := netip.ParseAddr(kd.address(t.Inputs)); err == nil {
			out.Addresses[t.Name] = a
		}
	}
	for _, t := range state.Pending {
		out.Founded = true
		out.Pending[t.Type] = append(out.Pending[t.Type], t.Name)
	}
	return out
}
