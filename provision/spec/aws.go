package spec

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// maxAWSName is what a cluster's name may have with AWS: the load balancer and its target group
// are called NAME-api, and have at most 32 characters (Elastic Load Balancing API,
// CreateLoadBalancer).
const maxAWSName = 32 - len("-api")

// Limits of the VPC: AWS allows /16 to /28; below /20 a zone has no room for hosts.
const (
	minVPCBits = 16
	maxVPCBits = 20
	// maxZones is how many zones the VPC's range is divided among.
	maxZones = 6
)

// checkAWS checks what can be known of AWS without asking it.
func (v *validator) checkAWS() {
	a := v.c.Spec.Provider.AWS
	if a == nil {
		return
	}
	path := at("provider", "aws")
	v.checkCloudName("AWS", maxAWSName, "the load balancer name "+v.c.Metadata.Name+"-api is limited to 32 characters")
	v.checkZones(path.Child("zones"), a)
	v.checkAWSNetwork(path.Child("network"), a)
	v.checkAccess(path.Child("access"), a.Access)
	v.checkTags(path.Child("tags"), a.Tags)
	v.checkAWSOptions(path, a)
	v.checkBackend(path.Child("backend"), a.Backend)
	v.checkAWSCloudController(path.Child("cloudController"), a.CloudController)
	for name, machine := range map[string]AWSEtcdMachine{"controlPlane": a.ControlPlane, "etcd": a.Etcd} {
		v.checkAWSDisk(path.Child(name, "rootDisk"), machine.RootDisk)
		v.checkAWSDisk(path.Child(name, "etcdDisk"), machine.EtcdDisk)
		v.unlessInherited(func() { v.checkAWSPool(path.Child(name), a, machine.AsPool()) })
	}
	v.checkAWSDisk(path.Child("workers", "rootDisk"), a.Workers.RootDisk)
	pools := v.distinct()
	for i, p := range a.Pools {
		name := path.Child("pools").Index(i).Child("name")
		pools.add(p.Name, name, "the pool %s")
		v.checkPoolExists(name, p.Name)
		v.checkAWSDisk(path.Child("pools").Index(i).Child("rootDisk"), p.RootDisk)
		v.checkAWSPool(path.Child("pools").Index(i), a, p)
	}
	v.checkCloudProxy(path, a.CloudSettings, a.Access)
	v.checkAWSWorkloadIdentity(path.Child("workloadIdentity"), a.WorkloadIdentity)
}

// checkCloudName refuses a cluster name that would break a rule of the cloud half way through.
func (v *validator) checkCloudName(cloud string, most int, because string) {
	if name := v.c.Metadata.Name; len(name) > most {
		v.add(field.NewPath("metadata", "name"), fmt.Sprintf("must have at most %d characters on %s, has %d; %s", most, cloud, len(name), because), remedy.Do("shorten the name"))
	}
}

// checkPoolExists refuses machines of a pool that there is not.
func (v *validator) checkPoolExists(path *field.Path, name string) {
	var names []string
	for _, p := range v.c.Spec.Workers {
		if p.Name == name {
			return
		}
		names = append(names, p.Name)
	}
	if name != "" {
		v.add(path, fmt.Sprintf("there is no pool %s in spec.workers", name), suggestValue(name, names))
	}
}

func (v *validator) checkZones(path *field.Path, a *AWS) {
	if len(a.Zones) > maxZones {
		v.add(path, fmt.Sprintf("must list at most %d zones, got %d", maxZones, len(a.Zones)), nil)
	}
	zones := v.distinct()
	for i, z := range a.Zones {
		zones.add(z, path.Index(i), "the zone %s")
		if !strings.HasPrefix(z, a.Region) || len(z) == len(a.Region) {
			v.add(path.Index(i), fmt.Sprintf("%s is not a zone of region %s", z, a.Region), remedy.Do("use a zone such as %sa", a.Region))
		}
	}
}

