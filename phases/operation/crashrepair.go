package operation

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/observe"
	"clusterctl/provision/remedy"
)

// crashRepair returns the remedy for a unit in a crash loop, or "" if only its log can tell. A unit that crashes although
// its host matches the spec and passes the checks has probably damaged its own data.
func (v View) crashRepair(name, unit string) remedy.Text {
	c := v.Prepared.Cluster
	if slices.ContainsFunc(slices.Concat(v.Findings, v.Refusals), func(f finding.Finding) bool { return f.Host == name && (f.Blocks() || f.Check == "disk") }) {
		return ""
	}
	for s := range engine.Each(v.Planned) {
		drifted := s.Key.Host == name && s.Key.Kind.OnHost() && !slices.Contains([]resource.Kind{resource.KindUnit, resource.KindImage, resource.KindSeed}, s.Key.Kind)
		if drifted {
			return remedy.Textf("undo the host's drift from the spec: clusterctl up %s", c.Spec.Path)
		}
	}
	dir := map[string]string{"etcd.service": components.EtcdMemberDir, "containerd.service": observe.ImageDir}[unit]
	h, _ := c.Inventory.Get(name)
	if unit == "kubelet.service" && c.Facts[resource.Unit{Host: name, Name: "containerd.service"}.Key()].Active {
		dir = h.KubeletDir()
	}
	flag, onlyMember := " --force", c.Inventory.RunsEtcd(h) && len(c.Inventory.Members()) == 1
	if unit == "etcd.service" || onlyMember {
		flag = ""
	}
	noQuorum := !c.Inventory.ExternalEtcd && c.Etcd.Members.Alive() == 0
	if dir == "" || noQuorum || c.Adoption != nil || onlyMember && c.Spec.Spec.Provider.MakesHosts() {
		return ""
	}
	return remedy.Textf("if that error points to damaged data in %s, replace the host: clusterctl replace %s %s%s", dir, c.Spec.Path, name, flag)
}
