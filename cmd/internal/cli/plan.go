package cli

import (
	"context"
	"errors"

	"clusterctl/cmd/internal/view"

	"github.com/spf13/cobra"
)

func newPlanCommand(o *clusterOptions) *cobra.Command {
	var detailed, full, purge bool
	cmd := &cobra.Command{
		Use:   "plan SPEC...",
		Short: "Preview the changes that the \"up\" command would make",
		Long: "Compares the spec with the provider and the hosts, and lists the changes by phase and host. The\n" +
			"command is read-only." + severalUsage,
		Example: "  clusterctl plan cluster.yaml\n" +
			"  clusterctl plan cluster.yaml --detailed-exitcode -o json\n" +
			"  clusterctl plan clusters/ -o markdown >comment.md",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.each(cmd.Context(), args, view.PlanTable(), func(ctx context.Context, s *session) error {
				s.Remove.Purge = purge
				return s.plan(ctx, full, detailed)
			})
		},
	}
	o.addFlags(cmd, view.Markdown)
	o.addClustersFlag(cmd)
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with code 2 if the plan has changes")
	cmd.Flags().BoolVar(&purge, "purge", false, "include the deletions that \"up --purge\" would make")
	cmd.Flags().BoolVar(&full, "full", false, "list every step of every host")
	return cmd
}

// plan shows what up would do, or why it would do nothing.
func (s *session) plan(ctx context.Context, full, detailed bool) error {
	out := view.NewOutput(s.streams.Out, s.format)
	s.allowRecordedBundle()
	v, err := s.Look(ctx)
	if err != nil && s.format == view.Markdown { // a comment has no other place for it
		err = errors.Join(err, out.Clusters(view.ClusterTable{}, []view.ClusterResult{{Cluster: s.Spec.Metadata.Name, Error: err.Error()}}))
	}
	if err != nil {
		return err
	}
	if err := errors.Join(out.Plan(shownPlan(v.Plan()), full), s.ShowFindings(v.Findings), v.Verdict(), v.Unsure()); err != nil {
		return err
	}
	if detailed && v.Changes() {
		return ErrChanges
	}
	return nil
}
