package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

const (
	latestRun           = "latest"
	defaultHistoryLimit = 20
)

func newHistoryCommand(o *clusterOptions) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:   "history SPEC [RUN]",
		Short: "Show who changed the cluster, when and how",
		Long: "Lists runs and issued kubeconfigs, newest first. With RUN, shows the details and steps of one run.\n" +
			"RUN is an ID, the start of an ID, or \"latest\". The command reads only the state and contacts no host.\n" +
			"For a directory, it shows the latest run of each cluster.",
		Example: "  clusterctl history cluster.yaml\n  clusterctl history cluster.yaml latest\n  clusterctl history cluster.yaml --limit 0 -o json",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 {
				return usagef("--limit must not be negative")
			}
			if len(args) == 2 {
				return o.on(args[0], func(s *session) error { return s.showRun(args[1]) })
			}
			return o.each(cmd.Context(), args, view.HistoryTable(), func(_ context.Context, s *session) error { return s.showHistory(limit) })
		},
	}
	cmd.Flags().IntVar(&limit, "limit", defaultHistoryLimit, "`number` of runs to list; 0 lists all")
	o.addClustersFlag(cmd)
	addOutputFlag(cmd, &o.format)
	return cmd
}

func (s *session) showHistory(limit int) error {
	runs, err := s.State.History(limit)
	if err != nil {
		return err
	}
	if len(runs) == 0 && !s.State.Exists() {
		return s.NoState()
	}
	out := view.History{Cluster: s.Spec.Metadata.Name}
	for _, run := range runs {
		out.Runs = append(out.Runs, s.shownRun(run))
	}
	return s.results().History(out)
}

func (s *session) showRun(id string) error {
	find := func() ([]state.Record, error) { return s.State.FindRuns(id) }
	if id == latestRun {
		find = func() ([]state.Record, error) { return s.State.History(1) }
	}
	runs, err := find()
	if err != nil {
		return err
	}
	if len(runs) != 1 {
		matches := "no run matches"
		if len(runs) > 1 {
			matches = fmt.Sprintf("%d runs match", len(runs))
		}
		return remedy.With(remedy.Refuse("%s %q", matches, id), remedy.Do("list the runs").Run("clusterctl", "history", s.Spec.Path, "--limit", "0"))
	}
	out := view.RunDetails{Cluster: s.Spec.Metadata.Name, Run: s.shownRun(runs[0])}
	for _, e := range runs[0].Steps {
		out.Steps = append(out.Steps, view.RunStep{Time: e.Time.UTC(), Phase: e.Phase, Host: e.Host, Step: e.Step, Result: e.Result})
	}
	return s.results().RunDetails(out)
}

// shownRun filters the error, because earlier releases stored it unfiltered.
func (s *session) shownRun(r state.Record) view.Run {
	out := view.Run{
		ID: r.ID, Command: r.Command, Started: r.Started.UTC(), Ended: r.Ended.UTC(), Result: r.Result, Error: s.filter.Text(r.Error),
		Origin: r.Origin, Credential: r.Credential, Purpose: r.Purpose,
	}
	out.CommitTime = 0 // It is not part of the result.
	if r.Ended.IsZero() {
		out.Result = "unfinished"
	}
	for _, e := range r.Steps {
		if e.Result == state.Done {
			out.Changes++
		}
	}
	return out
}
