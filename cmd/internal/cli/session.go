package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/addon"
	"clusterctl/components/addon/source"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/report/redact"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/cloud"
	"clusterctl/provision/event"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
	"clusterctl/provision/timescale"
)

// clusterOptions are the flags of every command that works on a cluster.
type clusterOptions struct {
	ctx        context.Context // the command's, set before it runs; its state lives as long
	streams    Streams
	log        *slog.Logger
	filter     *redact.Filter
	bundleDir  string
	publisher  release.Publisher
	parallel   int // hosts
	rolloutCap int // see spec.Cluster.ParallelFlag
	clusters   int
	format     view.Format
	yes        bool // nothing is asked
	failFast   bool // start no further cluster after a failure
	brief      bool // see sshhost.Options
	skipChecks []string
	deadline   deadlineFlag
	allow      allowFlag
	dryRun     bool
	approved   bool // a person has approved the saved plan
	planOnly   bool // see cloud.Options
	offline    bool // sessions have only their spec
	outcome    outcome
	invocation string         // the command as the journal records it
	resume     remedy.Command // see resumeCommand
	request    state.Request  // without the spec and the plan
	asked      *prompts
	whose      string            // begins questions where there are several clusters: "prod: "
	notes      event.Sink        // nil: the streams' own
	blocking   []finding.Finding // the errors that ShowFindings printed last
}

// addYesFlag is for commands that ask.
func (o *clusterOptions) addYesFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "skip the confirmation prompt")
}

func (o *clusterOptions) addBundleDirFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.bundleDir, "bundle-dir", "", "bundle directory (default $CLUSTERCTL_CACHE/bundles or the user cache)")
}

func (o *clusterOptions) addFlags(cmd *cobra.Command, formats ...view.Format) {
	o.addBundleDirFlag(cmd)
	o.parallel = defaultParallel
	cmd.Flags().Var(parallelFlag{&o.parallel, &o.rolloutCap}, "parallel", "`number` of hosts to process in parallel; if set, also caps a rollout")
	addOutputFlag(cmd, &o.format, formats...)
}

// session is one command's work on one cluster, as its flags say.
type session struct {
	*clusterOptions
	workflow.Session
	intent run.Intent // the limits that the flags set for up
}

// open reads the spec and finds everything that belongs to it. It changes nothing.
func (o *clusterOptions) open(path string) (*session, error) {
	if o.offline {
		return o.openOffline(path)
	}
	return o.checked(o.openUnchecked(path))
}

// checked returns a session unless its state is misplaced or belongs to another spec.
func (o *clusterOptions) checked(s *session, err error) (*session, error) {
	if err != nil {
		return nil, err
	}
	if err := s.CheckState(o.ctx); err != nil {
		return nil, errors.Join(s.SpecError, err)
	}
	return s, nil
}

// openUnchecked is open for commands that must work while the state is not where the spec says.
func (o *clusterOptions) openUnchecked(path string) (*session, error) {
	c, invalid := spec.Load(path)
	if c = cmp.Or(c, spec.Inspectable(invalid)); c == nil {
		return nil, invalid
	}
	s, err := o.session(c)
	if err != nil {
		return nil, errors.Join(invalid, err)
	}
	s.SpecError = invalid
	return s, nil
}

// on does a command's work on the cluster of one spec.
func (o *clusterOptions) on(path string, do func(*session) error) error {
	s, err := o.open(path)
	if err != nil {
		return err
	}
	return do(s)
}

// session begins the work on a cluster of a spec that was read.
func (o *clusterOptions) session(c *spec.Cluster) (*session, error) {
	request := o.request
	request.Spec = redact.SettingsHash(c)
	o.filter.Add(func() []string { return redact.OfSpec(c, os.Environ()) })
	c.Hash, c.SkipFlags, c.ParallelFlag = redact.SpecHash(c), o.skipChecks, o.rolloutCap
	if err := c.ValidateSkipFlags(); err != nil {
		return nil, err
	}
	addPresetWarnings(c)
	timescale.Raise(o.ctx, c.Spec.Host.TimeoutScale)
	dir, err := o.openState(o.ctx, c)
	if err != nil {
		return nil, err
	}
	o.prompts() // made here, before hosts ask side by side
	copies, err := o.openCopies(c)
	if err != nil {
		return nil, err
	}
	hostKeys := sharedHostKeys(c, dir)
	fleet := o.network(c, hostKeys)
	s := &session{clusterOptions: o, Session: workflow.Session{
		Spec: c, State: dir, Login: o.near(c, openAsSpecified(c, dir, fleet.Open)), LastDrop: fleet.LastDrop, Operator: o, Notice: o.notice, Holder: holder(), Invocation: o.invocation,
		Log: o.log, Filter: o.filter, Rand: rand.Reader, Parallel: o.parallel, Copies: copies, OwnAddons: o.ownAddons, Dial: fleet.DialContext, Getenv: os.Getenv,
		Unattended: o.yes, Resume: o.resume, Request: request, Tunnel: throughTunnel, Deadline: o.deadline.Deadline,
		Allow: o.allow, Approval: new(workflow.Approval), DryRun: o.dryRun, Report: o.outcome.report,
		Checkout: specCheckout{o.ctx, c}, HostKeys: hostKeys.Of,
		Origin: sync.OnceValue(func() state.Origin { return originOf(o.ctx, c) }),
	}}
	if o.outcome.session = s; s.Report != nil {
		s.Deadline.Pause = &s.Report.Pause
	}
	s.useBundles(s.orFromCluster(s.orPublished(o.bundlesOf(c, o.download(c.Spec.Bundle)), true)))
	return s, s.chooseProvider()
}

