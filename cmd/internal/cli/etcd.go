package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/backup"
	"clusterctl/phases/workflows/defrag"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/phases/workflows/restore"
	"clusterctl/phases/workflows/troubleshoot"
)

func newEtcdCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{Use: "etcd", Short: "Inspect, back up and restore etcd"}
	cmd.AddCommand(newEtcdStatusCommand(o), newEtcdBackupCommand(o), newEtcdBackupsCommand(o), newEtcdExtractCommand(o), newEtcdImportCommand(o), newEtcdRestoreCommand(o), newEtcdDefragCommand(o))
	return cmd
}

func newEtcdStatusCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status SPEC...",
		Short: "Show the role, size, disk latency and alarms of each member",
		Long: "Queries each member through its host, so it works while the API is down. Disk latencies are 99th\n" +
			"percentiles since the member started. Exits with 1 if it finds a problem.",
		Example: "  clusterctl etcd status cluster.yaml\n  clusterctl etcd status cluster.yaml -o json\n" +
			"  clusterctl etcd status cluster.yaml -o prometheus >/var/lib/node_exporter/etcd.prom",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.each(cmd.Context(), args, view.FindingsTable(), func(ctx context.Context, s *session) error {
				seen, err := troubleshoot.Etcd(ctx, s.Session)
				if err != nil {
					return err
				}
				out := view.EtcdStatus{Cluster: s.Spec.Metadata.Name, Quorum: seen.Quorum, Members: seen.Members, Findings: shownFindings(seen.Findings)}
				if err := view.NewOutput(s.streams.Out, s.format).EtcdStatus(out); err != nil {
					return err
				}
				return seen.Verdict()
			})
		},
	}
	o.addFlags(cmd, view.Prometheus)
	o.addClustersFlag(cmd)
	return cmd
}

func newEtcdBackupCommand(o *clusterOptions) *cobra.Command {
	var prune bool
	var keep model.Duration
	cmd := &cobra.Command{
		Use:   "backup SPEC...",
		Short: "Take an etcd snapshot",
		Long: "Streams a snapshot from one member, preferably a follower, verifies it and stores it in the state\n" +
			"directory. If spec.etcd.backupBucket is set, also uploads it. Works while the API is down and does\n" +
			"not lock the cluster.\n\n" +
			"A restore also needs the keys in the state directory, so keep a copy of that directory elsewhere.\n" +
			"If the state is outdated and the backup lacks a current key, the command saves the snapshot and\n" +
			"exits with 5.",
		Example: "  clusterctl etcd backup cluster.yaml\n  clusterctl etcd backup cluster.yaml --prune    # on a schedule",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if keep > 0 && !prune {
				return usagef("--keep requires --prune")
			}
			var older *time.Duration
			if prune {
				older = (*time.Duration)(&keep)
			}
			return o.each(cmd.Context(), args, view.ClusterTable{}, func(ctx context.Context, s *session) error {
				kept, err := etcdsnapshot.Take(ctx, s.Session, older)
				if err != nil {
					return err
				}
				return s.showBackups(kept)
			})
		},
	}
	cmd.Flags().BoolVar(&prune, "prune", false, "apply the retention policy afterwards, like \"etcd backups prune\"")
	addKeepFlag(cmd, &keep)
	o.addFlags(cmd)
	o.addClustersFlag(cmd)
	return cmd
}

func newEtcdDefragCommand(o *clusterOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "defrag SPEC",
		Short: "Defragment etcd to reclaim disk space",
		Long: "Defragments etcd members one at a time, ending with the leader. Members with less than a third of\n" +
			"their database unused are skipped.\n\n" +
			"A member is unavailable during defragmentation, so the other members must be healthy. During a\n" +
			"NOSPACE alarm, a quorum is enough, and the command also compacts etcd and clears the alarm.",
		Example: "  clusterctl etcd status cluster.yaml     # SIZE minus IN USE is the reclaimable space\n  clusterctl etcd defrag cluster.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				saved, err := defrag.Run(cmd.Context(), s.Session)
				if err != nil {
					return err
				}
				return s.results().Defragmented(view.Defragmented{Cluster: s.Spec.Metadata.Name, Members: saved})
			})
		},
	}
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addControls(cmd)
	return cmd
}

// addKeepFlag is for what deletes backups.
func addKeepFlag(cmd *cobra.Command, keep *model.Duration) {
	cmd.Flags().Var(keep, "keep", "when pruning, also keep every snapshot newer than this duration, such as 2d")
	cmd.Flags().Lookup("keep").DefValue = "" // hides "(default 0s)"
}

func newEtcdBackupsCommand(o *clusterOptions) *cobra.Command {
	cmd := listBackups(o, "backups SPEC...")
	cmd.AddCommand(listBackups(o, "list SPEC..."), newPruneCommand(o), newPurgeCommand(o))
	return cmd
}

