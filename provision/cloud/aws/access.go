package aws

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"clusterctl/provision/cloud/account"
	"clusterctl/provision/remedy"
)

// request is a call of the EC2 API that the plugin will make.
type request struct {
	action string
	params url.Values
	// partial means that the real request also names resources that do not exist yet, which a policy may require.
	partial bool
}

// CheckAccess sends dry runs for the VPC, the Elastic IPs and the instances, and reads the IAM roles. IAM and Elastic Load
// Balancing have no dry runs.
func (c *client) CheckAccess(ctx context.Context, created []account.Resource, report *account.Report) error {
	tested := map[string]bool{}
	for _, r := range created {
		if key := similarity(r); !tested[key] {
			tested[key] = true
			if err := c.dryRun(ctx, r, created, report); err != nil {
				return err
			}
		}
	}
	if i := slices.IndexFunc(created, func(r account.Resource) bool { return r.Type == roleType }); i >= 0 {
		c.checkRole(ctx, created[i].Text("name"), report)
	}
	return nil
}

// similarity is equal for resources that one dry run represents, such as the machines of a pool in one zone.
func similarity(r account.Resource) string {
	inputs := maps.Clone(r.Inputs)
	maps.DeleteFunc(inputs, func(path string, _ any) bool {
		return path == "privateIp" || strings.HasPrefix(path, "userData") || strings.HasSuffix(path, ".Name")
	})
	return fmt.Sprint(r.Type, inputs)
}

func (c *client) dryRun(ctx context.Context, r account.Resource, created []account.Resource, report *account.Report) error {
	request := c.creation(ctx, r, created)
	if request.action == "" {
		return nil
	}
	permission := "ec2:" + request.action
	request.params.Set("DryRun", "true")
	err := c.ec2(ctx, request.action, request.params, &struct{}{})
	switch response, answered := errors.AsType[*apiError](err); {
	case err == nil:
		return fmt.Errorf("the EC2 endpoint ignored DryRun in %s", request.action)
	case !answered || response.Code == "AuthFailure":
		return err
	case response.Code == "DryRunOperation":
	case response.Code == "UnauthorizedOperation" && request.partial:
		report.Unchecked("the permission "+permission, errors.New("EC2 denies it without the subnet, security groups and instance profile that the plan creates first"))
	case response.Code == "UnauthorizedOperation":
		report.Denied(permission)
	case response.Code == "InvalidParameterCombination" && strings.Contains(response.Message, "Free Tier"): // It has no code of its own.
		report.Problem("the account's Free plan does not allow the machine type %s; %s", r.Text("instanceType"), remedy.Do("choose an eligible type, or upgrade the account's plan"))
	default:
		report.Unchecked("the permission "+permission, err)
	}
	return nil
}

// checkRole reads a role as the plugin does after creating it. Credentials without IAM rights, such as those with
// PowerUserAccess, are denied. Other missing rights stop the run before its first billed resource; see builder.roles.
func (c *client) checkRole(ctx context.Context, name string, report *account.Report) {
	switch err := c.iam(ctx, "GetRole", url.Values{"RoleName": {name}}); errorCode(err) {
	case "AccessDenied":
		report.Denied("iam:GetRole")
	case "NoSuchEntity":
	default:
		if err != nil {
			report.Unchecked("the IAM permissions", err)
		}
	}
}

// creation returns the request that the plugin makes from a resource's inputs, or no action if it is not tested.
func (c *client) creation(ctx context.Context, r account.Resource, created []account.Resource) request {
	switch r.Type {
	case vpcType:
		return request{action: "CreateVpc", params: withTags(url.Values{"CidrBlock": {r.Text("cidrBlock")}}, 1, "vpc", r.Map("tags"))}
	case eipType:
		return request{action: "AllocateAddress", params: withTags(url.Values{"Domain": {"vpc"}}, 1, "elastic-ip", r.Map("tags"))}
	case MachineType:
		if image, err := c.describeImage(ctx, r.Text("ami")); err == nil { // Otherwise, the check of the image reports it.
			return c.launch(r, image.RootDevice, created)
		}
	}
	return request{}
}

