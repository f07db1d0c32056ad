package kubeadm

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// Differences compares what each host runs with what it will run as a node of a spec. It reports every difference
// that is not known to be harmless.
func (r Result) Differences(nodes []components.Node) (out []finding.Finding, err error) {
	for _, n := range nodes {
		m := r.read.machine(n.Host.Name)
		if m == nil {
			continue // The translation has reported why.
		}
		planned, err := m.planned(n)
		if err != nil {
			return nil, err
		}
		out = append(out, findings(m, compare(m.running(r.read), planned), judge)...)
	}
	return out, nil
}

// machine returns the host of a node, or nil if it was not read.
func (c *Cluster) machine(name string) *Machine {
	for _, m := range c.Machines {
		if m.Node.Name == name && m.Err == nil {
			return m
		}
	}
	return nil
}

// readAgain matches the settings that a converted host has in the same form as before.
var readAgain = regexp.MustCompile(`^(kubelet |containerd |static-pod |registry |\S+\.service variable |\S+ --)`)

// Unplanned compares the converted cluster with the one that was imported. It reports the changes that Differences did not name.
func (r Result) Unplanned(nodes []components.Node, converted *Cluster) (out []finding.Finding, err error) {
	for _, n := range nodes {
		was, now := r.read.machine(n.Host.Name), converted.machine(n.Host.Name)
		if was == nil || now == nil || (was.Files["configz"] == nil) != (now.Files["configz"] == nil) {
			out = append(out, finding.Finding{Host: n.Host.Name, Check: Check, Severity: finding.SeverityWarning, Message: "cannot compare the host with its state before the adoption"})
			continue
		}
		planned, err := was.planned(n)
		if err != nil {
			return nil, err
		}
		before := was.running(r.read)
		changed := slices.DeleteFunc(compare(before, now.running(converted)), func(d difference) bool {
			ownLabel := nodeSettings(n.Host.Labels, nil)[d.key] != "" // Controllers may change the others at any time.
			return planned[d.key] != d.from || !ownLabel && !readAgain.MatchString(d.key)
		})
		out = append(out, findings(now, changed, func(difference) verdict {
			return verdict{finding.SeverityError, "%s has changed in a way that the plan did not name: %s", remedy.Do("if that is not intended, correct the spec and run \"up\", or roll the adoption back")}
		})...)
	}
	return out, nil
}

// checksums shortens settings for the adoption record, which must not hold their values.
func (s settings) checksums() map[string]string {
	const length = len(hiddenPrefix) + 16
	out := map[string]string{}
	for key, value := range s {
		if value != "" {
			out[key] = hidden(value)[len(hiddenPrefix):length]
		}
	}
	return out
}

// BeforeFinalizing compares what finalizing replaces on a host with the spec. A difference blocks if the host has changed
// since the adoption started. An earlier release recorded nothing, so there the differences count as they would at the start.
func (m *Machine) BeforeFinalizing(n components.Node, record state.Adoption) []finding.Finding {
	m.Node.Name = n.Host.Name
	running, planned := m.runningRuntime(), m.plannedRuntime(n)
	t := &translation{}
	if files := strings.TrimSpace(m.text("unknown-files")); files != "" {
		t.block(m, remedy.Do("move these files to another directory"), "finalizing would delete files that kubeadm did not create: %s", prose.Few(strings.Split(files, "\n")))
	}
	if record.Stage == state.Finalizing { // containerd may be clusterctl's, and some manifests may be deleted.
		running, planned = running.of("static-pod"), planned.of("static-pod")
		maps.DeleteFunc(planned, func(key, _ string) bool { return running[key] == "" })
	} else {
		t.checkContainerdRead(m)
		t.checkCgroupDriver(m, "")
		if pods := strings.Fields(m.text("split-pods")); len(pods) > 0 {
			t.warn(m, remedy.Do("to choose the moment, recreate these pods before you finalize"),
				"these pods restart with containerd, because their containers and sandboxes have separate shims: %s", prose.Few(pods))
		}
	}
	recorded, current := record.Hosts[n.Host.Name].Runtime, running.checksums()
	return append(t.Findings, findings(m, compare(running, planned), func(d difference) verdict {
		v := judge(d)
		switch {
		case recorded == nil:
		case recorded[d.key] != current[d.key] && v.severity == finding.SeverityError:
			v.format = changedSinceImport
		case recorded[d.key] != current[d.key]:
			return verdict{finding.SeverityError, changedSinceImport, remedy.Do("make the same change in the spec, or undo it on the host")}
		case v.remedy.Equal(staticPodCopy) && d.to != "": // The spec has a newer manifest.
			v.severity, v.remedy = finding.SeverityWarning, nil
		}
		return v
	})...)
}

const changedSinceImport = "%s has changed since the import, and finalizing would undo that: %s"
