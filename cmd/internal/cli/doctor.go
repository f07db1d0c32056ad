package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/diagnostics/cis"
	"clusterctl/phases/diagnostics/triage"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/troubleshoot"
)

func newDoctorCommand(o *clusterOptions) *cobra.Command {
	var target triage.Target
	var benchmark, all bool
	cmd := &cobra.Command{
		Use:   "doctor SPEC...",
		Short: "Diagnose cluster and workload problems",
		Long: "Reports failed host checks, drift from the spec, inconsistent keys, unhealthy components, clock\n" +
			"skew, and workloads that would not survive a drain. It lists each cause once, counts its effects,\n" +
			"and ends with an ordered list of next steps.\n\n" +
			"With --for, traces one workload from its object to a connection to its pods and reports the first\n" +
			"component that fails.\n\n" +
			"With --cis, audits the cluster against the CIS Kubernetes Benchmark.\n\n" +
			"The command starts and removes a pod sandbox on each node, and changes nothing else.\n" +
			"It exits with 1 if it finds an error.",
		Example: "  clusterctl doctor cluster.yaml\n  clusterctl doctor cluster.yaml --for deployment/shop/web\n" +
			"  clusterctl doctor cluster.yaml --cis -o json",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.brief = true
			return o.each(cmd.Context(), args, view.FindingsTable(), func(ctx context.Context, s *session) error {
				switch {
				case target.Name != "":
					return s.triage(ctx, target)
				case benchmark:
					return s.benchmark(ctx)
				}
				return s.doctor(ctx, all)
			})
		},
	}
	o.addFlags(cmd)
	cmd.Flags().BoolVar(&benchmark, "cis", false, "audit the cluster against the CIS Kubernetes Benchmark")
	cmd.Flags().BoolVar(&all, "all", false, "list every finding, also the effects of other findings")
	cmd.Flags().Var(&target, "for", "diagnose one deployment, statefulset, daemonset, job, pod, service or ingress")
	cmd.MarkFlagsMutuallyExclusive("cis", "for")
	o.addClustersFlag(cmd)
	return cmd
}

// benchmark says how the cluster stands to what auditors ask.
func (s *session) benchmark(ctx context.Context) error {
	items, err := troubleshoot.CIS(ctx, s.Session)
	if err != nil {
		return err
	}
	out := view.Benchmark{At: time.Now(), Cluster: s.Spec.Metadata.Name, Name: cis.Benchmark, Items: items}
	if err := s.results().Benchmark(out); err != nil {
		return err
	}
	if n := cis.Count(items, cis.Fail); n > 0 {
		return fmt.Errorf("failed CIS checks: %d", n)
	}
	return nil
}

func (s *session) doctor(ctx context.Context, all bool) error {
	s.allowRecordedBundle()
	found, err := troubleshoot.Doctor(ctx, s.Session)
	if err != nil {
		return err
	}
	out := view.Checkup{At: time.Now(), Cluster: s.Spec.Metadata.Name, UnattendedUntil: found.Unattended, Unfinished: found.Run.Unfinished, NextSteps: found.NextSteps, Causes: found.Causes, All: all,
		Hosts: clocks(found.Run), Untested: found.Untested, Findings: s.filteredFindings(found.Findings)}
	if err := s.results().Checkup(out); err != nil {
		return err
	}
	return found.Verdict()
}

// triage says how far the way to one workload is open.
func (s *session) triage(ctx context.Context, target triage.Target) error {
	found, err := troubleshoot.Triage(ctx, s.Session, target)
	if err != nil {
		return err
	}
	out := view.Triage{At: time.Now(), Cluster: s.Spec.Metadata.Name, Target: target.String(), Steps: found.Steps}
	if found.Fault != nil {
		out.Component, out.Remedy = found.Fault.Component, found.Fault.Remedy
	}
	if err := s.results().Triage(out); err != nil {
		return err
	}
	return found.Verdict()
}

// clocks tells of each host that answered how it keeps time.
func clocks(v *run.Run) []view.HostClock {
	var out []view.HostClock
	for _, h := range v.Prepared.Cluster.Inventory.Hosts {
		if r, ok := v.Observed.Reports[h.Name]; ok {
			out = append(out, view.HostClock{Name: h.Name, OffsetSeconds: r.Offset.Seconds(), ErrorSeconds: r.OffsetError.Seconds(), TimeSync: timeSync(r)})
		}
	}
	return out
}

func timeSync(r observe.Report) string {
	switch {
	case r.TimeSync:
		return "yes"
	case r.Container != "":
		return "machine"
	}
	return "no"
}
