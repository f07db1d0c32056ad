package aws

import (
	"fmt"
	"slices"

	"clusterctl/provision/spec"
)

// KeyPairType is the resource that holds the login key.
const KeyPairType = keyPairType

// LiveFields are the inputs of an instance that can change while it runs.
func LiveFields() []string {
	out := []string{
		"tags", "tagsAll", "volumeTags", "rootBlockDevice.tags", "rootBlockDevice.tagsAll",
		"vpcSecurityGroupIds", "iamInstanceProfile", "metadataOptions", "monitoring",
	}
	for i := range spec.MaxDataDisks {
		out = append(out, fmt.Sprintf("ebsBlockDevices[%d].tags", i), fmt.Sprintf("ebsBlockDevices[%d].tagsAll", i))
	}
	return out
}

// CreateOnlyFields are the inputs of an instance whose changes the provider does not detect.
func CreateOnlyFields() []string {
	const disk = "ebsBlockDevices[0]."
	return []string{disk + "volumeSize", disk + "volumeType", disk + "iops", disk + "throughput", disk + "kmsKeyId", "instanceMarketOptions.marketType"}
}

// Permanent reports whether a resource cannot be replaced under a running cluster.
func Permanent(_, typ, _ string) bool {
	return slices.Contains([]string{loadBalancerType, targetGroupType, vpcType, subnetType}, typ)
}

// SSHSources returns the ranges from which a resource with these inputs allows SSH.
func SSHSources(inputs map[string]any) []string {
	if cidr, ok := inputs["cidrIpv4"].(string); ok && inputs["fromPort"] == 22.0 {
		return []string{cidr}
	}
	return nil
}

// Existing returns the IDs of the resources that the spec uses without managing them, by type.
func Existing(a *spec.AWS) map[string][]string {
	g := a.AdditionalSecurityGroups
	out := map[string][]string{
		vpcType: {a.Network.VPCID}, subnetType: slices.Clone(a.Network.EdgeSubnetIDs),
		instanceProfileType: {a.IAM.ControlPlane.InstanceProfile, a.IAM.Workers.InstanceProfile},
		securityGroupType:   slices.Concat(g.ControlPlane, g.Etcd, g.Workers, g.LoadBalancer),
	}
	for _, s := range a.Network.Subnets {
		out[subnetType] = append(out[subnetType], s.ID)
	}
	for _, p := range append([]spec.AWSPool{a.ControlPlane.AsPool(), a.Etcd.AsPool()}, a.Pools...) {
		if out[securityGroupType] = append(out[securityGroupType], p.AdditionalSecurityGroups...); p.IAM != nil {
			out[instanceProfileType] = append(out[instanceProfileType], p.IAM.InstanceProfile)
		}
	}
	return out
}

// Retained returns the existing resources that clusterctl can stop managing, with all of their parts.
func Retained(a *spec.AWS) map[string][]string {
	if w := a.WorkloadIdentity; w != nil && w.ExistingBucket {
		return map[string][]string{bucketType: {w.Bucket}, publicAccessType: {w.Bucket}, bucketPolicyType: {w.Bucket}}
	}
	return nil
}