// checkAWSNetwork checks that the network is either made or named, and complete.
func (v *validator) checkAWSNetwork(path *field.Path, a *AWS) {
	n := a.Network
	if n.VPCID == "" {
		for _, name := range []string{"subnets", "edgeSubnetIDs"} {
			if v.isSet(path.Child(name)) {
				v.add(path.Child(name), "is valid only for an existing VPC", remedy.Do("set vpcID, or remove this field"))
			}
		}
		if p, ok := v.checkRange(path.Child("cidr"), n.CIDR); ok && (!p.Addr().Is4() || p.Bits() < minVPCBits || p.Bits() > maxVPCBits) {
			v.add(path.Child("cidr"), fmt.Sprintf("must be an IPv4 range between /%d and /%d, got %s", minVPCBits, maxVPCBits, p), nil)
		}
		return
	}
	for _, name := range []string{"cidr", "nat"} {
		if v.isSet(path.Child(name)) {
			v.add(path.Child(name), "is valid only for a new VPC", remedy.Do("remove either this field or vpcID"))
		}
	}
	zones := map[string]bool{}
	for i, s := range n.Subnets {
		zones[s.Zone] = true
		v.checkHostRange(path.Child("subnets").Index(i).Child("hostCIDR"), s.HostCIDR)
	}
	for _, z := range a.Zones {
		if !zones[z] {
			v.add(path.Child("subnets"), "requires one subnet in zone "+z, nil)
		}
	}
	if len(n.EdgeSubnetIDs) == 0 {
		v.add(path.Child("edgeSubnetIDs"), "is required with vpcID", remedy.Do("list the subnets for the load balancer and the bastion"))
	}
}

// checkHostRange checks a range that only this cluster's hosts take addresses from.
func (v *validator) checkHostRange(path *field.Path, text string) {
	if p, ok := v.checkRange(path, text); ok && (!p.Addr().Is4() || p.Bits() > 28) {
		v.add(path, fmt.Sprintf("must be an IPv4 range with at least 16 addresses (/28), got %s", p), nil)
	}
}

func (v *validator) checkAccess(path *field.Path, a CloudAccess) {
	for _, field := range []struct {
		name   string
		ranges []string
	}{{"sshFrom", a.SSHFrom}, {"apiFrom", a.APIFrom}, {"nodePortsFrom", a.NodePortsFrom}} {
		if !v.isSet(path.Child(field.name)) {
			continue // apiFrom is sshFrom then
		}
		for i, text := range field.ranges {
			v.checkSourceRange(path.Child(field.name).Index(i), text)
		}
	}
	v.checkFirewall(path, a)
	v.checkPodNetworkPorts(path.Child("podNetworkPorts"), a.PodNetworkPorts)
	for i, text := range a.SSHFrom {
		if p, err := netip.ParsePrefix(text); err == nil && p.Bits() == 0 && v.isSet(path.Child("sshFrom")) {
			v.add(path.Child("sshFrom").Index(i), "SSH would be open to the whole internet", remedy.Do("specify the address range that you connect from"))
		}
	}
}

// checkTags keeps out tags that this program or the cloud owns.
func (v *validator) checkTags(path *field.Path, tags map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		ours := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
		if key == "Name" || slices.ContainsFunc([]string{"clusterctl", "aws:", "kubernetes.io/cluster"}, ours) {
			v.add(path.Key(key), "is a tag reserved by clusterctl or the cloud", remedy.Do("choose another key"))
		}
	}
}

// checkBackend checks the form of the URL of Pulumi's state.
func (v *validator) checkBackend(path *field.Path, text string) {
	if text == "" {
		return
	}
	for _, scheme := range []string{"file://", "s3://", "gs://", "https://"} {
		if strings.HasPrefix(text, scheme) && len(text) > len(scheme) {
			return
		}
	}
	v.add(path, fmt.Sprintf("must be a file://, s3://, gs:// or https:// URL, got %q", text), remedy.Do("use a value such as s3://my-bucket"))
}
