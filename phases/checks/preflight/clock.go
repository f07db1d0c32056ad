package preflight

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

const (
	// maxSpread is how far two hosts' clocks may be apart: tokens, leases and certificates that
	// one issues must be valid for the other.
	maxSpread = 30 * time.Second
	// maxOffset is how far a host's clock may be from ours: certificates begin an hour ago, and
	// what is between is a margin.
	maxOffset = pki.Backdate - 10*time.Minute
	// noticeable is an offset that a working time service does not leave.
	noticeable = 2 * time.Second
	// firstYear: a clock before it was never set.
	firstYear = 2020
)

// clockRemedy is what helps with a wrong clock. A time service that runs and leaves it wrong hears nothing.
func clockRemedy(m machine) remedy.Steps {
	if m.report.TimeSync {
		return remedy.Do("check that the time service can reach its servers on UDP port 123").
			Then("with systemd-timesyncd").Run("timedatectl", "timesync-status").
			Then("with chrony").Run("chronyc", "sources")
	}
	return remedy.Do("enable time synchronization").Run("timedatectl", "set-ntp", "true")
}

// clock compares each host with the operator's machine and with the other hosts. What the round
// trip leaves uncertain counts for the host.
func clock(in Input) []Finding {
	hosts := slices.Collect(in.machines())
	if len(hosts) == 0 {
		return nil
	}
	reference, apart := referenceOffset(hosts), apart(hosts)
	var out []Finding
	for _, m := range hosts {
		for _, f := range clockOf(m, reference, apart) {
			if f.Host = m.host.Name; !apart && len(hosts) > 1 && f.Blocks() && m.report.Clock.Year() >= firstYear {
				f.Scope = finding.Scope{Layer: finding.Access, Class: "local clock"}
				f.Remedy = remedy.Join(remedy.Do("correct the local machine's clock, because the hosts agree with each other"), f.Remedy.After("if that clock is right, "))
			}
			out = append(out, f)
		}
	}
	if len(out) == 0 && beyond(reference, hosts[0].report.OffsetError, noticeable) {
		if !slices.ContainsFunc(hosts, func(m machine) bool { return m.report.TimeSync || m.container() }) {
			return warning(clockRemedy(hosts[0]), "all hosts' clocks are %s the local machine's clock, and no host runs a time service", offset(reference))
		}
		return warning(remedy.Do("correct the local machine's clock"), "all hosts' clocks are %s the local machine's clock", offset(reference))
	}
	return out
}

func clockOf(m machine, reference time.Duration, apart bool) []Finding {
	r, do := m.report, clockRemedy(m)
	distance := r.Offset - reference
	switch {
	case r.Clock.Year() < firstYear:
		return failure(do, "the clock reads %s: it was never set, and no certificate would be valid", r.Clock.UTC().Format(time.DateTime))
	case beyond(r.Offset, r.OffsetError, maxOffset):
		return failure(do, "the host's clock is %s the local machine's clock, so certificates could be rejected as not yet valid or expired", offset(r.Offset))
	case apart && beyond(distance, r.OffsetError, maxSpread/2):
		return failure(do, "the clock is %s the median of the hosts' clocks; the skew between the hosts exceeds the limit of %s", offset(distance), maxSpread)
	case beyond(distance, r.OffsetError, noticeable):
		return warning(do, "the clock is %s the other hosts' clocks", offset(distance))
	}
	return nil
}

// referenceOffset is the offset of most hosts: the middle one, of two middle ones the one that is
// nearer to our clock.
func referenceOffset(hosts []machine) time.Duration {
	var offsets []time.Duration
	for _, m := range hosts {
		offsets = append(offsets, m.report.Offset)
	}
	slices.Sort(offsets)
	low, high := offsets[(len(offsets)-1)/2], offsets[len(offsets)/2]
	if low.Abs() < high.Abs() {
		return low
	}
	return high
}

// apart tells whether any two hosts' clocks are surely further apart than is accepted.
func apart(hosts []machine) bool {
	early, late := hosts[0].report, hosts[0].report
	for _, m := range hosts {
		if r := m.report; r.Offset+r.OffsetError < early.Offset+early.OffsetError {
			early = r
		}
		if r := m.report; r.Offset-r.OffsetError > late.Offset-late.OffsetError {
			late = r
		}
	}
	return (late.Offset-late.OffsetError)-(early.Offset+early.OffsetError) > maxSpread
}

// beyond tells whether an offset is surely larger than a limit.
func beyond(offset, uncertain, limit time.Duration) bool { return offset.Abs()-uncertain > limit }

// offset says a clock's offset for people: "10m0s behind".
func offset(d time.Duration) string {
	word := "ahead of"
	if d < 0 {
		word = "behind"
	}
	unit := time.Second
	if d.Abs() < 10*time.Second {
		unit = 100 * time.Millisecond
	}
	return fmt.Sprintf("%s %s", d.Abs().Round(unit), word)
}

func timeSync(m machine) []Finding {
	if m.report.TimeSync || m.container() {
		return nil
	}
	return warning(remedy.Do("install chrony, or enable systemd-timesyncd").Run("timedatectl", "set-ntp", "true"), "no time service is running: the clock will drift")
}
