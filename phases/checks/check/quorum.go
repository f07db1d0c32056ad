package check

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// logTimeout limits reading the journals of all etcd members.
const logTimeout = 3 * time.Second

// lostQuorum explains for each reachable member why etcd is down.
func lostQuorum(ctx context.Context, in Input) []finding.Finding {
	c := in.Cluster
	if in.Fresh && c.HasNamesake(in.Observed) { // etcd rejects the new keys. Preflight reports the missing state.
		return nil
	}
	if c.Etcd.Condition == cluster.EtcdUnknown {
		return []finding.Finding{{Check: "etcd-members", Severity: finding.SeverityError, Message: "cannot determine whether etcd has a quorum: most etcd hosts are unreachable",
			Scope: finding.SymptomOf(finding.Etcd), Remedy: remedy.Do("check the SSH connections first").Then("if the hosts are lost, restore a backup").Run(c.RestoreNewest()...)}}
	}
	do := remedy.Do("fix the cause and run").Run("clusterctl", "up", c.Spec.Path).Then("if too many members are lost, restore the newest data").Run(c.RestoreNewest()...)
	ctx, cancel := timescale.WithTimeout(ctx, logTimeout)
	defer cancel()
	var stopped, running []finding.Finding
	for _, h := range c.Inventory.Members() {
		f := finding.Finding{Host: h.Name, Check: "etcd-members", Severity: finding.SeverityError, Remedy: do,
			Message: "etcd has no quorum, so the Kubernetes API is unavailable; "}
		unit := c.Facts[resource.Key{Host: h.Name, Kind: resource.KindUnit, Name: "etcd.service"}]
		switch _, reached := in.Observed.Reports[h.Name]; {
		case !reached:
			f.Message += "the host is unreachable"
		case c.Etcd.Condition == cluster.EtcdExpired:
			f.Message = "etcd has no quorum because its certificates have expired, so the Kubernetes API is unavailable"
			f = f.With(remedy.Run(remedy.RecoverCerts, remedy.Do("to renew the certificates, run"), remedy.Clusterctl("certs recover", c.Spec.Path)))
		case unit.Active:
			f.Message += "etcd is running on this host, but cannot serve requests"
			f.Remedy = remedy.Join(remedy.Do("to find the cause, read the etcd log").Run("clusterctl", "ssh", c.Spec.Path, h.Name, "--root", "--", "journalctl", "--unit", "etcd", "--lines", "50"), do)
			f.Scope = finding.Scope{Layer: finding.Etcd, Symptom: true, Peer: finding.AnyControlPlane}
			running = append(running, f)
			continue
		case unit.Failing:
			f.Message += "etcd.service is not running" + in.LastError(ctx, h.Name, "etcd")
		default: // The unit was stopped, so an error in its log belongs to an earlier start.
			f.Message += "etcd.service is not running"
		}
		stopped = append(stopped, f)
	}
	return append(stopped, running...)
}

// zoneMajority warns if a cluster spans several zones and the loss of one zone would end etcd's quorum.
func zoneMajority(_ context.Context, e *engine.Env) []finding.Finding {
	members, perZone := e.Cluster.Inventory.Members(), map[string]int{}
	for _, h := range members {
		perZone[h.Place.Zone]++
	}
	for _, zone := range slices.Sorted(maps.Keys(perZone)) {
		spans := slices.ContainsFunc(e.Cluster.Inventory.Hosts, func(h inventory.Host) bool { return h.Place.Zone != zone })
		if zone != "" && spans && len(members) > 1 && 2*perZone[zone] >= len(members) {
			return []finding.Finding{{Check: "etcd-members", Severity: finding.SeverityWarning,
				Message: fmt.Sprintf("%d of %d etcd members are in zone %s, so etcd loses its quorum if that zone fails", perZone[zone], len(members), zone)}}
		}
	}
	return nil
}
