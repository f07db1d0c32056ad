package cli

import (
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/backup"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/phases/workflows/rotate"
)

func newStateWaiveCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "waive SPEC",
		Short: "Accept that removed recipients still know the keys",
		Long: "After a recipient is removed, status warns until \"certs revoke --leaked state\" has replaced the keys.\n" +
			"This command ends that warning without a revocation, for example if a person has only changed their\n" +
			"key. The history records who has run it. No host is contacted.",
		Example: "  clusterctl state waive cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				recipients, err := rotate.Waive(cmd.Context(), s.Session)
				if err != nil {
					return err
				}
				return s.results().Waived(view.Waived{Cluster: s.Name(), Recipients: recipients})
			})
		},
	}
	addOutputFlag(cmd, &o.format)
	o.addYesFlag(cmd)
	return cmd
}

func newPurgeCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "purge SPEC",
		Short: "Delete the backups that revoked keys can open",
		Long: "Deletes this cluster's backups from before the last \"certs revoke --leaked state\", on this machine and\n" +
			"in spec.etcd.backupBucket. It first runs a restore test of a newer backup, lists the old ones and\n" +
			"asks for confirmation.\n\n" +
			"It does not delete the backups on etcd hosts, or the old versions that a versioned bucket keeps.",
		Example: "  clusterctl etcd backups purge cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				if err := etcdsnapshot.Purge(cmd.Context(), s.Session, s.showPurge); err != nil {
					return err
				}
				return s.showAllBackups()
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	return cmd
}

func (s *session) showPurge(old []backup.Kept, tested backup.Kept) error {
	s.notice("", shorten(tested.Path)+" has the new keys, and has passed a restore test")
	if s.format == view.JSON {
		for _, k := range old {
			s.notice("", "the revoked keys open "+shorten(k.Path))
		}
		return nil
	}
	s.notice("", "the revoked keys open these backups:")
	return view.NewOutput(s.streams.Err, view.Text).Backups(s.shownBackups(old), time.Now())
}
