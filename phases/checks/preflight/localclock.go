package preflight

import (
	"context"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// clockTimeout is the delay that an unreachable control plane adds to LocalClock.
const clockTimeout = 5 * time.Second

// LocalClock is the check "clock" for a command that runs no other host checks. It reports an error if most of the control
// planes that respond disagree with this machine, so that they could reject a certificate that is issued here. life is the
// validity period of that certificate.
func LocalClock(ctx context.Context, c *spec.Cluster, pool *host.Pool, planes []inventory.Host, life time.Duration) []Finding {
	const name = "clock"
	ctx, cancel := timescale.WithTimeout(ctx, clockTimeout)
	defer cancel()
	limit := min(maxOffset, max(life/2, maxSpread))
	responds, wrong := make([]bool, len(planes)), make([]time.Duration, len(planes))
	_ = fanout.Each(ctx, max(len(planes), 1), planes, func(i int, plane inventory.Host) error { // A host that fails has no vote.
		h, err := pool.Get(plane.Name)
		if err != nil || c.Skips(name, plane.Name) {
			return nil
		}
		difference, uncertainty, err := observe.ClockOffset(ctx, h)
		if responds[i] = err == nil; responds[i] && beyond(difference, uncertainty, limit) {
			wrong[i] = difference
		}
		return nil
	})
	responds = slices.DeleteFunc(responds, func(responded bool) bool { return !responded })
	wrong = slices.DeleteFunc(wrong, func(difference time.Duration) bool { return difference == 0 })
	if len(wrong) <= len(responds)/2 {
		return nil
	}
	return []Finding{{
		Check: name, Severity: SeverityError, Scope: finding.Scope{Layer: finding.Access},
		Message: fmt.Sprintf("the control plane's clock is %s the local machine's clock, so certificates could be rejected as not yet valid or expired", offset(wrong[0])),
		Remedy:  remedy.Do("correct the local machine's clock").Then("if that clock is right, correct the clocks of the control-plane hosts"),
	}}
}

// RequireLocalClock is LocalClock as the precondition for issuing a certificate.
func RequireLocalClock(ctx context.Context, c *spec.Cluster, pool *host.Pool, planes []inventory.Host, life time.Duration) error {
	found := LocalClock(ctx, c, pool, planes, life)
	for i, f := range found {
		found[i].Remedy = f.Remedy.Then("to issue certificates anyway, add --skip-check clock")
	}
	return finding.Verdict(found)
}
