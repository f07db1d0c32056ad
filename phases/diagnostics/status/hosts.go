package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/balancer"
	"clusterctl/components/network"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Host is one host and its node.
type Host struct {
	Name, Role, Address string
	Reachable           bool
	Node                NodeState
	Cordoned            bool
	Network             string // the result of the network checks, for display
	OnDisk, Running     string // Kubernetes versions, for display
	Components          []Component
	CertName            string // the certificate that expires first
	CertEnd             time.Time

	vitals    observe.Vitals
	since     string // completes the message about a node that is not Ready
	rewritten bool   // the status of its Node was written moments ago
}

// NodeState is the state of a host's Node.
type NodeState string

// Values of NodeState.
const (
	NodeReady    NodeState = "Ready"
	NodeNotReady NodeState = "NotReady"
	NodeSilent   NodeState = "silent" // the Node is marked Ready, but its kubelet has stopped renewing the lease
	NoNode       NodeState = "-"
	NodeUnknown  NodeState = unknown
)

// NodeText returns the state of the Node for display.
func (h Host) NodeText() string {
	if h.Cordoned && h.Node != NodeSilent {
		return string(h.Node) + ", cordoned"
	}
	return string(h.Node)
}

// describeHost returns what a survey has found out about a host. Its vitals have the error of a failed probe.
func describeHost(c *cluster.Model, seen cluster.Snapshot, stored *pki.Secrets, h inventory.Host) Host {
	out := Host{Name: h.Name, Role: string(h.Role), Address: h.Address.String(), Node: NoNode, Network: "-", OnDisk: "-", Running: "-"}
	out.vitals = withoutUnconverted(c.Adoption, seen.Vitals[h.Name])
	if s := c.Hosts[h.Name]; !s.Condition.Responds() {
		out.vitals.Err = cmp.Or(s.Evidence, errors.New("the machine is not running"))
	}
	if out.Reachable = out.vitals.Err == nil; h.Role != inventory.Etcd {
		out.Network = unknown
		out.OnDisk, out.Running = versions(out.vitals)
	}
	out.CertName, out.CertEnd = stored.NearestEnd(h.Name)
	out.readRenewal()
	return out
}

// readRenewal prefers the host's own account of its certificates to that of the state.
func (h *Host) readRenewal() {
	if until := h.vitals.Unattended; !until.IsZero() && until.Before(h.CertEnd) {
		h.CertEnd = until
	}
	h.CertName = cmp.Or(h.vitals.Unrenewed, h.CertName)
}

// hostProblems judges the vitals of a host.
func hostProblems(ctx context.Context, e *engine.Env, h inventory.Host, v observe.Vitals) []finding.Finding {
	if v.Err != nil {
		return []finding.Finding{unreachable(h.Name, v.Err)}
	}
	spec := e.Cluster.Spec.Path
	unstable := crashes(ctx, e, h.Name, v)
	if len(unstable) == 0 {
		unstable = unsteady(spec, h.Name, v)
	}
	return slices.Concat(etcdDisk(h.Name, v), inactiveUnits(h.Name, v), foreignNetworks(h.Name, e.Cluster.Network(), v), lostAddress(h, v), failed(spec, h.Name, v), unstable)
}

// unreachable names the host once, although an error of the SSH transport starts with the name too.
func unreachable(name string, err error) finding.Finding {
	f := finding.Finding{Host: name, Code: finding.Reachable, Message: name + " cannot be reached: "}
	if away, ok := errors.AsType[*host.UnreachableError](err); ok && away.Host == name {
		return f.WithError(remedy.With(fmt.Errorf("%s: %w", away.Addr, away.Err), away.Remedy))
	}
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Host == name {
		f.Message = fmt.Sprintf("cannot read the status of %s, because a command failed on the host:\n%s", name, cmp.Or(exit.Said(), fmt.Sprintf("exit code %d", exit.Code)))
		return f
	}
	if other, ok := errors.AsType[*host.Error](err); ok && other.Host == name {
		err = other.Err
	}
	f.Message += err.Error()
	return f
}

func inactiveUnits(name string, v observe.Vitals) (out []finding.Finding) {
	for _, u := range v.Inactive {
		if u.Name == balancer.EtcdUnit && u.State == "inactive" && v.StateOf("kube-apiserver.service") == "inactive" { // It stops with its API server.
			continue
		}
		f := onHost(symptomf(LayerOf(u.Name), name, "%s is %s%s", u.Name, u.State, u.Since))
		f.Class = u.Name + " is down"
		out = append(out, f)
	}
	return out
}

