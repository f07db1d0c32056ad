package rotate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/diagnostics/certs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/workflows/troubleshoot"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	// strangersTimeout is for the API to list its servers.
	strangersTimeout = 20 * time.Second
	// reloadTimeout is how long a component may take to serve a new certificate. Kubernetes checks the files once a minute.
	reloadTimeout = 90 * time.Second
)

// refuseStrangers refuses while an API server outside the spec serves the cluster, because it would not get the new keys.
// An API that does not respond is no reason to refuse: the rotation may be its repair.
func (w *Workflow) refuseStrangers(ctx context.Context) error {
	return run.Connect(ctx, w.Session, w.intent, func(r *run.Run) error {
		ctx, cancel := timescale.WithTimeout(ctx, strangersTimeout)
		defer cancel()
		if found, _ := check.Strangers(ctx, r.Env); len(found) > 0 {
			return remedy.Refuse("%v", errors.Join(found...))
		}
		return nil
	})
}

// awaitNewCertificates waits until every component serves the certificate in its file, and then judges all certificates.
func (w *Workflow) awaitNewCertificates(ctx context.Context) error {
	intent := w.intent
	intent.Isolated = slices.Concat(intent.Isolated, w.omitted, intent.Evicted) // These hosts still have their old certificates.
	checker, err := troubleshoot.NewCertificateChecker(ctx, w.Session, intent, 0)
	if err != nil {
		return err
	}
	defer checker.Close()
	screen := w.OpenScreen()
	defer screen.Close()
	var report certs.Report
	var failed error
	late := health.Wait(ctx, []health.Condition{{
		Name: "all components serve their new certificates", Timeout: reloadTimeout, Every: time.Second,
		Check: func(ctx context.Context) error {
			if report, failed = checker.Check(ctx); failed != nil {
				return nil
			}
			return report.Taken()
		},
	}}, "certificates", screen)
	if failed != nil {
		return failed
	}
	if w.certificatesOnly || run.Excuses(w.Session, w.intent.Command, report.Verdict(), &w.omitted) {
		return late
	}
	return cmp.Or(report.Verdict(), late)
}
