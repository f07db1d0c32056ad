package troubleshoot

import (
	"context"
	"slices"

	"clusterctl/components/release"
	"clusterctl/phases/diagnostics/audit"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/host"
)

// Audit matches what the hosts have installed and what they run against the request's database. It needs neither the API
// nor a bundle, but downloads the binaries that the bundle store lacks. A host that cannot be inspected makes the report
// incomplete.
func Audit(ctx context.Context, s session.Session, r audit.Request, store string) (audit.Report, error) {
	rel, err := release.Nearest(s.Spec.Spec.Kubernetes.Version)
	if err != nil {
		return audit.Report{}, err
	}
	if _, err := s.Keys(); err != nil {
		return audit.Report{}, err
	}
	inv, err := knownHosts(ctx, s)
	if err != nil {
		return audit.Report{}, err
	}
	binaries, problems := make([][]audit.Binary, len(inv.Hosts)), make([]error, len(inv.Hosts))
	err = s.EachHost(ctx, inv.Hosts, func(i int, h host.Host) error {
		binaries[i], problems[i] = audit.OfHost(ctx, h, rel, store)
		return nil
	})
	if err != nil {
		return audit.Report{}, err
	}
	r.Binaries, r.Unchecked = audit.Merge(slices.Concat(binaries...)), slices.DeleteFunc(problems, func(err error) bool { return err == nil })
	r.Kubernetes, r.Spec = rel.Kubernetes, s.Spec.Path
	return audit.Run(ctx, r)
}
