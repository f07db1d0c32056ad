package cli

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/diagnostics/status"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/workflows/troubleshoot"
)

func newStatusCommand(o *clusterOptions) *cobra.Command {
	var watch bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "status SPEC...",
		Short: "Show hosts, versions, etcd, nodes and certificates",
		Long: "Queries each host and the API. It starts and removes a pod sandbox on each node, and changes nothing else.\n" +
			"It exits with 1 if it finds a problem, and\n" +
			"with 4 if a host is unreachable." + severalUsage,
		Example: "  clusterctl status cluster.yaml\n  clusterctl status clusters/ -o json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.each(cmd.Context(), args, view.StatusTable(), func(ctx context.Context, s *session) error { return s.status(ctx, watch, wait) })
		},
	}
	o.addFlags(cmd)
	o.addClustersFlag(cmd)
	cmd.Flags().BoolVar(&watch, "watch", false, "first show the progress of the run that holds the cluster lock, and exit with 1 unless it finishes")
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait up to this long for the cluster to have no problem and no run in progress")
	return cmd
}

func (s *session) status(ctx context.Context, watch bool, wait time.Duration) error {
	var watched *workflow.ActiveRun
	if watch {
		var err error
		if watched, err = s.watch(ctx); err != nil {
			return err
		}
	}
	seen, verdict, err := troubleshoot.AwaitHealthy(ctx, s.Session, wait)
	if err != nil {
		return err
	}
	if watched != nil {
		verdict = cmp.Or(verdict, troubleshoot.JudgeWatched(*watched, &seen))
	}
	shown := shownStatus(seen)
	if seen.Running || len(seen.Rotations) > 0 { // A rotation holds no lock between its stages.
		err = s.Watch(ctx, func(run workflow.ActiveRun) bool {
			shown.Running = &run
			return false
		})
	}
	return cmp.Or(s.results().Status(shown), verdict, err)
}

// watch prints a line whenever the progress of the current run changes. It returns the last progress, or nil without a run.
func (s *session) watch(ctx context.Context) (watched *workflow.ActiveRun, err error) {
	last := ""
	err = s.Watch(ctx, func(run workflow.ActiveRun) bool {
		watched = &run
		if text := view.ActiveRunText(run); text != last {
			last = text
			s.notice("", text)
		}
		return true
	})
	return watched, err
}

// layerCodes identify the problems of status that have no code of their own.
var layerCodes = map[finding.Layer]string{
	finding.Access: "access", finding.Host: "host", finding.Disk: "disk", finding.Network: "network", finding.Etcd: "etcd", finding.API: "api",
	finding.Node: "node", finding.Config: "drift", finding.Addons: "addons", finding.Workloads: "workloads",
}

func shownStatus(s status.Status) view.Status {
	out := view.Status{
		At: s.At, Cluster: s.Cluster, KubernetesVersion: s.Kubernetes, UnfinishedRun: s.UnfinishedRun.Problem(), Former: s.Former, Rollout: s.Rollout,
		Verified: s.Verified, UnattendedUntil: s.Unattended, Rotations: s.Rotations, Leaked: s.Leaked, Adoption: s.Adoption, Unfinished: s.Unfinished,
		Standby: s.Standby, Etcd: s.Etcd, API: s.API, VirtualIP: s.VirtualIP, Untested: s.Untested,
	}
	if !s.Proven.At.IsZero() {
		out.ProvenRestore = &view.ProvenRestore{Host: s.Proven.Host, At: s.Proven.At.UTC(), Seconds: int(s.Proven.Took.Seconds()), Keys: s.Proven.Keys}
	}
	out.OffSiteBackup = s.OffSite.UTC()
	out.NewestBackup, out.NewestBackupLocation, out.BackupMissing = s.Backup.Taken.UTC(), s.Backup.Location, s.Backup.Missing
	for _, f := range s.Warnings {
		out.Warnings = append(out.Warnings, f.Problem())
	}
	for _, f := range s.Problems {
		out.Problems = append(out.Problems, f.Problem())
	}
	found := slices.Concat(s.Problems, s.Warnings)
	for i, f := range found {
		if f.StableCode() == finding.Status {
			found[i].Code = layerCodes[f.Layer]
		}
	}
	out.Findings = shownFindings(found)
	for _, h := range s.Hosts {
		out.Hosts = append(out.Hosts, shownHost(h))
	}
	return out
}

func shownHost(h status.Host) view.HostStatus {
	reachable := "no"
	if h.Reachable {
		reachable = "yes"
	}
	return view.HostStatus{
		Name: h.Name, Role: h.Role, Address: h.Address, Reachable: reachable, Node: h.NodeText(), Network: h.Network, OnDisk: h.OnDisk, Running: h.Running,
		CertName: h.CertName, CertEnd: h.CertEnd, Ready: h.Node == status.NodeReady, Cordoned: h.Cordoned, Components: h.Components,
	}
}
