package observe

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"clusterctl/components/linux"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// VitalsScript prints what ParseVitals reads. Its arguments are the units that the host should run.
//
//go:embed vitals.sh
var VitalsScript string

const (
	vitalsTimeout  = 10 * time.Second
	journalTimeout = 2 * time.Second
)

// Vitals describe how the components of a host run. Unlike facts, they are read without a bundle or a desired state.
type Vitals struct {
	Err error // why the host has sent no vitals

	Clock     time.Time
	MachineID string
	Identity  linux.IdentityFile
	ClusterCA string // the SHA-256 digest of the file; empty if the host has none

	Installed map[string][]string // versions, by project
	Processes []UnitProcess
	Inactive  []InactiveUnit
	Starts    map[string]Start // by unit
	Failed    []string         // the units of timers whose last run failed

	// Restarts has the restarts of the last hour, for the units that systemd has restarted often.
	Restarts          map[string][]time.Time
	RestartsUnchecked bool // reading the journal timed out

	Addresses  []netip.Prefix
	devices    map[netip.Addr]string
	mtus       map[string]int // by device
	CNIConfigs []string       // paths
	EtcdDisk   FreeSpace

	// Admitted has the addresses of the cluster's hosts that an active ufw or firewalld lists, by the name of the firewall.
	Admitted map[string][]netip.Addr
	// TunnelLeaseExpired is set if the host has the tunnel filter, and nothing tells that filter the addresses of the nodes.
	TunnelLeaseExpired bool

	RestoreTest RestoreTest
	Unattended  time.Time // when the first certificate expires that the host cannot renew; zero if unknown
	Unrenewed   string    // a certificate whose renewal has failed
}

// UnitProcess is the process of a unit, whose name lacks the suffix.
type UnitProcess struct {
	Unit string
	Process
}

// InactiveUnit is a unit that should run, and does not.
type InactiveUnit struct {
	Name, State string
	Since       string // " since TIME", or empty if the unit has never run
}

// FreeSpace describes a file system. It is zero if it was not measured.
type FreeSpace struct{ Blocks, BlockSize, Inodes, AllInodes uint64 }

// RestoreTest is the last successful test of an etcd backup on a host. It is zero if there was none.
type RestoreTest struct {
	At   time.Time
	Took time.Duration
	Keys int
}

// ReadVitals asks a host for its vitals in one round trip.
func ReadVitals(ctx context.Context, h host.Host, entry inventory.Host, units []string) Vitals {
	limit := fmt.Sprintf("journal_limit=%.0f\n", timescale.Of(ctx, journalTimeout).Seconds())
	ctx, cancel := timescale.WithTimeout(ctx, vitalsTimeout)
	defer cancel()
	out, err := h.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", limit + VitalsScript + StartsScript, "vitals"}, units...), Root: true, Stdin: bytes.NewReader(nil)})
	if errors.Is(err, context.DeadlineExceeded) && !host.IsTransport(err) {
		err = &host.UnreachableError{Host: entry.Name, Addr: entry.SSH.Address, Err: fmt.Errorf("no response within %s", timescale.Of(ctx, vitalsTimeout))}
	}
	if err != nil {
		return Vitals{Err: err}
	}
	return ParseVitals(string(out.Stdout))
}

// ParseVitals reads the output of VitalsScript. It ignores lines that it does not know.
func ParseVitals(text string) Vitals {
	v := Vitals{Installed: map[string][]string{}, Restarts: map[string][]time.Time{}, Starts: ReadStarts(text),
		Admitted: map[string][]netip.Addr{}, devices: map[netip.Addr]string{}, mtus: map[string]int{}}
	for line := range strings.Lines(text) {
		kind, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if words := strings.Fields(rest); len(words) > 0 {
			v.readLine(kind, rest, words)
		}
	}
	return v
}

func (v *Vitals) readLine(kind, rest string, words []string) {
	switch more := len(words) > 1; {
	case kind == "now":
		v.Clock = time.Unix(number(rest), 0)
	case kind == "machine-id":
		v.MachineID = rest
	case kind == "identity":
		_ = json.Unmarshal([]byte(rest), &v.Identity) // A damaged file identifies no cluster.
	case kind == "cluster-ca":
		v.ClusterCA = words[0]
	case kind == "disk":
		if p, ours := ParseProcess(words); ours {
			v.Installed[p.Project] = append(v.Installed[p.Project], p.Version)
		}
	case kind == "running" && more:
		if p, ours := ParseProcess(words[1:]); ours {
			v.Processes = append(v.Processes, UnitProcess{words[0], p})
		}
	case kind == "down" && more:
		_, since, _ := strings.Cut(rest, " "+words[1])
		v.Inactive = append(v.Inactive, InactiveUnit{words[0], words[1], since})
	case kind == "failed":
		v.Failed = append(v.Failed, rest)
	case kind == "restarted" && more:
		v.Restarts[words[0]] = append(v.Restarts[words[0]], time.Unix(number(words[1]), 0))
	case kind == "unchecked":
		v.RestartsUnchecked = true
	case kind == "mtu" && more:
		v.mtus[words[0]] = int(number(words[1]))
	case kind == "cni":
		v.CNIConfigs = append(v.CNIConfigs, rest)
	case kind == "admits" && more:
		if address, err := netip.ParseAddr(words[1]); err == nil {
			v.Admitted[words[0]] = append(v.Admitted[words[0]], address)
		}
	case kind == "tunnel-lease":
		v.TunnelLeaseExpired = true
	case kind == "etcd-disk" && len(words) == 4:
		v.EtcdDisk = FreeSpace{uint64(number(words[0])), uint64(number(words[1])), uint64(number(words[2])), uint64(number(words[3]))}
	case kind == "proven" && more:
		v.RestoreTest.set(words[0], number(words[1]))
	case kind == "unattended":
		v.Unattended = time.Unix(number(rest), 0)
	case kind == "unrenewed":
		v.Unrenewed = rest
	case len(words) > 2 && (words[1] == "inet" || words[1] == "inet6"): // 2: eth0    inet 192.0.2.2/24 ...
		if prefix, err := netip.ParsePrefix(words[2]); err == nil {
			v.Addresses, v.devices[prefix.Addr()] = append(v.Addresses, prefix), words[0]
		} else if local, err := netip.ParseAddr(words[2]); err == nil { // On a point-to-point link, the peer has the length.
			v.Addresses = append(v.Addresses, netip.PrefixFrom(local, local.BitLen()))
		}
	}
}

func (r *RestoreTest) set(metric string, value int64) {
	switch metric {
	case "timestamp":
		r.At = time.Unix(value, 0)
	case "duration":
		r.Took = time.Duration(value) * time.Second
	case "keys":
		r.Keys = int(value)
	}
}

// MTU returns the MTU of the device with an address, or 0 if it is unknown.
func (v Vitals) MTU(address netip.Addr) int { return v.mtus[v.devices[address]] }

// StateOf returns the state of an inactive unit, or "".
func (v Vitals) StateOf(unit string) string {
	for _, u := range v.Inactive {
		if u.Name == unit {
			return u.State
		}
	}
	return ""
}