// foreignNetworks reports the CNI configurations that containerd prefers to the cluster's.
func foreignNetworks(name string, pods network.Network, v observe.Vitals) (out []finding.Finding) {
	for _, path := range v.CNIConfigs {
		if slices.Contains(v.CNIConfigs, pods.ConfigPath) && pods.Overruled(path) {
			out = append(out, finding.Finding{Host: name, Subject: name, Code: "pod-network", Message: fmt.Sprintf("pods use the CNI configuration %s instead of the cluster's own", path)})
		}
	}
	return out
}

// lostAddress reports a host without the address that certificates, etcd members and other hosts use for it.
func lostAddress(h inventory.Host, v observe.Vitals) []finding.Finding {
	if len(v.Addresses) == 0 || !h.Address.IsValid() || slices.ContainsFunc(v.Addresses, func(p netip.Prefix) bool { return p.Addr().Unmap() == h.Address.Unmap() }) {
		return nil
	}
	var have []string
	for _, p := range v.Addresses {
		have = append(have, p.Addr().String())
	}
	f := onHost(faultf(h.Name, "the host no longer has its address %s (current addresses: %s)", h.Address, strings.Join(have, ", ")))
	f.Code, f.Remedy = "address", remedy.Do("restore the address, or update it in the spec and run").Run("clusterctl", "up", "SPEC")
	return []finding.Finding{f}
}

// Below these limits etcd is about to crash. It allocates its write-ahead log in files of 64 MB.
const (
	minEtcdBytes  = 128 << 20
	minEtcdInodes = 100
)

// etcdDisk reports an etcd file system that is almost full.
func etcdDisk(name string, v observe.Vitals) []finding.Finding {
	var left string
	switch d := v.EtcdDisk; {
	case d.BlockSize > 0 && d.Blocks*d.BlockSize < minEtcdBytes:
		left = fmt.Sprintf("%d MiB", d.Blocks*d.BlockSize>>20)
	case d.AllInodes > 0 && d.Inodes < minEtcdInodes:
		left = fmt.Sprintf("%d inodes", d.Inodes)
	default:
		return nil
	}
	return []finding.Finding{{Host: name, Subject: name, Code: "disk", Remedy: remedy.Do("free up space or enlarge the file system"),
		Message: fmt.Sprintf("the file system of %s is almost full: only %s free", components.EtcdDataDir, left)}}
}

// A unit is unstable if it was restarted in more than mostPeriods periods of the last hour. Components restart for a
// while after a boot and during an upgrade, until their dependencies respond.
const (
	period      = 10 * time.Minute
	mostPeriods = 3
)

// unsteady reports the unstable units, even if they run at this moment.
func unsteady(spec, name string, v observe.Vitals) (out []finding.Finding) {
	for _, unit := range slices.Sorted(maps.Keys(v.Restarts)) {
		periods := map[time.Time]bool{}
		for _, at := range v.Restarts[unit] {
			periods[at.Truncate(period)] = true
		}
		if len(periods) > mostPeriods {
			out = append(out, finding.Finding{Host: name, Subject: name, Message: fmt.Sprintf("%s is unstable: systemd restarted it %d times in the last hour", unit, len(v.Restarts[unit])),
				Remedy: journal(spec, name, unit), Scope: finding.Scope{Layer: LayerOf(unit)}})
		}
	}
	return out
}

// uncheckedRestarts warns if the host could not read its journal in time.
func uncheckedRestarts(h Host) []finding.Finding {
	if !h.vitals.RestartsUnchecked {
		return nil
	}
	return []finding.Finding{onHost(warning(h.Name, "cannot check how often units restarted: reading the journal timed out"))}
}

// failed reports the scheduled jobs whose last run failed.
func failed(spec, name string, v observe.Vitals) (out []finding.Finding) {
	for _, unit := range v.Failed {
		again := remedy.OnHost(remedy.StartUnit, remedy.Do("then run the unit again"), spec, name, "systemctl", "start", unit)
		out = append(out, finding.Finding{Host: name, Subject: name, Message: unit + " has failed", Scope: finding.Scope{Layer: finding.Node},
			Remedy: remedy.Join(journal(spec, name, unit), again.Steps()), Repair: remedy.Run(again.Kind, remedy.Do("run the failed unit again"), again.Command)})
	}
	return out
}

func journal(spec, name, unit string) remedy.Steps {
	return remedy.Do("read the unit's log").Run("clusterctl", "ssh", spec, name, "--root", "--", "journalctl", "--unit", unit)
}
