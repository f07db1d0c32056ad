package aws

import (
	"maps"
	"slices"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/layout"
)

// poolProfiles returns the instance profile of each pool that has its own.
func (b *builder) poolProfiles() (map[string]pulumi.StringInput, error) {
	out := map[string]pulumi.StringInput{}
	for _, p := range b.a.Pools {
		switch {
		case p.IAM == nil:
		case p.IAM.InstanceProfile != "":
			out[p.Name] = pulumi.String(p.IAM.InstanceProfile)
		default:
			parent, err := b.Pool(p.Name)
			if err != nil {
				return nil, err
			}
			if out[p.Name], err = b.instanceProfile(b.c.Spec.AWSRoleName(p.Name, "worker"), workerPolicy(), *p.IAM, pulumi.Parent(parent)); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// applyPool adds the settings of a host's pool or role to its instance.
func (b *builder) applyPool(args *instanceArgs, sh shared, m layout.Machine) {
	pool := layout.ByRole(m.Role, b.a.ControlPlane.AsPool(), b.a.Etcd.AsPool(), b.a.Pool(m.Pool))
	if profile, ok := sh.poolProfiles[m.Pool]; ok {
		args.IamInstanceProfile = profile
	}
	for _, id := range pool.AdditionalSecurityGroups {
		if !slices.Contains(args.VpcSecurityGroupIds, pulumi.StringInput(pulumi.String(id))) {
			args.VpcSecurityGroupIds = append(args.VpcSecurityGroupIds, pulumi.String(id))
		}
	}
	tags := pulumi.ToStringMap(pool.Tags)
	maps.Copy(args.Tags, tags)
	maps.Copy(args.RootBlockDevice.Tags, tags)
	for i, d := range b.c.DataDisks(m.Name) {
		volume := b.rootDisk(d.CloudDisk, m.Name+"-"+d.Label())
		volume.DeviceName = pulumi.String(layout.AWSDataDevice(i))
		args.EbsBlockDevices = append(args.EbsBlockDevices, *volume)
	}
	for _, volume := range args.EbsBlockDevices {
		maps.Copy(volume.Tags, tags)
	}
}
