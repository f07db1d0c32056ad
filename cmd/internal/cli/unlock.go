package cli

import (
	"fmt"

	"clusterctl/cmd/internal/view"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"

	"github.com/spf13/cobra"
)

func newUnlockCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unlock SPEC",
		Short: "Show who holds the cluster's lock, and release it",
		Long: "Shows who holds the cluster lock and releases it after confirmation. The run that held the lock\n" +
			"stops before its next change.\n\n" +
			"Locks are normally released automatically: immediately when the process exits, or after one minute\n" +
			"if its machine stops responding.\n\n" +
			"For a cloud cluster, also releases the Pulumi state lock, unless a process on this machine holds it.",
		Example: "  clusterctl unlock cluster.yaml\n  clusterctl unlock cluster.yaml --yes -o json",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := o.openUnchecked(args[0]) // A lock can block "state migrate".
			if err != nil {
				return err
			}
			if err := s.CheckOwner(); err != nil {
				return err
			}
			return s.Unlock(cmd.Context(), func(found workflow.Locks) error {
				return view.NewOutput(o.streams.Out, o.format).Locks(s.shownLocks(found))
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	return cmd
}

func (s *session) shownLocks(found workflow.Locks) view.Locks {
	out := view.Locks{Cluster: s.Spec.Metadata.Name}
	for _, o := range found.Hosts {
		out.Locks = append(out.Locks, shownLock("host "+o.Host, o.Holder))
	}
	for _, l := range found.Provider {
		out.Locks = append(out.Locks, view.Lock{Where: l.Where, Holder: l.User + "@" + l.Machine, Process: l.PID, Since: l.Since, Command: "pulumi"})
	}
	if found.Here != nil {
		out.Locks = append(out.Locks, shownLock("state directory "+shorten(s.State.Path()), *found.Here))
	}
	return out
}

func shownLock(where string, h state.Holder) view.Lock {
	return view.Lock{Where: where, Holder: fmt.Sprintf("%s@%s", h.User, h.Machine), Process: h.PID, Since: h.Since, Command: h.Command}
}
