package spec

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"clusterctl/provision/remedy"
)

// targetSeparator divides a skipped check from the host or workload that it is skipped for, as in disk:worker-1.
const targetSeparator = ":"

// OffSiteCheck is the name of the check of the backup bucket.
const OffSiteCheck = "offsite-backup"

// The checks that a cloud's skipChecks can name.
var (
	accountChecks = []string{"permissions", "quotas"}
	vSphereChecks = []string{"guest-tools", "datastore-space", "privileges"}
)

// Skipping returns a copy of the spec that also skips these values of --skip-check.
func (c *Cluster) Skipping(values ...string) *Cluster {
	out := *c
	out.SkipFlags = slices.Concat(c.SkipFlags, values)
	return &out
}

// Skips reports whether --skip-check or a list in the spec overrides a built-in check for a host. The host is empty for the
// whole cluster. If a check of spec.upgradePolicy has the same name, the flag means only that one.
func (c *Cluster) Skips(check, host string) bool {
	if cloud := c.Spec.Provider.Cloud(); cloud != nil && selects(cloud.SkipChecks, check, host) {
		return true
	}
	return selects(c.Spec.Host.IgnorePreflight, check, host) || selects(c.SkipFlags, check, host) && !slices.Contains(c.rolloutChecks(), check)
}

// SkipsWait reports whether --skip-check overrides WorkloadsCheck or a check of spec.upgradePolicy. The target is a host, a
// workload as NAMESPACE/NAME, or empty for all. The lists in the spec do not apply, because the policy itself is in the spec.
func (c *Cluster) SkipsWait(check, target string) bool { return selects(c.SkipFlags, check, target) }

// SkippedAccountChecks returns the checks of a cloud account that Skips overrides.
func (c *Cluster) SkippedAccountChecks() []string {
	return slices.DeleteFunc(slices.Clone(accountChecks), func(check string) bool { return !c.Skips(check, "") })
}

func selects(values []string, check, target string) bool {
	return slices.Contains(values, check) || target != "" && slices.Contains(values, check+targetSeparator+target)
}

func (c *Cluster) rolloutChecks() (names []string) {
	for _, check := range c.Spec.UpgradePolicy.Checks {
		names = append(names, check.Name)
	}
	return names
}

// IsSkippable reports whether a finding's check is one that --skip-check accepts.
func IsSkippable(check string) bool { return slices.Contains(preflightNames(), check) }

// ValidateSkipFlags refuses a value of --skip-check that could have no effect in any cluster with this spec.
func (c *Cluster) ValidateSkipFlags() error {
	known := slices.Concat(c.rolloutChecks(), preflightNames(), accountChecks, vSphereChecks)
	for _, value := range c.SkipFlags {
		name, target, limited := strings.Cut(value, targetSeparator)
		namespace, workload, _ := strings.Cut(target, "/")
		switch {
		case name == OwnerCheck && !slices.Contains(known, name):
			return remedy.Refuse("--skip-check %s: this check cannot be skipped, because it protects the hosts of other clusters", value)
		case !slices.Contains(known, name):
			return remedy.With(remedy.Refuse("--skip-check %s: no such check", value), suggestValue(name, known).
				Or(remedy.Do("use a name from spec.upgradePolicy.checks or from docs/reference/checks.md")))
		case !limited, name == WorkloadsCheck && namespace != "" && workload != "":
		case !isHostTarget(name, target):
			return remedy.With(remedy.Refuse("--skip-check %s: invalid target %q", value, target), targetAdvice(name))
		}
	}
	return nil
}

func concernsNoHost(check string) bool {
	return check == OffSiteCheck || slices.Contains(accountChecks, check) || slices.Contains(vSphereChecks, check)
}

// isHostTarget reports whether a check can be limited to a host with this name. The host need not exist.
func isHostTarget(check, target string) bool {
	return !concernsNoHost(check) && len(validation.IsDNS1123Subdomain(target)) == 0
}

func targetAdvice(check string) remedy.Steps {
	switch {
	case concernsNoHost(check):
		return remedy.Do("write only %s, because this check does not concern a host", check)
	case check == WorkloadsCheck:
		return remedy.Do("write %[1]s, %[1]s:HOST or %[1]s:NAMESPACE/NAME", check)
	}
	return remedy.Do("write %[1]s or %[1]s:HOST", check)
}
