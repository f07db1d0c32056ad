package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/phases/operation"
)

func newReplaceCommand(o *clusterOptions) *cobra.Command {
	want := operation.Request{Command: "replace"}
	var outdated bool
	var roll operation.Roll
	cmd := &cobra.Command{
		Use:   "replace SPEC [HOST]",
		Short: "Replace a failed or reinstalled host",
		Long: "Replaces a host that failed, was reinstalled or lost its disk. Removes its etcd member, moves any\n" +
			"old etcd data to a backup directory, adds the host back to the cluster and then runs \"up\". An\n" +
			"unreachable host is recreated if clusterctl created it.\n\n" +
			"With --force, drains and recreates a healthy host, for example to apply a new image or machine type.\n\n" +
			"With --outdated, replaces every cloud host whose machine differs from the spec, one at a time. Each\n" +
			"affected worker pool first gets one temporary worker.\n\n" +
			"If the host's address changed, update the spec first. The command refuses to run if etcd would lose\n" +
			"quorum. To resume after an interruption, run the same command again.",
		Example: "  clusterctl replace cluster.yaml cp-2\n  clusterctl replace cluster.yaml worker-1 --yes\n  clusterctl replace cluster.yaml --outdated",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case outdated && (len(args) > 1 || want.Replace.Force):
				return errors.New("--outdated cannot be used with HOST or --force")
			case outdated:
				return cobra.ExactArgs(1)(cmd, args)
			case roll.NoSurge:
				return errors.New("--no-surge requires --outdated")
			}
			return cobra.ExactArgs(2)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				s.Request = want
				if outdated {
					result, err := s.ReplaceOutdated(cmd.Context(), roll)
					if result == nil && err == nil {
						o.notice("", "no host differs from the spec: nothing to replace")
					}
					return s.toldAs(fmt.Sprintf("Replaced the outdated hosts of cluster %s.", s.Spec.Metadata.Name), result, err)
				}
				s.Replace.Host = args[1]
				result, err := s.ReplaceHost(cmd.Context())
				return s.toldAs(fmt.Sprintf("Replaced host %s of cluster %s.", args[1], s.Spec.Metadata.Name), result, err)
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	cmd.Flags().BoolVar(&want.Replace.Force, "force", false, "replace the host even if it is healthy")
	cmd.Flags().BoolVar(&outdated, "outdated", false, "replace all hosts whose image, machine type or disks differ from the spec")
	cmd.Flags().BoolVar(&roll.NoSurge, "no-surge", false, "with --outdated, do not add temporary workers")
	return cmd
}