// useBundles selects where the command gets its bundles.
func (s *session) useBundles(source openBundle) { s.Bundles = &workflow.Bundles{Source: source} }

// checkRelease refuses a spec whose Kubernetes version cannot be installed.
func checkRelease(c *spec.Cluster) error {
	if _, err := release.For(c.Spec.Kubernetes.Version); err != nil {
		place := c.Path
		if base, line := c.InheritedFrom("spec.kubernetes.version"); base != "" {
			place = fmt.Sprintf("%s:%d", base, line)
		}
		return &UsageError{fmt.Errorf("%s: spec.kubernetes.version: %w", place, err)}
	}
	for i, p := range c.Spec.Workers {
		if _, err := release.For(p.KubernetesVersion); err != nil && p.KubernetesVersion != "" {
			field := fmt.Sprintf("spec.workers[%d].kubernetesVersion", i)
			return &UsageError{fmt.Errorf("%s: %s: %w", c.Origin(field), field, err)}
		}
	}
	return nil
}

// ownAddons is an [workflow.OwnAddons].
func (o *clusterOptions) ownAddons(ctx context.Context, c *spec.Cluster, before []addon.Addon, keep bool) ([]addon.Addon, error) {
	cache, err := cacheDir()
	if err != nil {
		return nil, err
	}
	files := source.ReaderOf(c)
	files.Cache, files.Getenv, files.Keep = cache, os.Getenv, keep
	files.Private = append(files.Private, strings.TrimSpace(os.Getenv(ageVariable)))
	return addon.Own(ctx, c, files, before)
}

// ssh says how hosts are logged in to.
func (o *clusterOptions) ssh() sshhost.Options {
	return sshhost.Options{
		Log: o.log, AgentSocket: os.Getenv("SSH_AUTH_SOCK"), SudoPassword: o.sudoPassword, Passphrase: o.passphrase,
		Brief: o.brief, Answer: o.secondFactor, Notice: o.notice, ReadFile: spec.ReadText,
	}
}

// notice tells a person what a host is waited for.
func (o *clusterOptions) notice(host, text string) {
	to := o.notes
	if to == nil {
		to = view.Notes(o.streams.Err, o.format)
	}
	to.Emit(event.Event{Kind: event.Note, Host: host, Text: o.filter.Message(text)})
}

func (s *session) chooseProvider() error {
	if s.Spec.Spec.Provider.SSH != nil {
		s.Provider = static.New()
		return nil
	}
	cache, err := cacheDir()
	if err != nil {
		return err
	}
	if s.Spec.Spec.Provider.Cloud() != nil {
		p := cloud.New(cloud.Options{StateDir: s.State.Path(), CacheDir: cache, SSH: s.ssh().Scaled(s.Spec.Spec.Host.Scaled), Log: s.log,
			SaveKnownHosts: s.State.SaveKnownHosts, ServiceAccountKeys: s.ServiceAccountKeys, ConfiguredProxy: static.New().ConfiguredProxy, EtcdStarted: s.etcdStarted,
			RevokesLoginKey: s.revokesLoginKey, PlanOnly: s.planOnly})
		s.Provider, s.Endpoint = p, p.Endpoint
		return nil
	}
	return s.chooseLocalProvider(cache)
}

// holder says who works here, for the one who meets a lock.
func holder() state.Holder {
	name := os.Getenv("USER")
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	machine, _ := os.Hostname() // only for people: an empty name does no harm
	return state.Holder{User: name, Machine: machine, PID: os.Getpid()}
}

func cacheDir() (string, error) {
	if dir := os.Getenv("CLUSTERCTL_CACHE"); dir != "" {
		return dir, nil
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", remedy.With(fmt.Errorf("cannot determine the cache directory: %w", err), remedy.Do("set CLUSTERCTL_CACHE to a directory"))
	}
	return filepath.Join(dir, "clusterctl"), nil
}