func newPruneCommand(o *clusterOptions) *cobra.Command {
	var keep model.Duration
	cmd := &cobra.Command{
		Use:   "prune SPEC",
		Short: "Delete old snapshots locally and in the backup bucket",
		Long: "Applies spec.etcd.backupRetention. By default, it keeps:\n\n" +
			"  - the snapshot with the newest data, and all from the last hour\n" +
			"  - one per hour for the last day\n" +
			"  - one per day for the last week\n" +
			"  - one per week for the last four weeks\n" +
			"  - one older snapshot\n\n" +
			"Deletes only files that are known to belong to this cluster. Does not touch the automatic backups\n" +
			"on etcd hosts, which the hosts prune themselves.",
		Example: "  clusterctl etcd backups prune cluster.yaml --keep 7d",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return o.on(args[0], func(s *session) error {
				if err := etcdsnapshot.Prune(s.Session, time.Duration(keep)); err != nil {
					return err
				}
				return s.showAllBackups()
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
		Short: "List the backups on this machine, in the bucket and on the etcd hosts",
		Long: "Lists every source for \"etcd restore --from\", with the newest data first: the local snapshots, those\n" +
			"in spec.etcd.backupBucket, the hosts' automatic backups and, without a quorum, the newest member's\n" +
			"database. A host that cannot be read causes only a warning." + severalUsage,
		Example: "  clusterctl etcd backups cluster.yaml -o json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.each(cmd.Context(), args, view.BackupsTable(), func(ctx context.Context, s *session) error {
				return s.showAllBackups(etcdsnapshot.OnHosts(ctx, s.Session)...)
			})
		},
	}
	o.addClustersFlag(cmd)
	o.addFlags(cmd)
	return cmd
}

// showAllBackups lists the local backups even if the bucket is unreachable. JSON output is then an error. It keeps
// the places apart, so that its first entry is a local file if there is any.
func (s *session) showAllBackups(onHosts ...backup.Kept) error {
	kept, err := s.Backups().All()
	if kept = append(kept, onHosts...); err != nil && (len(kept) == 0 || s.format == view.JSON) {
		return err
	}
	if s.format != view.JSON {
		kept = s.Backups().Ranked(kept)
	}
	return errors.Join(s.showBackups(kept), err)
}

func (s *session) showBackups(kept []backup.Kept) error {
	return view.NewOutput(s.streams.Out, s.format).Backups(s.shownBackups(kept), time.Now())
}

func (s *session) shownBackups(kept []backup.Kept) view.Backups {
	out := view.Backups{Cluster: s.Spec.Metadata.Name}
	for _, k := range kept {
		shown := view.Backup{Path: shorten(k.Path), Host: k.Host, Bytes: k.Size}
		if k.Record != nil {
			shown.Taken, shown.Revision, shown.Kubernetes = k.Record.Taken.UTC(), k.Record.Revision, k.Record.Kubernetes
		}
		out.Backups = append(out.Backups, shown)
	}
	return out
}

func newEtcdRestoreCommand(o *clusterOptions) *cobra.Command {
	var verify bool
	var options restore.Options
	cmd := &cobra.Command{
		Use:   "restore SPEC --from FILE",
		Short: "Restore etcd from a snapshot",
		Long: "Restores etcd after quorum loss or data loss. All changes since the snapshot are lost, and the API\n" +
			"is briefly unavailable. Pods that exist in the snapshot keep running. To recover only some deleted\n" +
			"objects, use \"etcd extract\" instead.\n\n" +
			"If half or more of the etcd hosts are lost, first remove or replace them in the spec.\n\n" +
			"To undo a minor upgrade, set spec.kubernetes.version to the snapshot's version first.\n\n" +
			"Each etcd host verifies the snapshot before anything is stopped, and keeps its previous data\n" +
			"directory. To resume after an interruption, run the same command again.\n\n" +
			"Sources for --from:\n" +
			"  FILE          a snapshot file\n" +
			"  latest        the newest snapshot on this machine\n" +
			"  HOST:latest   the newest automatic snapshot on HOST\n" +
			"  s3://latest   the newest snapshot in the backup bucket\n" +
			"  members       the data of the most up-to-date etcd member\n\n" +
			"The newest snapshot is the one with the highest revision since the last restore. If another source\n" +
			"has newer data than latest, the command asks which to restore. With --yes, it exits with 3 instead.",
		Example: "  clusterctl etcd restore cluster.yaml --from latest --verify-only\n  clusterctl etcd restore cluster.yaml --from latest\n" +
			"  clusterctl etcd restore cluster.yaml --from .clusterctl/dev/backups/etcd-20260102T030405Z.db --yes",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.inEmergency(args[0], func(s *session) error {
				if verify {
					return s.prove(cmd.Context(), options.Source)
				}
				result, err := restore.Restore(cmd.Context(), s.Session, options)
				if result == nil {
					result = &restore.Result{}
				}
				return s.toldAs(fmt.Sprintf("Restored the etcd data of cluster %s from %q, and applied the spec.", s.Spec.Metadata.Name, result.From), result.Result, err)
			})
		},
	}
	cmd.Flags().StringVar(&options.From, "from", "", "snapshot file or other `source` to restore from (see the list of sources above)")
	cmd.Flags().BoolVar(&options.Database, "database", false, "treat the --from file as a copy of etcd's database file (member/snap/db), which has no checksum")
	cmd.Flags().BoolVar(&options.KeepVersion, "keep-version", false, "restore a snapshot from before a minor upgrade without returning to its Kubernetes version")
	cmd.Flags().BoolVar(&verify, "verify-only", false, "test the restore in a temporary etcd without changing the cluster")
	_ = cmd.MarkFlagRequired("from") // the error is for a flag that does not exist
	o.addFlags(cmd)
	o.addYesFlag(cmd)
	o.addAllowFlag(cmd)
	o.addSkipCheckFlag(cmd)
	o.addControls(cmd, &verify)
	return cmd
}

func (s *session) prove(ctx context.Context, source etcdsnapshot.Source) error {
	p, err := etcdsnapshot.Verify(ctx, s.Session, source)
	if err != nil {
		return err
	}
	return view.NewOutput(s.streams.Out, s.format).Proof(view.Proof{
		Cluster: s.Spec.Metadata.Name, Host: p.Host, Revision: p.Revision, Keys: p.Keys, Secrets: p.Secrets, Seconds: int(p.Took.Seconds()), Notes: p.Notes,
	})
}
