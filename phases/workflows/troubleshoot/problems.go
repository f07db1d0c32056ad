package troubleshoot

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/diagnostics/advice"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// problems returns what status has found and no check has reported, each with a remedy.
func problems(r *run.Run, seen status.Status) (out []finding.Finding) {
	for _, p := range slices.Concat(seen.Problems, seen.Warnings) {
		if slices.ContainsFunc(r.Findings, func(f finding.Finding) bool {
			same := f.Check == p.Code || f.StableCode() == p.Code || f.Check == finding.Privilege && p.Code == finding.Reachable
			return f.Host == p.Host && same && (f.Blocks() || r.LeftOut(f.Host))
		}) {
			continue
		}
		_, listed := r.Model().Inventory.Get(p.Host)
		switch unit, crashed := strings.CutPrefix(p.Code, status.CrashCode); {
		case listed && p.Repair == nil && systemRepair(r.Spec.Path, p) != nil:
			p = p.With(systemRepair(r.Spec.Path, p))
		case crashed:
			p = withUnitRepair(r, p, unit, damagedData)
		case p.Code == status.SandboxCode:
			p = withUnitRepair(r, p, "containerd.service", damagedLayers)
		case len(p.Remedy) > 0 || p.Code == finding.Reachable:
		case listed:
			p.Remedy = remedy.Do("read the host's log").Run("clusterctl", "ssh", r.Spec.Path, p.Host, "--root", "--", "journalctl", "-n", "50")
		case p.Symptom:
			p.Remedy = remedy.Do("read all the evidence").Run("clusterctl", "doctor", r.Spec.Path, "--all")
		}
		out = append(out, p)
	}
	return out
}

// withUnitRepair adds a repair to the problem of a unit, if there is evidence for one. Otherwise, only its log can tell.
func withUnitRepair(r *run.Run, p finding.Finding, unit string, damage *regexp.Regexp) finding.Finding {
	var repair *remedy.Repair
	switch {
	case slices.ContainsFunc(slices.Concat(r.Findings, r.Refusals), func(f finding.Finding) bool { return f.Host == p.Host && (f.Blocks() || f.Check == "disk") }):
		return p
	case hasDrifted(r, p.Host, unit):
		repair = remedy.Up(remedy.Do("undo the host's drift from the spec"), r.Spec.Path)
	case damage.MatchString(p.Reported):
		repair = replacement(r, p.Host, unit)
	}
	if repair == nil {
		p.Remedy = remedy.Join(advice.UnknownCause, p.Remedy)
		return p
	}
	p.Repair, p.Remedy = repair, remedy.Join(p.Remedy, repair.Steps())
	return p
}

// replacement returns the repair for a unit with damaged data, or nil if a replacement of its host cannot repair that.
func replacement(r *run.Run, name, unit string) *remedy.Repair {
	c := r.Model()
	dir := map[string]string{"etcd.service": components.EtcdMemberDir, "containerd.service": observe.ImageDir}[unit]
	h, _ := c.Inventory.Get(name)
	if unit == "kubelet.service" && c.Facts[resource.Unit{Host: name, Name: "containerd.service"}.Key()].Active {
		dir = h.KubeletDir()
	}
	flags, onlyMember := []string{"--force"}, c.Inventory.RunsEtcd(h) && len(c.Inventory.Members()) == 1
	if unit == "etcd.service" || onlyMember {
		flags = nil
	}
	noQuorum := !c.Inventory.ExternalEtcd && c.Etcd.Members.Alive() == 0
	if dir == "" || noQuorum || c.Adoption != nil || onlyMember && c.Spec.Spec.Provider.MakesHosts() {
		return nil
	}
	return remedy.ReplaceHost(remedy.Do("if that error points to damaged data in %s, replace the host", dir), c.Spec.Path, name, flags...)
}
