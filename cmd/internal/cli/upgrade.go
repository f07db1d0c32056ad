package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/redact"
	"clusterctl/phases/workflows/up"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// upgradeFlags are what an upgrade may be told beside the spec.
type upgradeFlags struct {
	to          string
	planeOnly   bool
	pools       []string
	unavailable string
	timeout     time.Duration
	stuck       string
	chain       bool
	prerelease  bool
	older       bool
	pauseAfter  string
	saved       *savedPlans // of --plan; may be nil
}

func newUpgradeCommand(o *clusterOptions) *cobra.Command {
	f := &upgradeFlags{}
	cmd := &cobra.Command{
		Use:   "upgrade SPEC",
		Short: "Perform a rolling upgrade",
		Long: "Upgrades etcd, API servers, controllers and nodes, in that order, to the version in the spec.\n" +
			"\"up\" performs the same rolling upgrade, but this command has flags to choose the version, the\n" +
			"worker pools and the drain settings.\n\n" +
			"If a component fails to start, its host is rolled back. To resume after an interruption, run the\n" +
			"same command again.",
		Example: "  clusterctl upgrade plan cluster.yaml\n" +
			"  clusterctl upgrade cluster.yaml --yes\n" +
			"  clusterctl upgrade cluster.yaml --to v1.38.0 --control-plane-only\n" +
			"  clusterctl upgrade cluster.yaml --workers default --max-unavailable 25%\n" +
			"  clusterctl upgrade cluster.yaml --pause-after worker-1 --drain-timeout 10m --stuck-budget skip",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if f.saved, err = o.reviewedPlans(cmd); err != nil {
				return err
			}
			return o.upgrade(cmd.Context(), args[0], f)
		},
	}
	o.addFlags(cmd)
	f.add(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	cmd.Flags().StringVar(&f.pauseAfter, "pause-after", "", "pause after the host or phase with this `name`; the next upgrade resumes from there")
	o.addPlanFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("plan", "chain")
	cmd.AddCommand(newUpgradePlanCommand(o, f))
	return cmd
}

func newUpgradePlanCommand(o *clusterOptions, f *upgradeFlags) *cobra.Command {
	var rehearse bool
	cmd := &cobra.Command{
		Use:   "plan SPEC...",
		Short: "Show the upgrade path, order, disruption and blockers",
		Long: "Checks the hosts, etcd, the API and the new binaries without changing the cluster. Exits with 3 if\n" +
			"the upgrade path is unsupported or the new binaries reject the spec's flags, and with 1 if another\n" +
			"check blocks the upgrade.\n\n" +
			"With --rehearse, also runs the current and the target control plane on isolated copies of a new etcd\n" +
			"snapshot. Reports components that fail, objects that become unreadable and workloads that would\n" +
			"restart, and then exits with 7. This requires Linux and the bundles of both versions.",
		Example: "  clusterctl upgrade plan cluster.yaml\n  clusterctl upgrade plan cluster.yaml --to v1.38.0 -o json\n" +
			"  clusterctl upgrade plan cluster.yaml --rehearse -o markdown",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.each(cmd.Context(), args, view.FindingsTable(), func(ctx context.Context, s *session) error {
				s, err := s.openUpgrade(s.Spec.File, f, f.to)
				if err != nil {
					return err
				}
				return s.planUpgrade(ctx, rehearse)
			})
		},
	}
	o.addClustersFlag(cmd)
	o.addFlags(cmd, view.Markdown)
	o.addSkipCheckFlag(cmd)
	f.add(cmd)
	cmd.Flags().BoolVar(&rehearse, "rehearse", false, "test the target version on an isolated copy of the cluster's data")
	return cmd
}

