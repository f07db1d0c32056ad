package vsphere

import (
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Place tells where a machine is: the provider's id of a machine is its UUID, which vSphere's cloud
// controller puts behind vsphere:// in small letters. A vCenter has no zones; what keeps a failure to
// itself is its cluster, within a datacenter. A name that is no label's value is omitted.
func Place(s *spec.Cluster, id string, _ map[string]any) inventory.Place {
	v := s.Spec.Provider.VSphere
	return inventory.Place{ProviderID: "vsphere://" + strings.ToLower(id), Zone: labelValue(v.Cluster), Region: labelValue(v.Datacenter)}
}

// Address finds a machine's cluster address in its inputs: in its extra configuration, or in
// its annotation, since the provider reads back no more of a machine that is taken over.
func Address(inputs map[string]any) string {
	extra, _ := inputs["extraConfig"].(map[string]any)
	if address, ok := extra[AddressKey].(string); ok {
		return address
	}
	note, _ := inputs["annotation"].(string)
	if m := annotatedAddress.FindStringSubmatch(note); m != nil {
		return m[1]
	}
	return ""
}

// Taken says whether a machine was taken over: the provider cannot read back what it is a clone of.
func Taken(inputs map[string]any) bool { return inputs["clone"] == nil }

func labelValue(name string) string {
	if len(content.IsLabelValue(name)) > 0 {
		return ""
	}
	return name
}