var _ workflow.Operator = (*clusterOptions)(nil)

// ShowPlan writes a plan to standard error. With --yes and JSON nobody reads it.
func (o *clusterOptions) ShowPlan(p workflow.Plan) error {
	if o.dryRun {
		o.outcome.plan = &p // It is the result.
		return nil
	}
	if o.yes && o.format == view.JSON {
		return nil
	}
	return view.NewOutput(view.Filtered{Writer: o.streams.Err, Filter: o.filter.Result}, view.Text).Plan(o.filteredPlan(p), p.Whole)
}

// ShowFindings writes findings to standard error.
func (o *clusterOptions) ShowFindings(found []finding.Finding) error {
	o.blocking = slices.DeleteFunc(slices.Clone(found), func(f finding.Finding) bool { return !f.Blocks() })
	o.outcome.report.Found(found...)
	if found = finding.WithoutAccepted(found); len(found) == 0 {
		return nil
	}
	if o.format == view.JSON {
		view.FindingLines(o.streams.Err, o.filteredFindings(found))
		return nil
	}
	return view.NewOutput(o.streams.Err, view.Text).Findings(o.filteredFindings(found))
}

// Confirm asks on the terminal, unless --yes is given.
func (o *clusterOptions) Confirm(ctx context.Context, question string) error {
	return confirm(ctx, o.streams, question, o.yes)
}

// ConfirmName asks for the cluster's name, unless --yes is given.
func (o *clusterOptions) ConfirmName(ctx context.Context, question, name string) error {
	return confirmName(ctx, o.streams, question, name, o.yes)
}

// Choose asks for the number of an answer.
func (o *clusterOptions) Choose(ctx context.Context, question string, answers []string) (int, error) {
	return choose(ctx, o.streams, question, answers)
}

// Progress shows events on standard error until stop is called.
func (o *clusterOptions) Progress() (event.Sink, func()) {
	to, stop := view.Progress(o.streams.Err, view.IsTerminal(o.streams.Err), o.format)
	return o.filter.Events(to), stop
}

func shownFindings(findings []finding.Finding) []view.Finding {
	out := make([]view.Finding, len(findings))
	for i, f := range findings {
		out[i] = view.Finding{Host: f.Host, Check: f.Check, Code: f.StableCode(), Severity: string(f.Severity), Message: f.Message, Remedy: f.Remedy, Steps: view.RemedySteps(f.Remedy)}
	}
	return out
}

// shownPlan is a plan as it is printed.
func shownPlan(p workflow.Plan) view.Plan {
	out := view.Plan{Cluster: p.Cluster, Reverts: p.Reverts, Impact: shownImpact(p.Impact), Notes: p.Notes, Unfinished: p.Unfinished, Errors: p.Errors, FullCommand: p.FullCommand, Provider: p.Provider}
	if p.Impact != nil && p.Impact.Recipients.Changes() && !p.Impact.NewCluster {
		out.Phases = append(out.Phases, recipientsPhase(p.Impact.Recipients))
	}
	for _, phase := range p.Phases {
		shown := view.PhasePlan{Name: phase.Name, Doc: phase.Doc}
		for _, h := range phase.Hosts {
			shown.Hosts = append(shown.Hosts, view.HostPlan{Host: h.Host, Steps: shownSteps(h, p.Changes)})
		}
		out.Phases = append(out.Phases, shown)
	}
	if len(p.Actions) > 0 {
		out.Phases = append(out.Phases, actionsPhase(p.Actions))
	}
	return out
}

// actionsPhase groups the actions of one phase by their hosts.
func actionsPhase(actions []workflow.Action) view.PhasePlan {
	out := view.PhasePlan{Name: actions[0].Phase}
	for i, a := range actions {
		if i == 0 || a.Host != actions[i-1].Host {
			out.Hosts = append(out.Hosts, view.HostPlan{Host: a.Host})
		}
		last := &out.Hosts[len(out.Hosts)-1]
		last.Steps = append(last.Steps, view.Step{Verb: a.Verb, Kind: a.Kind, Title: a.Title, Why: a.Why})
	}
	return out
}

func shownSteps(h workflow.HostSteps, changes map[resource.Key][]resource.Change) []view.Step {
	out := make([]view.Step, len(h.Steps))
	for i, s := range h.Steps {
		out[i] = view.Step{Verb: view.Verb(s.Verb), Kind: string(s.Key.Kind), Title: s.Want.Title(), Why: s.Why, Changes: slices.Clone(changes[s.Key]),
			FirstStart: s.FirstStart(), OnlyRereads: s.OnlyRereads()}
		if s.Key.Kind == resource.KindSchedule {
			out[i].Kind, out[i].Title = string(resource.KindNode), s.Key.Host // drain node worker-1
		}
	}
	return out
}
