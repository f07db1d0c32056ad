package cli

import "github.com/spf13/cobra"

func newPauseCommand(o *clusterOptions) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "pause SPEC",
		Short: "Stop the current run after the hosts in progress",
		Long: "Asks the run that holds the cluster lock to start no further host, from any machine. The run finishes\n" +
			"its hosts in progress and exits with 8. Its record in the history says who has paused it, and why.\n" +
			"Any operator can continue it with \"clusterctl resume\".\n\n" +
			"A restore, a deletion, and the replacement of a host that is already out of service always finish.",
		Example: "  clusterctl pause cluster.yaml --reason incident-42\n  clusterctl status cluster.yaml --watch",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				run, err := s.Pause(cmd.Context(), reason)
				if err != nil {
					return err
				}
				return s.results().Pausing(s.Name(), run)
			})
		},
	}
	o.addFlags(cmd)
	cmd.Flags().StringVar(&reason, "reason", "", "`text` that tells other operators why the run is paused")
	return cmd
}
