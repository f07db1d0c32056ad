package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/up"
)

func newUpCommand(o *clusterOptions) *cobra.Command {
	var only string
	var allWorkers bool
	var remove run.Removal
	cmd := &cobra.Command{
		Use:   "up SPEC...",
		Short: "Create a cluster or update it to match the spec",
		Long: "Shows the planned changes and applies them after you confirm. Each phase starts after the previous\n" +
			"one is healthy. Hosts that are no longer in the spec are removed one at a time.\n\n" +
			"The command is idempotent. To resume after an interruption, run it again." + severalUsage + phasesUsage(),
		Example: "  clusterctl up cluster.yaml\n  clusterctl up cluster.yaml --yes -o json\n  clusterctl up clusters/ --yes\n" +
			"  clusterctl up cluster.yaml --yes --allow-remove cp-1    # cp-1 is not in the spec any more",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if only != "" && !slices.ContainsFunc(phases.Up(), func(p engine.Phase) bool { return p.Name == only }) {
				return usagef("invalid --phase %q: the phases are %s", only, phaseNames())
			}
			if o.failFast && !cmd.Flags().Changed("clusters") {
				o.clusters = 1
			}
			remove.KeepWorkers = o.yes && !allWorkers
			if only != "" {
				o.invocation += " --phase " + only
			}
			saved, err := o.reviewedPlans(cmd)
			if err != nil {
				return err
			}
			return o.each(cmd.Context(), args, view.ClusterTable{}, func(ctx context.Context, s *session) error {
				reviewed, err := saved.of(s.Spec.Metadata.Name)
				if err != nil {
					return err
				}
				s.intent = run.Intent{Phase: only, Remove: remove, Reviewed: reviewed, Approved: o.approved}
				return s.up(ctx)
			})
		},
	}
	o.addFlags(cmd)
	o.addClustersFlag(cmd)
	cmd.Flags().BoolVar(&o.failFast, "fail-fast", false, "update the clusters in order, and start no further one after a failure; --clusters then defaults to 1")
	cmd.Flags().StringArrayVar(&remove.Allow, "allow-remove", nil, "confirm the removal of this `host`; required for control-plane and etcd hosts, and for hosts with volumes; can be repeated")
	cmd.Flags().BoolVar(&remove.Purge, "purge", false, "also delete data that the spec no longer needs: namespaces, volumes, CRDs and the etcd data of removed hosts")
	cmd.Flags().BoolVar(&allWorkers, "allow-remove-all-workers", false, "allow --yes to remove all workers when spec.workers is empty")
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	o.addPlanFlags(cmd)
	cmd.Flags().StringVar(&only, "phase", "", "run only this `phase` (see the list of phases above)")
	return cmd
}

// phasesUsage is the part of the help that describes each phase.
func phasesUsage() string {
	var b strings.Builder
	b.WriteString("\n\nPhases, in order:")
	for _, p := range phases.Up() {
		fmt.Fprintf(&b, "\n  %-12s %s", p.Name, p.Doc)
	}
	return b.String()
}

func phaseNames() string {
	text := ""
	for i, p := range phases.Up() {
		if i > 0 {
			text += ", "
		}
		text += p.Name
	}
	return text
}

// up makes a cluster what its spec says, and tells how that went.
func (s *session) up(ctx context.Context) error {
	if err := s.buildMissing(ctx); err != nil {
		return err
	}
	result, err := up.Apply(ctx, s.Session, s.intent)
	if err == nil && s.intent.Phase == "" {
		s.notePausedUpgrade()
	}
	return s.told(result, err)
}

// told says at the end of a run what it brought, and what to do next. There is a result also where some hosts were
// skipped, which is the error then.
func (s *session) told(r *run.Result, err error) error { return s.finish("", r, err) }

// finish is told with a summary that replaces the closing lines, unless it is empty.
func (s *session) finish(summary string, r *run.Result, err error) error {
	if r == nil {
		return s.saidOnce(err, s.blocking)
	}
	out, name, path := view.NewOutput(s.streams.Out, s.format), s.Spec.Metadata.Name, s.Spec.File
	var wrote error
	switch {
	case s.intent.Phase != "":
		wrote = out.PhaseDone(view.PhaseDone{Cluster: name, Phase: s.intent.Phase, Spec: path})
	case s.intent.PauseAfter != "":
		paused := view.Paused{Cluster: name, After: s.intent.PauseAfter, Spec: path}
		if s.intent.Instead != "" {
			paused.To = s.Spec.Spec.Kubernetes.Version
		}
		wrote = out.Paused(paused)
	default:
		if r.Kubeconfig == "" { // A reissue of certificates writes none.
			r.Kubeconfig = kubeconfig.Path(s.Session)
		}
		admin, wrong := filepath.Abs(r.Kubeconfig) // a shell keeps it when it changes its directory
		wrote = errors.Join(wrong, out.Done(view.Done{
			Cluster: name, Version: r.Version, Hosts: r.Hosts, Skipped: r.Skipped, Kubeconfig: admin, Inside: r.Inside,
			Spec: path, Former: r.Former, LoadBalancer: r.LoadBalancer, Summary: summary,
		}))
	}
	return errors.Join(wrote, err)
}

// shorten gives a path as a person in this directory would write it.
func shorten(path string) string {
	if wd, err := filepath.Abs("."); err == nil {
		if rel, err := filepath.Rel(wd, path); err == nil && len(rel) < len(path) {
			return rel
		}
	}
	return path
}
