package preflight

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

const (
	nameReachable = "reachable"
	namePrivilege = "privilege"
)

// reachable reports the hosts that did not respond to the probe. The privilege check reports a refusal of sudo.
func reachable(in Input) []Finding {
	var out []Finding
	for _, h := range in.Inventory.Hosts {
		err, status := in.Errors[h.Name], in.Hosts[h.Name]
		if _, answered := in.Reports[h.Name]; err == nil && answered || errors.Is(err, host.ErrPrivilege) {
			continue
		}
		if err == nil {
			err = errors.New("the host's state is unknown, because clusterctl collected no information from it")
		}
		f := refusal(h.Name, err, remedy.Do("check that the host is running and reachable over SSH"))
		// If no host responds, this machine may have lost its network.
		if mayBeLost := host.CauseOf(err) == host.NoAnswer && len(in.Reports) > 0; status.Condition == cluster.NoSSH {
			f.Message += "; the host is running, because " + status.Witness + " can connect to it"
			f.Class += ", running"
		} else if in.ClusterUID != "" && mayBeLost {
			if status.NodeReady {
				f.Message += "; its Node is still Ready, so the host has just failed, has another address, or blocks this machine"
				f.Class += ", ready"
			}
			f = withRepairOfLostHost(f, in.IfLost(h), status.Condition)
		}
		out = append(out, in.unlessSkipped(f))
	}
	return out
}

// withRepairOfLostHost adds the advice for a lost machine. A replacement becomes a step of doctor only if the host is down.
func withRepairOfLostHost(f Finding, repair *remedy.Repair, condition cluster.HostCondition) Finding {
	repair.TryFirst = f.Remedy
	if f = f.With(repair); condition != cluster.Down || repair.Kind != remedy.Replace {
		f.Repair = &remedy.Repair{TryFirst: repair.TryFirst}
	}
	if repair.Kind != remedy.Replace {
		f.Message += "; etcd has no quorum without this host"
		f.Class += ", no quorum"
	}
	return f
}

// unlessSkipped returns a warning for a host that the run continues without.
func (in Input) unlessSkipped(f Finding) Finding {
	if in.Hosts[f.Host].Scope == cluster.Excluded {
		f.Severity, f.Message = SeverityWarning, f.Message+"; this run skips the host"
	}
	return f
}

// privilege: commands run as root, directly or through sudo.
func privilege(in Input) []Finding {
	var out []Finding
	for _, h := range in.Inventory.Hosts {
		var do = remedy.Do("log in as root, or allow the login user to run all commands with sudo")
		if err := in.Errors[h.Name]; errors.Is(err, host.ErrPrivilege) {
			out = append(out, in.unlessSkipped(refusal(h.Name, err, do)))
		}
		if r, ok := in.Reports[h.Name]; ok && r.UID != "0" {
			for _, f := range failure(do, "commands run with uid %s, not as root", orNone(r.UID)) {
				f.Host = h.Name
				out = append(out, f)
			}
		}
	}
	return out
}

// refusal is what the transport said, with its own remedy where it has one.
func refusal(name string, err error, do remedy.Steps) Finding {
	message := err.Error()
	if lost, ok := errors.AsType[*host.UnreachableError](err); ok {
		message = lost.Addr + ": " + lost.Err.Error()
		if len(lost.Remedy) > 0 {
			do = lost.Remedy
		}
	}
	if advised, ok := err.(*remedy.Error); ok && !host.IsTransport(err) && !errors.Is(err, host.ErrPrivilege) {
		message, do = advised.Err.Error(), advised.Remedy
	}
	return Finding{Host: name, Severity: SeverityError, Message: strings.TrimPrefix(message, name+": "), Remedy: do,
		Scope: finding.Scope{Class: string(host.CauseOf(err))}}
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}

