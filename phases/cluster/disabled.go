package cluster

import (
	"slices"

	"clusterctl/components/offsite"
	"clusterctl/components/resource"
	"clusterctl/components/vip"
)

// Disabled returns the absence of the optional components that the spec does not ask for.
func Disabled(c *Model) []resource.Resource {
	var out []resource.Resource
	for _, h := range c.Inventory.MayHoldEtcd() {
		if !c.Spec.VirtualIP().IsValid() {
			out = append(out, vip.Absent(h.Name)...)
		}
		if c.Spec.Spec.Etcd.BackupUpload == nil || !c.Inventory.RunsEtcd(h) {
			out = append(out, offsite.Absent(h.Name)...)
		}
	}
	return out
}

// remnants returns the part of Disabled that hosts still have.
func (c *Model) remnants(facts resource.Facts) []resource.Resource {
	return slices.DeleteFunc(Disabled(c), func(r resource.Resource) bool {
		fact := facts[r.Key()]
		return !fact.Exists || fact == resource.Gone()
	})
}