func (s *session) planUpgrade(ctx context.Context, rehearse bool) error {
	if err := requireLinux("--rehearse", runtime.GOOS); rehearse && err != nil {
		return err
	}
	v, err := up.Preview(ctx, s.Session, s.intent)
	if err != nil {
		return err
	}
	defer v.Close()
	shown := shownUpgrade(v)
	shown.Findings = s.filteredFindings(slices.Concat(v.Refusals, v.Findings))
	if rehearse {
		shown.Rehearsal, err = up.Rehearse(ctx, v)
	}
	if shown.Rehearsal != nil {
		for i, f := range shown.Rehearsal.Findings { // A component's error can quote its arguments.
			shown.Rehearsal.Findings[i].Message = s.filter.Message(f.Message)
		}
	}
	blocked := errors.Join(v.Verdict(), err)
	if blocked != nil {
		shown.Errors = strings.Split(s.filter.Message(blocked.Error()), "\n")
	}
	if err := view.NewOutput(s.streams.Out, s.format).Upgrade(shown); err != nil {
		return err
	}
	return s.saidOnce(errors.Join(s.ShowFindings(v.Findings), cmp.Or(blocked, shown.Rehearsal.Verdict())), v.Findings)
}

func (f *upgradeFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.to, "to", "", "target Kubernetes `version` (default: from the spec)")
	flags.BoolVar(&f.planeOnly, "control-plane-only", false, "upgrade the control plane but not the workers")
	flags.StringSliceVar(&f.pools, "workers", nil, "upgrade the control plane and only this worker `pool`; can be repeated")
	flags.StringVar(&f.unavailable, "max-unavailable", "", "`number` or percentage of workers to upgrade at a time, in all pools together (default: from the spec)")
	flags.DurationVar(&f.timeout, "drain-timeout", 0, "time limit for draining a node (default: from the spec)")
	flags.StringVar(&f.stuck, "stuck-budget", "", "action when a drain times out, for example because of a PodDisruptionBudget: \"stop\" ends the upgrade, \"skip\" skips the node, \"delete\" deletes the pods (default: from the spec)")
	flags.BoolVar(&f.chain, "chain", false, "upgrade the control plane through multiple minor versions, and each worker as few times as possible")
	flags.BoolVar(&f.prerelease, "allow-prerelease", false, "allow an alpha, beta or release candidate version")
	flags.BoolVar(&f.older, "allow-downgrade", false, "allow a patch downgrade, or an older kubernetesVersion for a pool")
}

// upgrade goes to the wanted version, over the versions between when it may.
func (o *clusterOptions) upgrade(ctx context.Context, path string, f *upgradeFlags) error {
	s, err := o.openUpgrade(path, f, f.to)
	if err != nil {
		return err
	}
	if !f.chain {
		return s.up(ctx)
	}
	if err := s.buildMissing(ctx); err != nil {
		return err
	}
	v, err := up.Preview(ctx, s.Session, s.intent)
	if err != nil {
		return err
	}
	v.Close()
	if len(v.Path.Stops) == 0 {
		return s.up(ctx)
	}
	return o.upgradeChain(ctx, path, f, newChain(v.Path.Stops, v.Model()))
}

// openUpgrade opens a spec with what the flags say instead of it; version empty: the spec's.
func (o *clusterOptions) openUpgrade(path string, f *upgradeFlags, version string) (*session, error) {
	c, err := spec.Load(path)
	if err != nil {
		return nil, err
	}
	instead, settings := c.Spec.Kubernetes.Version, redact.SettingsHash(c)
	if version != "" {
		c.Spec.Kubernetes.Version = "v" + strings.TrimPrefix(version, "v")
	}
	if f.unavailable != "" {
		c.Spec.UpgradePolicy.MaxUnavailable = f.unavailable
		for i := range c.Spec.Workers {
			c.Spec.Workers[i].MaxUnavailable = ""
		}
	}
	if f.timeout != 0 {
		c.Spec.UpgradePolicy.DrainTimeout = f.timeout.String()
	}
	if f.stuck != "" {
		c.Spec.UpgradePolicy.StuckBudget = f.stuck
	}
	if err := f.check(c); err != nil {
		return nil, err
	}
	if err := checkRelease(c); err != nil {
		return nil, err
	}
	s, err := o.checked(o.session(c))
	if err != nil {
		return nil, err
	}
	s.Request.Spec = settings // The flags are recorded separately.
	s.intent = run.Intent{
		PauseAfter: f.pauseAfter, Approved: o.approved, Untouched: f.untouched, Remove: run.Removal{KeepWorkers: o.yes},
		Policy: upgrade.Request{Prerelease: f.prerelease, Older: f.older, Chain: f.chain},
	}
	if instead != c.Spec.Kubernetes.Version {
		s.intent.Instead = instead
	}
	s.intent.Reviewed, err = f.saved.of(s.Name())
	return s, err
}

