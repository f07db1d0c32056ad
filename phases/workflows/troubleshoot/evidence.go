package troubleshoot

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// systemErrors has the errors of the operating system that point to their cause, as Go prints them. Their commands only read.
var systemErrors = []struct {
	text    string
	action  remedy.Steps
	command []string
}{
	{"no space left on device", remedy.Do("free up space or inodes on the full file system").Then("if none is full, raise the inotify limits"), []string{"df", "--human-readable", "--output=target,avail,iavail"}},
	{"read-only file system", remedy.Do("check the disk for errors, and remount its file system for writing"), []string{"findmnt", "--options", "ro"}},
	{"input/output error", remedy.Do("check the host's disks for errors"), []string{"journalctl", "--dmesg", "--priority=warning", "-n", "50"}},
	{"address already in use", remedy.Do("stop the other process that listens on that port"), []string{"ss", "-ltnp"}},
	{"too many open files", remedy.Do("raise the limit of open files or of inotify instances"), []string{"sysctl", "fs.file-nr", "fs.inotify"}},
	{"cannot allocate memory", remedy.Do("free up memory on the host"), []string{"ps", "-eo", "rss,comm", "--sort=-rss"}},
	{"resource temporarily unavailable", remedy.Do("raise the limit of tasks or process IDs, or end the processes that use them up"), []string{"systemd-cgtop", "--batch", "--iterations=1", "--order=tasks"}},
	{"no ip addresses available in range", remedy.Do("if the node has fewer pods than addresses, delete the reservations of the pods that are gone"), []string{"ls", "-lR", "/var/lib/cni/networks"}},
}

// systemRepair returns the repair for the operating system's error that a finding quotes, or nil.
func systemRepair(spec string, f finding.Finding) *remedy.Repair {
	for _, e := range systemErrors {
		if strings.Contains(strings.ToLower(f.Reported), e.text) {
			return &remedy.Repair{Action: remedy.Join(e.action, remedy.OnHost(remedy.Manual, remedy.Do("show the details on the host"), spec, f.Host, e.command...).Steps())}
		}
	}
	return nil
}

// damagedData matches the errors of etcd, containerd and the kubelet for data that they cannot load.
var damagedData = regexp.MustCompile(`(?i)\b(corrupt|panic|fatal error|checksum|crc|checkpoint|snapshot|wal\b|b?bolt|database|freelist|data is missing|SIG(SEGV|BUS))`)

// damagedLayers matches containerd's errors for a sandbox whose image it has lost. Such an error can quote a pod's name.
var damagedLayers = regexp.MustCompile(`io\.containerd\.(snapshotter|content|metadata)\.|parent snapshot .* does not exist`)

// isEffect reports whether a step is planned only because something else fails, so that it cannot end the failure.
func isEffect(r *run.Run, s plan.Step) bool {
	host := r.Model().Hosts[s.Key.Host]
	switch vitals, read := r.Observed.Vitals[s.Key.Host]; {
	case s.Have.Detail == kube.OwnedFieldsDiffer: // A webhook has blocked the comparison.
		return slices.ContainsFunc(r.Findings, func(f finding.Finding) bool { return f.Check == "webhooks" && f.Blocks() })
	case s.Key.Kind != resource.KindUnit || !read || r.Model().Etcd.Condition.Unavailable():
		return false
	case s.Verb == plan.Start: // systemd already restarts the unit.
		return s.Have.Failing && vitals.StateOf(s.Key.Name) == "activating"
	}
	return host.Condition == cluster.Isolated && s.Have.Drift != "" && s.Have.Drift == s.Why // The unit needs the API to restore what it has lost.
}

// affects reports whether a step changes something that a unit depends on.
func affects(s plan.Step, unit resource.Unit) bool {
	name := s.Key.Name
	switch s.Key.Kind {
	case resource.KindSysctl, resource.KindModule, resource.KindSwap:
		return status.LayerOf(unit.Name) == finding.Node
	case resource.KindUnit, resource.KindImage, resource.KindSeed:
		return false
	}
	return strings.HasPrefix(name, components.PKIDir) || strings.HasPrefix(name, path.Join(components.UnitDir, unit.Name)) ||
		slices.Contains(strings.Split(name, "/"), strings.TrimSuffix(unit.Name, ".service")) ||
		slices.ContainsFunc(unit.Reads, func(file resource.Read) bool { return file.Path == name })
}

// hasDrifted reports whether something that a unit depends on differs from the spec.
func hasDrifted(r *run.Run, host, name string) bool {
	unit := resource.Unit{Host: host, Name: name}
	for s := range engine.Each(r.Planned) {
		if planned, ok := s.Want.(resource.Unit); ok && s.Key == unit.Key() {
			unit = planned
		}
	}
	for s := range engine.Each(r.Planned) {
		if s.Key.Host == host && s.Verb != plan.Check && affects(s, unit) {
			return true
		}
	}
	return false
}

// driftedParts returns, by host, the parts of the cluster in which drift was observed.
func driftedParts(r *run.Run) map[string][]finding.Scope {
	out := map[string][]finding.Scope{}
	for s := range engine.Each(r.Planned) {
		if part := partOf(r, s); part.Layer != finding.NoLayer && s.Verb != plan.Check && !s.Have.Rejected {
			out[run.HostOf(s)] = append(out[run.HostOf(s)], part)
		}
	}
	return out
}

// partOf returns the part of the cluster that a step can repair. A changed file counts through the units that read it.
func partOf(r *run.Run, s plan.Step) finding.Scope {
	switch kind, name := s.Key.Kind, s.Key.Name; {
	case kind == resource.KindUnit:
		if strings.HasSuffix(name, ".service") && !s.OnlyRereads() && (!isEffect(r, s) || hasDrifted(r, s.Key.Host, name)) {
			return finding.Scope{Layer: status.LayerOf(name)}
		}
	case kind == resource.KindMember, kind == resource.KindVoter, kind == resource.KindNoMember:
		return finding.Scope{Layer: finding.Etcd}
	case kind == resource.KindReload, strings.HasPrefix(name, components.PKIDir):
		return finding.Scope{Layer: finding.Host}
	case slices.Contains([]resource.Kind{resource.KindSysctl, resource.KindModule, resource.KindImage, resource.KindBridge}, kind), strings.Contains(name, "/cni/"):
		return finding.Scope{Layer: finding.Node}
	case run.HostOf(s) == "" && !isEffect(r, s):
		if words := strings.Split(name, "/"); len(words) == 3 { // KIND/NAMESPACE/NAME
			return finding.Scope{Layer: finding.Addons, Namespace: words[1]}
		}
		return finding.Scope{Layer: finding.Addons}
	}
	return finding.Scope{}
}
