package view

import (
	"testing"
	"time"

	"clusterctl/provision/remedy"
)

func TestCheckup(t *testing.T) {
	c := Checkup{
		At: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Cluster: "dev",
		UnattendedUntil: time.Date(2027, 8, 1, 12, 0, 0, 0, time.UTC),
		Hosts:           []HostClock{{"cp-1", 0.03, 0.02, "yes"}, {"cp-2", -600.2, 0.01, "no"}, {"cp-3", 1.5, 0.01, "machine"}},
		Findings: []Finding{
			{Host: "cp-2", Check: "clock", Severity: "error", Message: "the clock is 10m0s behind the other hosts'; 30s is the most that is accepted between hosts", Remedy: remedy.Do("set the clock and let a time service keep it").Run("timedatectl", "set-ntp", "true")},
			{Host: "cp-3", Check: "keys", Severity: "error", Message: "/etc/kubernetes/pki/sa.key differs from the copy on the other control-plane hosts", Remedy: remedy.Do("restore the correct file").Run("clusterctl", "up", "dev.yaml")},
		},
	}
	goldens(t, "checkup", func(o Output) error { return o.Checkup(c) }, "txt", "80.txt", "color.txt", "json")
	goldens(t, "checkup-healthy", func(o Output) error { return o.Checkup(Checkup{At: c.At, Cluster: "dev", Hosts: c.Hosts[:1]}) }, "txt", "json")
}