// check judges the flags that name something of the spec.
func (f *upgradeFlags) check(c *spec.Cluster) error {
	if p := c.Spec.UpgradePolicy; !slices.Contains([]string{string(drain.Stop), string(drain.Skip), string(drain.Delete)}, p.StuckBudget) {
		return usagef("invalid --stuck-budget %q: must be \"stop\", \"skip\" or \"delete\"", f.stuck)
	}
	if err := c.CheckUpgradePolicy(); err != nil {
		return &UsageError{err}
	}
	var pools []string
	for _, p := range c.Spec.Workers {
		pools = append(pools, p.Name)
	}
	for _, p := range f.pools {
		if !slices.Contains(pools, p) {
			return usagef("--workers %s: no such pool; available pools: %s", p, strings.Join(pools, ", "))
		}
	}
	if f.chain && c.Spec.UpgradePolicy.Emulate {
		return usagef("--chain cannot be used when spec.upgradePolicy.emulate is true")
	}
	if f.planeOnly && len(f.pools) > 0 {
		return usagef("--control-plane-only cannot be used with --workers")
	}
	return nil
}

// untouched are the workers that this upgrade leaves as they are.
func (f *upgradeFlags) untouched(h inventory.Host) bool {
	return h.Role == inventory.Worker && (f.planeOnly || len(f.pools) > 0 && !slices.Contains(f.pools, h.Pool))
}

// shownUpgrade is the way as it is printed.
func shownUpgrade(v *run.Run) view.Upgrade {
	c := v.Prepared.Cluster
	out := view.Upgrade{Cluster: c.Spec.Metadata.Name, Versions: v.Path.Stops, Former: c.Release.FormerVersion(), Components: v.Path.Changes, Stages: engine.Stages(v.Planned)}
	out.Disruption = disruption(c, out.Stages)
	for _, note := range v.Estimate.Notes() {
		out.Disruption = append(out.Disruption, note.Cause)
	}
	return out
}

// parallelism describes the sliding window of a stage.
func parallelism(s *spec.Cluster, batches [][]string) string {
	most := len(slices.MaxFunc(batches, func(a, b []string) int { return len(a) - len(b) }))
	most = min(most, cmp.Or(s.ParallelFlag, most))
	if most == 1 {
		return "one at a time"
	}
	return fmt.Sprintf("up to %d at a time and in any order that their workloads allow", most)
}

// disruption says what users of the cluster may notice.
func disruption(c *cluster.Model, stages []engine.Stage) []string {
	var out []string
	one, alone := len(c.Inventory.ControlPlanes()) == 1, len(c.Inventory.Members()) == 1
	for _, s := range stages {
		hosts := slices.Concat(s.Batches...)
		switch {
		case slices.Contains(s.Units, "kube-controller-manager"):
		case s.Phase == "etcd" && alone, s.Phase == "apiserver" && one:
			out = append(out, fmt.Sprintf("%s: the Kubernetes API is unavailable while the only %s instance restarts", s.Phase, strings.Join(s.Units, ", ")))
		case s.Phase == "etcd":
			out = append(out, "etcd: at most one member is unavailable; leadership is transferred before the leader restarts")
		case s.Phase == "apiserver":
			out = append(out, "API servers restart one at a time; clients must reconnect watches and other long-running requests")
		case s.Drains:
			out = append(out, fmt.Sprintf("%s will be drained, %s; evictions respect PodDisruptionBudgets", strings.Join(hosts, ", "), parallelism(c.Spec, s.Batches)))
		case slices.Contains(s.Units, "kubelet"):
			out = append(out, fmt.Sprintf("pods on %s keep running", strings.Join(hosts, ", ")))
		}
	}
	return out
}
