package cloud

import (
	"net/netip"
	"slices"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// refuseCreation refuses a new cluster that would cost money and not work.
func refuseCreation(k known) error {
	if reasons := CreationObstacles(k.cluster.Spec); len(reasons) > 0 {
		return &remedy.RefusedError{Reasons: reasons}
	}
	return nil
}

// CreationObstacles returns the reasons why "up" refuses to create a cluster in a cloud, as far as the spec shows them.
func CreationObstacles(c *spec.Cluster) (reasons remedy.Problems) {
	k, err := kindOf(c)
	if err != nil { // The provider is not a cloud.
		return nil
	}
	if connectsFromNowhere(k.access, c.Spec.Provider.Cloud()) {
		reasons = append(reasons, remedy.Problemf("%s.access.sshFrom has only example ranges, so clusterctl could not reach the hosts", k.field).
			With(remedy.Do("set it to the public address range that you connect from")))
	}
	if c.FailsBalancerChecks() {
		reasons = append(reasons, remedy.Problemf("the health checks of an AWS load balancer do not support TLS 1.3").
			With(remedy.Do("remove tls-min-version from spec.kubernetes.apiServerArgs")))
	}
	return reasons
}

// connectsFromNowhere reports whether SSH must come from the internet, but is allowed only from documentation ranges.
// A private network can use such a range, and a proxy may need no rule.
func connectsFromNowhere(access spec.CloudAccess, settings *spec.CloudSettings) bool {
	if len(access.SSHFrom) == 0 || access.SSH == "private" || len(settings.ProxyCommand) > 0 || settings.UseSSHConfig {
		return false
	}
	return !slices.ContainsFunc(access.SSHFrom, func(cidr string) bool { return !documentationRange(cidr) })
}

// documentationRange reports whether a range lies within those of RFC 5737.
func documentationRange(cidr string) bool {
	p, err := netip.ParsePrefix(cidr)
	return err == nil && p.Bits() >= 24 && covers([]string{"192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24"}, p.Addr())
}
