package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/phases/operation"
)

func newReplaceCommand(o *clusterOptions) *cobra.Command {
	want := operation.Request{Command: "replace"}
	cmd := &cobra.Command{
		Use:   "replace SPEC HOST",
		Short: "Replace a failed or reinstalled host",
		Long: "Replaces a host that failed, was reinstalled or lost its disk. Removes its etcd member, moves any\n" +
			"old etcd data to a backup directory, adds the host back to the cluster and then runs \"up\". An\n" +
			"unreachable host is recreated if clusterctl created it.\n\n" +
			"With --force, drains and recreates a healthy host, for example to apply a new image or machine type.\n\n" +
			"If the host's address changed, update the spec first. The command refuses to run if etcd would lose\n" +
			"quorum. To resume after an interruption, run the same command again.",
		Example: "  clusterctl replace cluster.yaml cp-2\n  clusterctl replace cluster.yaml worker-1 --yes",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				want.Replace.Host = args[1]
				s.Request = want
				result, err := s.ReplaceHost(cmd.Context())
				return s.toldAs(fmt.Sprintf("Replaced host %s of cluster %s.", args[1], s.Spec.Metadata.Name), result, err)
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	cmd.Flags().BoolVar(&want.Replace.Force, "force", false, "replace the host even if it is healthy")
	return cmd
}
