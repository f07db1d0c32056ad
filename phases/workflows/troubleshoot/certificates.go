package troubleshoot

import (
	"context"
	"slices"
	"time"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/diagnostics/certs"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Certificates checks every certificate of the cluster, and warns of those that expire within warn. It needs only the
// state and SSH.
func Certificates(ctx context.Context, s session.Session, warn time.Duration) (certs.Report, error) {
	checker, err := NewCertificateChecker(ctx, s, run.Intent{}, warn)
	if err != nil {
		return certs.Report{}, err
	}
	defer checker.Close()
	report, err := checker.Check(ctx)
	for _, revocation := range pending.List(pending.Records{Spec: s.Spec.Path, Leaked: checker.in.Cluster.Leaked}) {
		report.Findings = slices.Insert(report.Findings, 0, revocation.Finding())
	}
	return report, err
}

// CertificateChecker checks the certificates of a cluster repeatedly, over the same connections.
type CertificateChecker struct {
	in   certs.Input
	pool *host.Pool
}

// NewCertificateChecker returns a checker for the hosts of the last run, except for those that the intent knows to be
// isolated. The caller must close it.
func NewCertificateChecker(ctx context.Context, s session.Session, intent run.Intent, warn time.Duration) (CertificateChecker, error) {
	inv, stored, err := s.CertifiedHosts(ctx)
	if err != nil {
		return CertificateChecker{}, err
	}
	inv.Hosts = slices.DeleteFunc(inv.Hosts, func(h inventory.Host) bool { return slices.Contains(intent.Isolated, h.Name) })
	// At the Unix epoch, no certificate is due for renewal. Those that are issued then differ from the spec.
	p, err := inputs.Prepare(ctx, inputs.Sources{Spec: s.SpecWithEndpoint(), Inventory: inv, State: s.State, Now: time.Unix(0, 0), Rand: s.Rand, StoredKeys: intent.Operation == check.Rotate})
	if err != nil {
		return CertificateChecker{}, err
	}
	pool := host.NewPool(inv, s.Login)
	return CertificateChecker{certs.Input{Cluster: p.Cluster, Stored: stored, Wanted: p.Issued, Hosts: pool, Kubeconfig: kubeconfig.Path(s), Warn: warn, Parallel: s.Parallel}, pool}, nil
}

// Check reads the certificates in the hosts' files, and those that the components serve.
func (c CertificateChecker) Check(ctx context.Context) (certs.Report, error) {
	c.in.Now = time.Now()
	if clients, err := access.New(c.in.Cluster, c.pool); err == nil { // Without the API, all hosts are contacted.
		survey.SkipStandby(ctx, clients)
		c.in.Cluster = clients.Cluster
	}
	report, err := certs.Check(ctx, c.in)
	_, warnings := status.Standby(c.in.Cluster, c.in.Now)
	report.Findings = append(report.Findings, warnings...)
	return report, err
}

// Close ends the connections.
func (c CertificateChecker) Close() { _ = c.pool.Close() }
