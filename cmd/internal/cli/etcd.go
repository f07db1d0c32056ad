package cli

import (
	"context"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/backup"
	"clusterctl/phases/operation"
)

func newEtcdCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{Use: "etcd", Short: "Look at the cluster's data store, back it up and restore it"}
	cmd.AddCommand(newEtcdStatusCommand(o), newEtcdBackupCommand(o), newEtcdBackupsCommand(o), newEtcdRestoreCommand(o), newEtcdDefragCommand(o))
	return cmd
}

func newEtcdStatusCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status SPEC",
		Short: "Show every member: role, size, disk, alarms",
		Long: "Asks each member through its own host, also where the API is down. Times of the disk are those of\n" +
			"99 out of 100 writes since the member started. The exit code is 1 when something needs a person's eye.",
		Example: "  clusterctl etcd status cluster.yaml\n  clusterctl etcd status cluster.yaml -o json\n" +
			"  clusterctl etcd status cluster.yaml -o prometheus >/var/lib/node_exporter/etcd.prom",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				seen, err := s.Etcd(cmd.Context())
				if err != nil {
					return err
				}
				out := view.EtcdStatus{Cluster: s.Spec.Metadata.Name, Quorum: seen.Quorum, Findings: shownFindings(seen.Findings)}
				for _, m := range seen.Members {
					out.Members = append(out.Members, view.EtcdHealth(m))
				}
				if err := view.NewOutput(s.streams.Out, s.format).EtcdStatus(out); err != nil {
					return err
				}
				return seen.Verdict()
			})
		},
	}
	o.addFlags(cmd, view.Prometheus)
	return cmd
}

func newEtcdBackupCommand(o *clusterOptions) *cobra.Command {
	var prune bool
	var keep model.Duration
	cmd := &cobra.Command{
		Use:   "backup SPEC",
		Short: "Keep a snapshot of etcd on this machine, and in a bucket",
		Long: "Streams a snapshot from one member, a follower where there is one, and keeps it beside the cluster's\n" +
			"state when it was seen to be whole. Nothing is locked, and the API may be down. Secrets in it are encrypted\n" +
			"with keys that the state has: without the state it is of little use, so copy both. spec.etcd.backupBucket says\n" +
			"where in an S3-compatible bucket each goes, too.",
		Example: "  clusterctl etcd backup cluster.yaml\n  clusterctl etcd backup cluster.yaml --prune    # on a schedule",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if keep > 0 && !prune {
				return usagef("--keep is for --prune")
			}
			var older *time.Duration
			if prune {
				older = (*time.Duration)(&keep)
			}
			return o.on(args[0], func(s *session) error {
				kept, err := s.Backup(cmd.Context(), older)
				if err != nil {
					return err
				}
				return s.showBackups(kept)
			})
		},
	}
	cmd.Flags().BoolVar(&prune, "prune", false, "then delete older ones, as \"etcd backups prune\" does")
	addKeepFlag(cmd, &keep)
	o.addFlags(cmd)
	return cmd
}

func newEtcdDefragCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "defrag SPEC",
		Short: "Give unused space of the members' databases back",
		Long: "Has one member after the other write its database again, the leader last, where a third of it or more is\n" +
			"unused. The others must be healthy: a member answers nobody meanwhile. When etcd is full and takes no writes\n" +
			"(alarm NOSPACE), its history is dropped before, and it takes writes again after that: also while a member is\n" +
			"dead, as long as there is a quorum.",
		Example: "  clusterctl etcd status cluster.yaml     # SIZE and IN USE\n  clusterctl etcd defrag cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				s.Request = operation.Request{Command: "etcd defrag"}
				saved, err := s.Defragment(cmd.Context())
				if err != nil {
					return err
				}
				out := view.Defragmented{Cluster: s.Spec.Metadata.Name}
				for _, m := range saved {
					out.Members = append(out.Members, view.Saved(m))
				}
				return view.NewOutput(s.streams.Out, s.format).Defragmented(out)
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	return cmd
}

// addKeepFlag is for what deletes backups.
func addKeepFlag(cmd *cobra.Command, keep *model.Duration) {
	cmd.Flags().Var(keep, "keep", "all that are younger stay, such as 2d")
}

