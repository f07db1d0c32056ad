package spec_test

import (
	"testing"

	"clusterctl/provision/spec"
)

func TestSkippedChecksApplyOnlyToTheirTargets(t *testing.T) {
	c := &spec.Cluster{SkipFlags: []string{"disk:w-1", "swap", "volumes", "workloads:shop/web"}}
	c.Spec.Host.IgnorePreflight = []string{"memory:w-2", "workloads", "webhooks"}
	c.Spec.UpgradePolicy.Checks = []spec.RolloutCheck{{Name: "volumes"}, {Name: "webhooks"}}
	for _, row := range []struct {
		check, target string
		builtIn, wait bool
	}{
		{"disk", "w-1", true, true},
		{"disk", "w-2", false, false},
		{"disk", "", false, false},
		{"swap", "w-2", true, true},
		{"memory", "w-2", true, false},
		{"memory", "w-1", false, false},
		{"volumes", "", false, true},
		{"webhooks", "", true, false},
		{"workloads", "shop/web", true, true},
		{"workloads", "shop/db", true, false},
	} {
		if builtIn, wait := c.Skips(row.check, row.target), c.SkipsWait(row.check, row.target); builtIn != row.builtIn || wait != row.wait {
			t.Errorf("%s for %q: Skips %t, SkipsWait %t", row.check, row.target, builtIn, wait)
		}
	}
}

func TestSkipFlagsAreValidated(t *testing.T) {
	c := &spec.Cluster{}
	c.Spec.UpgradePolicy.Checks = []spec.RolloutCheck{{Name: "replication"}}
	for value, valid := range map[string]bool{
		"disk": true, "disk:w-1": true, "quotas": true, "replication:w-1": true, "workloads": true, "workloads:w-1": true, "workloads:shop/web": true,
		"": false, "identity": false, "disks": false, "disk:": false, "disk:shop/web": false, "quotas:w-1": false, "offsite-backup:w-1": false, "workloads:shop/": false,
	} {
		if err := c.Skipping(value).ValidateSkipFlags(); (err == nil) != valid {
			t.Errorf("%q: error %v", value, err)
		}
	}
}
