package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/phases/diagnostics/audit"
	"clusterctl/phases/workflows/troubleshoot"
)

type auditOptions struct {
	*clusterOptions
	target           bundleOptions
	database, ignore string
	maxAge           model.Duration
	all              bool
}

func newAuditCommand(o *clusterOptions) *cobra.Command {
	a := &auditOptions{clusterOptions: o, maxAge: model.Duration(30 * 24 * time.Hour)}
	cmd := &cobra.Command{
		Use:   "audit [SPEC...]",
		Short: "List the security advisories that affect a cluster or a bundle",
		Long: "Matches the binaries that a cluster's hosts have installed or still run against Go's vulnerability\n" +
			"database. Without SPEC, checks a bundle in the local cache. The command is read-only.\n\n" +
			"It exits with 6 if an advisory's code is linked into a binary, or if it names a component's own module.\nOtherwise, it exits with 1 if the\n" +
			"database is missing or too old, and with 4 if a host is unreachable." + severalUsage,
		Example: "  clusterctl audit cluster.yaml\n  clusterctl audit --kubernetes " + release.Supported()[0] + " --db vulndb/\n" +
			"  clusterctl audit clusters/ --ignore audit-ignore.yaml -o json",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && (cmd.Flags().Changed("kubernetes") || cmd.Flags().Changed("arch")) {
				return errors.New("--kubernetes and --arch cannot be used with SPEC")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return a.run(cmd.Context(), args) },
	}
	o.addFlags(cmd)
	o.addClustersFlag(cmd)
	flags := cmd.Flags()
	flags.StringVar(&a.target.kubernetes, "kubernetes", release.Supported()[0], "Kubernetes `version` of the bundle")
	flags.StringVar(&a.target.arch, "arch", release.ArchitecturesFrom(runtime.GOARCH)[0], "`architecture` of the bundle")
	flags.StringVar(&a.database, "db", "", "`URL` or directory of the vulnerability database (default $GOVULNDB or "+audit.PublicDatabase+")")
	flags.Var(&a.maxAge, "max-db-age", "fail if the database has not changed for this `duration`")
	flags.StringVar(&a.ignore, "ignore", "", "`file` that lists accepted advisories, with reasons and expiration dates")
	flags.BoolVar(&a.all, "all", false, "also list ignored advisories, and those whose code is not linked")
	return cmd
}

func (a *auditOptions) run(ctx context.Context, specs []string) error {
	store, err := bundleDir(a.bundleDir)
	if err != nil {
		return err
	}
	r := audit.Request{Database: cmp.Or(a.database, os.Getenv("GOVULNDB"), audit.PublicDatabase), MaxAge: time.Duration(a.maxAge), Now: time.Now(), BundleDir: a.bundleDir}
	if a.ignore != "" {
		if r.Ignore, err = audit.ReadExceptions(a.ignore); err != nil {
			return err
		}
	}
	show := func(to view.Output, result view.Audit, err error) error {
		if result.All = a.all; err == nil {
			err = to.Audit(result)
		}
		return cmp.Or(err, result.Verdict())
	}
	if len(specs) > 0 {
		return a.each(ctx, specs, view.AuditTable(), func(ctx context.Context, s *session) error {
			report, err := troubleshoot.Audit(ctx, s.Session, r, store)
			return show(s.results(), view.Audit{Cluster: s.Spec.Metadata.Name, Kubernetes: s.Spec.Spec.Kubernetes.Version, Report: report}, err)
		})
	}
	if err := a.target.checkTarget(); err != nil {
		return err
	}
	b, err := bundle.Open(store, a.target.kubernetes, "linux", a.target.arch)
	if err != nil {
		return err
	}
	r.Binaries, r.Kubernetes = audit.OfBundle(b), b.Kubernetes
	report, err := audit.Run(ctx, r)
	return show(view.NewOutput(a.streams.Out, a.format), view.Audit{Kubernetes: b.Kubernetes, Report: report}, err)
}