func newEtcdBackupsCommand(o *clusterOptions) *cobra.Command {
	cmd := listBackups(o, "backups SPEC")
	cmd.AddCommand(listBackups(o, "list SPEC"), newPruneCommand(o))
	return cmd
}

func newPruneCommand(o *clusterOptions) *cobra.Command {
	var keep model.Duration
	cmd := &cobra.Command{
		Use:   "prune SPEC",
		Short: "Delete older snapshots of etcd on this machine and in the spec's bucket",
		Long: "Of the last hour all stay, of the last day one an hour, of the last week one a day, of four weeks one a week.\n" +
			"The newest always stays, and so does what is not known to be this cluster's. Hosts of etcd delete their own.",
		Example: "  clusterctl etcd backups prune cluster.yaml --keep 7d",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				if err := s.PruneBackups(time.Duration(keep)); err != nil {
					return err
				}
				kept, err := s.Backups()
				if err != nil {
					return err
				}
				return s.showBackups(kept)
			})
		},
	}
	addKeepFlag(cmd, &keep)
	o.addFlags(cmd)
	return cmd
}

func listBackups(o *clusterOptions, use string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   use,
		Short: "List the snapshots of etcd on this machine and in the spec's bucket",
		Long: "Lists what \"etcd backup\" and upgrades have kept, the newest first, then what was copied to\n" +
			"spec.etcd.backupBucket. No host is asked.",
		Example: "  clusterctl etcd backups cluster.yaml -o json",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				kept, err := s.Backups()
				if err != nil {
					return err
				}
				return s.showBackups(kept)
			})
		},
	}
	o.addFlags(cmd)
	return cmd
}

func (s *session) showBackups(kept []backup.Kept) error {
	out := view.Backups{Cluster: s.Spec.Metadata.Name}
	for _, k := range kept {
		shown := view.Backup{Path: shorten(k.Path), Bytes: k.Size}
		if k.Record != nil {
			shown.Taken, shown.Revision, shown.Kubernetes = k.Record.Taken.UTC(), k.Record.Revision, k.Record.Kubernetes
		}
		out.Backups = append(out.Backups, shown)
	}
	return view.NewOutput(s.streams.Out, s.format).Backups(out, time.Now())
}

func newEtcdRestoreCommand(o *clusterOptions) *cobra.Command {
	var from string
	var database, verify bool
	cmd := &cobra.Command{
		Use:   "restore SPEC --from FILE",
		Short: "Have the cluster begin again with the data of a snapshot",
		Long: "For when etcd has lost its quorum or its data, or something was deleted that nobody can bring back.\n" +
			"Everything that was written since the snapshot is lost, and the API does not answer for some seconds; pods\n" +
			"that the snapshot knows keep running. The control planes are those that the spec names now: put new ones in\n" +
			"the place of those that are gone before. The snapshot is proven on each control plane before anything\n" +
			"stops, and what etcd had is kept there beside the new data. It may be stopped at any moment; the same\n" +
			"command continues.",
		Example: "  clusterctl etcd restore cluster.yaml --from latest --verify-only\n  clusterctl etcd restore cluster.yaml --from latest\n" +
			"  clusterctl etcd restore cluster.yaml --from .clusterctl/dev/backups/etcd-20260102T030405Z.db --yes",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				if verify {
					return s.prove(cmd.Context(), from)
				}
				s.Request = operation.Request{Command: "etcd restore"}
				return s.told(s.Restore(cmd.Context(), from, database))
			})
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "the snapshot's `file`, latest for the newest of this machine, HOST:latest for one that a control plane has kept, or s3://latest for one in the spec's bucket")
	cmd.Flags().BoolVar(&database, "database", false, "the file is a copy of a member's own database, member/snap/db, which nothing proves to be whole")
	cmd.Flags().BoolVar(&verify, "verify-only", false, "restore it into a throw-away etcd on one control plane, read it there, and change nothing")
	_ = cmd.MarkFlagRequired("from") // the error is for a flag that does not exist
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	return cmd
}

func (s *session) prove(ctx context.Context, from string) error {
	p, err := s.Prove(ctx, from)
	if err != nil {
		return err
	}
	return view.NewOutput(s.streams.Out, s.format).Proof(view.Proof{
		Cluster: s.Spec.Metadata.Name, Host: p.Host, Revision: p.Revision, Keys: p.Keys, Secrets: p.Secrets, Seconds: int(p.Took.Seconds()),
	})
}
