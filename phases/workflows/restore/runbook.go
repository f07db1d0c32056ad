package restore

import (
	"slices"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// Runbook gives the etcd hosts of the spec the data of a backup. It ends when the control plane serves.
func Runbook() []engine.Phase {
	up := phases.Up()
	at := func(name string) int { return phases.Index(up, name) }
	for i := at("bundle"); i <= at("ready"); i++ {
		up[i].Waves = withoutWorkers(up[i].Waves)
	}
	up[at("etcd")].Waves = withoutAlarms(up[at("etcd")].Waves)
	return slices.Concat(up[at("os"):at("etcd")], []engine.Phase{
		{Name: "backup", Doc: "stop the control plane and restore the etcd data from the backup", Waves: backupWaves},
	}, up[at("etcd"):at("ready")+1])
}

// withoutWorkers leaves the workers to the run that follows the restore. A failure on one of them must not keep the control
// plane stopped.
func withoutWorkers(waves func(*cluster.Model) ([]engine.Wave, error)) func(*cluster.Model) ([]engine.Wave, error) {
	return func(c *cluster.Model) ([]engine.Wave, error) {
		return waves(c.Excluding(inventory.Inventory{Hosts: c.Inventory.Workers()}.Names()...))
	}
}

// backupWaves unpacks the backup for each member, which also verifies it, before anything stops. It then stops the writers
// and the members, and exchanges the data. The members stop one at a time, because a leader waits 7 seconds for a successor
// if all stop together.
func backupWaves(c *cluster.Model) ([]engine.Wave, error) {
	var unpacked, writers, members, data []resource.Resource
	for _, h := range c.InScope(c.Inventory.Members()) {
		file, restored, exchange := c.RestoredOn(h)
		unpacked = append(unpacked, file, restored)
		members = append(members, resource.NoUnit{Host: h.Name, Name: exchange.Unit, Until: exchange.Former})
		data = append(data, exchange)
	}
	for _, h := range c.InScope(c.Inventory.ControlPlanes()) {
		until := "" // An interrupted run stops them again.
		if c.Inventory.RunsEtcd(h) {
			_, _, exchange := c.RestoredOn(h)
			until = exchange.Former
		}
		for _, unit := range append(slices.Clone(cluster.Controllers), "kube-apiserver") {
			writers = append(writers, resource.NoUnit{Host: h.Name, Name: unit + ".service", Until: until})
		}
		if c.Spec.Autoscales() { // It must not act on the record in the backup.
			writers = append(writers, resource.NoUnit{Host: h.Name, Name: scaling.Name + ".service"})
		}
		if c.Hosts[h.Name].Transition == cluster.RetiresMember {
			writers = append(writers, resource.NoUnit{Host: h.Name, Name: "etcd.service"})
		}
	}
	for _, l := range c.Leaving { // They serve the previous data.
		if l.Away || l.Host.Role == inventory.Worker {
			continue
		}
		for _, unit := range append(slices.Clone(cluster.Controllers), "kube-apiserver", "etcd") {
			writers = append(writers, resource.NoUnit{Host: l.Host.Name, Name: unit + ".service"})
		}
	}
	waves := []engine.Wave{{Resources: unpacked}, {Resources: writers}}
	for _, m := range members {
		waves = append(waves, engine.Wave{Resources: []resource.Resource{m}})
	}
	return append(waves, engine.Wave{Resources: data}), nil
}

// withoutAlarms clears the alarms that the restored members inherit from the backup, because they would block all writes.
func withoutAlarms(waves func(*cluster.Model) ([]engine.Wave, error)) func(*cluster.Model) ([]engine.Wave, error) {
	return func(c *cluster.Model) ([]engine.Wave, error) {
		out, err := waves(c)
		for i, w := range out {
			if w.Gates != nil {
				out[i].Gates = func(e *engine.Env, h inventory.Host) []health.Condition {
					return append([]health.Condition{gate.AlarmsCleared(e, h)}, w.Gates(e, h)...)
				}
			}
		}
		return out, err
	}
}
