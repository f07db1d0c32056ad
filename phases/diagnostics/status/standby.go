package status

import (
	"cmp"
	"time"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// standbyNotice is how long before a standby host's certificates run out that status warns.
const standbyNotice = 60 * 24 * time.Hour

// StandbyHost is an autoscaled host that is off, or is being started or stopped.
type StandbyHost struct {
	Name      string    `json:"name"`
	Pool      string    `json:"pool"`
	Phase     string    `json:"phase"`
	Available bool      `json:"available"` // the autoscaler may start it
	CertEnd   time.Time `json:"certEnd,omitzero"`
}

// Standby lists the standby hosts, and warns of those that cannot be started now or soon.
func Standby(c *cluster.Model, now time.Time) (hosts []StandbyHost, warnings []finding.Finding) {
	up := remedy.Do("to start, update and stop the host").Run("clusterctl", "up", c.Spec.Path)
	for _, h := range c.Inventory.Hosts {
		if !c.OnStandby(h.Name) {
			continue
		}
		entry := c.Scaled(h.Name)
		ends := entry.Installed.Expires.UTC()
		hosts = append(hosts, StandbyHost{h.Name, h.Pool, cmp.Or(string(entry.Phase), unknown), entry.Available(now), ends})
		warn := func(do remedy.Steps, message string) {
			f := onHost(warning(h.Name, message))
			f.Remedy = do
			warnings = append(warnings, f)
		}
		if entry.Failure != "" && !entry.Stuck() {
			warn(remedy.Do("check the machine and its power settings"), entry.Failure)
		}
		switch {
		case entry.Phase == "":
		case entry.Installed.Revision == "":
			warn(up, "the standby host is outdated, so the autoscaler does not start it")
		case ends.Sub(now) < standbyNotice:
			warn(up, "the autoscaler does not start this standby host after "+ends.Format(time.DateOnly)+", when its certificates expire")
		}
	}
	return hosts, warnings
}

// stuckScaleDowns returns a problem for each host that the autoscaler cannot drain or stop.
func stuckScaleDowns(c *cluster.Model) (out []finding.Finding) {
	for _, h := range c.Inventory.Hosts {
		entry := c.Scaled(h.Name)
		if !entry.Stuck() {
			continue
		}
		f := finding.Finding{Host: h.Name, Check: finding.Status, Severity: finding.SeverityError,
			Subject: h.Name, Message: "the scale-down is stuck: " + entry.Failure, Remedy: remedy.Do("check the machine and its power settings")}
		if entry.Phase == scaling.Draining {
			f.Remedy = remedy.Do("let the pod be evicted, or delete it")
		}
		out = append(out, f)
	}
	return out
}