// forwardingSettings are the settings of sshd_config(5) that matter, and the value that is enough.
var forwardingSettings = map[string][2]string{
	"allowtcpforwarding": {"AllowTcpForwarding", "local"},
	"disableforwarding":  {"DisableForwarding", "no"},
	"permitopen":         {"PermitOpen", "any"},
}

// forwarding: the API, etcd and the health of programs are asked through connections that sshd opens.
func forwarding(m machine) []Finding {
	var out []Finding
	for _, f := range m.report.Forwarding {
		out = append(out, forbidden(f)...)
	}
	return out
}

func forbidden(f observe.Forwarding) []Finding {
	const message = "sshd refuses TCP forwarding, which clusterctl needs to reach the API server and etcd: %s"
	at := f.Where
	if s, ok := forwardingSettings[f.Setting]; ok {
		if at == "" {
			at = "sshd_config"
		}
		return failure(remedy.Do("set %s %s in the sshd configuration and run", s[0], s[1]).RunScript("systemctl reload ssh || systemctl reload sshd"), message, fmt.Sprintf("%s %s (%s)", s[0], f.Value, at))
	}
	if at == "" {
		at = "authorized_keys"
	}
	do := remedy.Do("in %s, add \"port-forwarding\" after \"restrict\", and remove \"no-port-forwarding\" and \"permitopen\"", at)
	if f.Where == "" {
		do = remedy.Join(do, remedy.Do("if you log in with an SSH certificate, request one that permits port forwarding"))
	}
	return failure(do, "the SSH key's options forbid TCP forwarding, which clusterctl needs to reach the API server and etcd")
}

// address: certificates, member URLs and node addresses all hold the one cluster address, so the
// host must have it, and keep it.
func address(m machine) []Finding {
	if len(m.report.Nets) == 0 {
		return warning(remedy.Do("check with").Run("ip", "-o", "addr", "show", "scope", "global"), "the host's addresses could not be read")
	}
	var out []Finding
	for _, a := range m.host.Addresses() {
		out = append(out, assigned(m, a.Unmap().WithZone(""))...)
	}
	first, hasFirst := netOf(m.report.Nets, m.host.Address)
	second, hasSecond := netOf(m.report.Nets, m.host.Secondary)
	if hasFirst && hasSecond && first.Interface != second.Interface && m.node() && m.spec().Network.CNI == "flannel" {
		out = append(out, failure(remedy.Do("set the host's privateAddress to two addresses of the same interface"),
			"flannel needs both addresses on one interface, but %s is on %s and %s is on %s", m.host.Address, first.Interface, m.host.Secondary, second.Interface)...)
	}
	return out
}

// assigned checks that the host has one of its cluster addresses.
func assigned(m machine, want netip.Addr) []Finding {
	have, ok := netOf(m.report.Nets, want)
	switch {
	case !ok && m.ours():
		return failure(remedy.Do("restore the host's address, or set the new address in the spec").Then("changing the address reissues certificates and restarts the affected components"),
			"the host no longer has the IP address that the cluster uses for it: expected %s, has %s", want, m.report.Addresses)
	case !ok:
		return failure(remedy.Do("in the spec, set the host's privateAddress to an address that the other hosts can reach"),
			"the host does not have its configured IP address on any interface: expected %s, has %s", want, m.report.Addresses)
	case m.spec().Provider.AWS != nil || m.spec().Provider.GCP != nil: // These clouds serve an instance's fixed address by DHCP.
	case have.Dynamic && (m.controlPlane() || m.member()):
		return warning(remedy.Do("reserve the address in the DHCP server, or configure it statically"),
			"the host's IP address %s on interface %s is assigned by DHCP; this host fails if the address changes", want, have.Interface)
	}
	return nil
}

func netOf(nets []observe.Net, want netip.Addr) (observe.Net, bool) {
	for _, n := range nets {
		if n.Prefix.Addr().Unmap().WithZone("") == want {
			return n, true
		}
	}
	return observe.Net{}, false
}
