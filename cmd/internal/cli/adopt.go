package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/pipeline/run"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/workflows/adoption"
	"clusterctl/provision/remedy"
)

func newAdoptCommand(o *clusterOptions) *cobra.Command {
	var rollback, finalize bool
	cmd := &cobra.Command{
		Use:   "adopt SPEC",
		Short: "Take over a running kubeadm cluster",
		Long: "Shows a plan, takes an etcd snapshot and converts one host at a time. The cluster keeps its CAs, keys, data,\n" +
			"nodes, CNI and version, and its pods keep running. Generate the spec with \"spec import\".\n\n" +
			"The adoption stays open until you finalize it or roll it back. To resume after an interruption, run the\n" +
			"same command again.",
		Example: "  clusterctl adopt cluster.yaml\n  clusterctl adopt cluster.yaml --rollback\n  clusterctl adopt cluster.yaml --finalize",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if rollback && finalize {
				return usagef("--rollback cannot be used with --finalize")
			}
			if rollback {
				o.invocation += " --rollback"
			} else if finalize {
				o.invocation += " --finalize"
			}
			return o.on(args[0], func(s *session) error {
				switch {
				case rollback:
					return s.rollBackAdoption(cmd.Context())
				case finalize:
					return s.adopt(cmd.Context(), adoption.Finalize, fmt.Sprintf("The adoption of cluster %s is final.\n%s", s.Spec.Metadata.Name,
						remedy.Do("Remove the kubeadm and kubelet packages from the hosts, as docs/guides/kubeadm.md describes.")))
				}
				return s.adopt(cmd.Context(), adoption.Adopt, fmt.Sprintf("Cluster %s now runs on clusterctl's components, and the adoption is open.\n%s\n%s", s.Spec.Metadata.Name,
					remedy.Do("When you have checked your workloads").Run("clusterctl", "adopt", s.Spec.Path, "--finalize"),
					remedy.Do("To return to kubeadm instead").Run("clusterctl", "adopt", s.Spec.Path, "--rollback")))
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addRolloutFlags(cmd)
	cmd.Flags().BoolVar(&rollback, "rollback", false, "return the cluster to kubeadm, with its current data")
	cmd.Flags().BoolVar(&finalize, "finalize", false, "make the adoption permanent, replace containerd and remove kubeadm's files")
	return cmd
}

func (s *session) adopt(ctx context.Context, step func(context.Context, workflow.Session) (*run.Result, error), summary string) error {
	if err := s.buildMissing(ctx); err != nil {
		return err
	}
	result, err := step(ctx, s.Session)
	return s.finish(summary, result, err)
}

func (s *session) rollBackAdoption(ctx context.Context) error {
	backups, err := adoption.RollBack(ctx, s.Session)
	if err != nil {
		return s.saidOnce(err, s.blocking)
	}
	return view.NewOutput(s.streams.Out, s.format).RolledBack(view.RolledBack{Cluster: s.Spec.Metadata.Name, Backups: backups})
}
