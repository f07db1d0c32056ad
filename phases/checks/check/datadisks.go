package check

import (
	"context"
	"fmt"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// localData reports the volumes and disks that would be deleted with a host.
func localData(ctx context.Context, in Input) []finding.Finding {
	return append(localVolumes(ctx, in), lostDataDisks(in)...)
}

// lostDataDisks reports each data disk of the machines that a run deletes. As for a local volume, it only warns if the
// machine is gone.
func lostDataDisks(in Input) (out []finding.Finding) {
	c := in.Cluster
	var hosts []inventory.Host
	if h, ok := c.Inventory.Get(c.MachineToDelete()); ok {
		hosts = append(hosts, h)
	}
	for _, l := range c.Departing() {
		hosts = append(hosts, l.Host)
	}
	for _, h := range hosts {
		for _, d := range h.DataDisks {
			f := finding.Finding{Host: h.Name, Check: "local-volumes", Severity: finding.SeverityError,
				Message: fmt.Sprintf("the data disk %s would be deleted with this host", d),
				Remedy:  remedy.Join(remedy.Do("copy what you need from the disk"), acceptLoss(c, h.Name))}
			switch {
			case h.Name != c.Replace.Host && c.Deferral.Limits(h.Name):
				f.Severity, f.Message, f.Remedy = finding.SeverityWarning, fmt.Sprintf("the data disk %s stays on this machine", d), nil
			case in.namesHost(h.Name):
				f.Severity, f.Remedy = finding.SeverityWarning, nil
			case h.Name == c.Replace.Host && c.Replace.Gone:
				f.Severity, f.Remedy = finding.SeverityWarning, remedy.Do("to keep the data, take a snapshot of the disk in the cloud first")
			}
			out = append(out, f)
		}
	}
	return out
}
