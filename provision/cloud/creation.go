package cloud

import (
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/provision/remedy"
)

// refuseCreation refuses a new cluster that would cost money and not work.
func refuseCreation(k known) error {
	var reasons []string
	if connectsFromNowhere(k) {
		reasons = append(reasons, fmt.Sprintf("%s.access.sshFrom has only example ranges, so clusterctl could not reach the hosts; %s", k.kind.field,
			remedy.Text("set it to the public address range that you connect from")))
	}
	if k.cluster.Spec.FailsBalancerChecks() {
		reasons = append(reasons, fmt.Sprintf("the health checks of an AWS load balancer do not support TLS 1.3; %s",
			remedy.Text("remove tls-min-version from spec.kubernetes.apiServerArgs")))
	}
	if len(reasons) > 0 {
		return &remedy.RefusedError{Reasons: reasons}
	}
	return nil
}

// connectsFromNowhere reports whether SSH must come from the internet, but is allowed only from documentation ranges.
// A private network can use such a range, and a proxy may need no rule.
func connectsFromNowhere(k known) bool {
	access, settings := k.kind.access, k.cluster.Spec.Spec.Provider.Cloud()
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
