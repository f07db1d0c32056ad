package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/up"
	"clusterctl/provision/remedy"
)

func newPlanCommand(o *clusterOptions) *cobra.Command {
	var detailed, full, purge bool
	var outFile, base string
	cmd := &cobra.Command{
		Use:   "plan SPEC...",
		Short: "Preview the changes that the \"up\" command would make",
		Long: "Compares the spec with the provider and the hosts, and lists the changes by phase and host. The\n" +
			"command is read-only. With --base, it compares the spec with another revision instead. That preview\n" +
			"needs no credentials, state or bundle, and runs no command of a spec." + severalUsage,
		Example: "  clusterctl plan cluster.yaml\n" +
			"  clusterctl plan cluster.yaml --detailed-exitcode -o json\n" +
			"  clusterctl plan clusters/ --base ../main/clusters/ -o markdown >preview.md",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("base") {
				return o.preview(cmd.Context(), args, base, full, detailed)
			}
			o.planOnly = true
			var saved *savedPlans
			if cmd.Flags().Changed("out") {
				saved = new(savedPlans)
			}
			err := o.each(cmd.Context(), args, view.PlanTable(), func(ctx context.Context, s *session) error {
				s.intent.Remove.Purge = purge
				return s.plan(ctx, full, detailed, saved)
			})
			if code := exitCode(cmd.Context(), err); saved == nil || code != exitDone && code != exitChanges {
				return err
			}
			return cmp.Or(saved.write(outFile), err)
		},
	}
	o.addFlags(cmd, view.Markdown)
	o.addClustersFlag(cmd)
	o.addSkipCheckFlag(cmd)
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with code 2 if the plan has changes")
	cmd.Flags().BoolVar(&purge, "purge", false, "include the deletions that \"up --purge\" would make")
	cmd.Flags().BoolVar(&full, "full", false, "list every step of every host")
	cmd.Flags().StringVar(&outFile, "out", "", "save the plan to this `file`, for \"up --plan\"")
	cmd.Flags().StringVar(&base, "base", "", "compare with the spec of the same cluster at this `path`, a file or a directory, instead of the hosts")
	for _, name := range []string{"out", "purge", "skip-check"} {
		cmd.MarkFlagsMutuallyExclusive("base", name)
	}
	return cmd
}

// plan shows what up would do, or why it would do nothing.
func (s *session) plan(ctx context.Context, full, detailed bool, saved *savedPlans) error {
	s.allowRecordedBundle()
	if saved == nil {
		s.allowUnbuiltBundle()
	}
	v, err := up.Preview(ctx, s.Session, s.intent)
	if err != nil {
		return s.notPlanned(s.Spec.Metadata.Name, withSpecPath(err, s.Spec.Path))
	}
	defer v.Close()
	return s.showPlanOf(v, full, detailed, saved)
}

// showPlanOf prints the plan and the findings of a run, and returns the result of the command.
func (s *session) showPlanOf(v *run.Run, full, detailed bool, saved *savedPlans) error {
	out := view.NewOutput(s.streams.Out, s.format)
	planned := v.Plan()
	if err := v.Unconfirmed(); err != nil {
		planned.Notes = slices.Concat(remedy.Explain(fmt.Errorf(`"up" will refuse this plan: %w`, err)), planned.Notes)
	}
	shown := s.filteredPlan(planned)
	shown.Findings = s.filteredFindings(slices.Concat(v.Refusals, v.Findings))
	show := []func() error{
		func() error { return out.Plan(shown, full) },
		func() error { return s.ShowFindings(v.Findings) },
	}
	if v.Unsure() != nil { // The findings are the reason that the plan is incomplete.
		slices.Reverse(show)
	}
	if err := errors.Join(show[0](), show[1](), v.Verdict(), v.Unsure()); err != nil {
		return s.saidOnce(err, v.Findings)
	}
	if saved != nil {
		saved.add(v.Saved())
	}
	if detailed && v.HasPlan() {
		return ErrChanges
	}
	return nil
}

// notPlanned returns err. It first writes it as the Markdown result, because a pull request comment has no stderr.
func (o *clusterOptions) notPlanned(cluster string, err error) error {
	if o.format != view.Markdown {
		return err
	}
	return errors.Join(err, view.NewOutput(o.streams.Out, o.format).Clusters(view.ClusterTable{}, []view.ClusterResult{{Cluster: cluster, Error: o.filter.Message(err.Error())}}))
}