// launch returns the RunInstances request for an instance. It omits the user data, and the private address, which the
// machine that is replaced still has.
func (c *client) launch(r account.Resource, rootDevice string, created []account.Resource) request {
	out := request{action: "RunInstances", params: url.Values{"MinCount": {"1"}, "MaxCount": {"1"}}}
	send := func(param, path string) {
		switch value, set := r.Inputs[path]; {
		case set && value == nil:
			out.partial = true
		case set:
			out.params.Set(param, fmt.Sprint(value))
		}
	}
	sendName := func(param, path, resourceType, nameInput string) {
		if slices.ContainsFunc(created, func(other account.Resource) bool {
			return other.Type == resourceType && other.Text(nameInput) == r.Text(path)
		}) {
			out.partial = true
		} else {
			send(param, path)
		}
	}
	send("ImageId", "ami")
	send("InstanceType", "instanceType")
	send("Placement.AvailabilityZone", "availabilityZone")
	send("Monitoring.Enabled", "monitoring")
	send("InstanceMarketOptions.MarketType", "instanceMarketOptions.marketType")
	send("MetadataOptions.HttpEndpoint", "metadataOptions.httpEndpoint")
	send("MetadataOptions.HttpTokens", "metadataOptions.httpTokens")
	send("MetadataOptions.HttpPutResponseHopLimit", "metadataOptions.httpPutResponseHopLimit")
	sendName("KeyName", "keyName", keyPairType, "keyName")
	if r.Has("iamInstanceProfile") {
		sendName("IamInstanceProfile.Name", "iamInstanceProfile", instanceProfileType, "name")
	}

	if r.Text("subnetId") == "" { // EC2 then assumes the default VPC, in which the security groups are invalid.
		out.partial = true
	} else {
		network := ""
		if r.Has("associatePublicIpAddress") {
			network = "NetworkInterface.1."
			out.params.Set(network+"DeviceIndex", "0")
			send(network+"AssociatePublicIpAddress", "associatePublicIpAddress")
		}
		send(network+"SubnetId", "subnetId")
		for i := 0; r.Has(fmt.Sprintf("vpcSecurityGroupIds[%d]", i)); i++ {
			send(network+"SecurityGroupId."+strconv.Itoa(i+1), fmt.Sprintf("vpcSecurityGroupIds[%d]", i))
		}
	}

	var disks []string
	for i := 0; r.Has(fmt.Sprintf("ebsBlockDevices[%d].deviceName", i)); i++ {
		disks = append(disks, fmt.Sprintf("ebsBlockDevices[%d].", i))
	}
	for i, disk := range append(disks, "rootBlockDevice.") {
		mapping := fmt.Sprintf("BlockDeviceMapping.%d.", i+1)
		out.params.Set(mapping+"DeviceName", rootDevice)
		send(mapping+"DeviceName", disk+"deviceName")
		for _, field := range []string{"Encrypted", "Iops", "KmsKeyId", "Throughput", "VolumeSize", "VolumeType"} {
			send(mapping+"Ebs."+field, disk+strings.ToLower(field[:1])+field[1:])
		}
	}
	withTags(out.params, 1, "instance", r.Map("tags"))
	withTags(out.params, 2, "volume", c.defaultTags)
	return out
}

// withTags adds the nth tag specification of a request, unless there are no tags.
func withTags(params url.Values, nth int, resourceType string, tags map[string]string) url.Values {
	prefix := fmt.Sprintf("TagSpecification.%d.", nth)
	for i, key := range slices.Sorted(maps.Keys(tags)) {
		params.Set(prefix+"ResourceType", resourceType)
		params.Set(fmt.Sprintf("%sTag.%d.Key", prefix, i+1), key)
		params.Set(fmt.Sprintf("%sTag.%d.Value", prefix, i+1), tags[key])
	}
	return params
}
