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

// CheckAccess sends dry runs for the VPC, the Elastic IPs and the instances. IAM and Elastic Load Balancing have none.
func (c *client) CheckAccess(ctx context.Context, created []account.Resource, report *account.Report) error {
	tested := map[string]bool{}
	for _, r := range created {
		key := r.Type + r.Text("instanceType")
		if tested[key] {
			continue
		}
		tested[key] = true
		action, params := c.creation(ctx, r)
		if action == "" {
			continue
		}
		params.Set("DryRun", "true")
		err := c.ec2(ctx, action, params, &struct{}{})
		switch response, answered := errors.AsType[*apiError](err); {
		case err == nil:
			return fmt.Errorf("the EC2 endpoint ignored DryRun in %s", action)
		case !answered || response.Code == "AuthFailure":
			return err
		case response.Code == "DryRunOperation":
		case response.Code == "UnauthorizedOperation":
			report.Denied("ec2:" + action)
		case response.Code == "InvalidParameterCombination" && strings.Contains(response.Message, "Free Tier"): // It has no code of its own.
			report.Problem("the account's Free plan does not allow the machine type %s; %s", r.Text("instanceType"), remedy.Do("choose an eligible type, or upgrade the account's plan"))
		default:
			report.Unchecked("the permission ec2:"+action, err)
		}
	}
	return nil
}

// creation returns the request that creates a resource, or no action if it is not tested. The request has the settings
// that policies commonly require: tags, IMDSv2 and encryption.
func (c *client) creation(ctx context.Context, r account.Resource) (action string, params url.Values) {
	switch r.Type {
	case vpcType:
		return "CreateVpc", withTags(url.Values{"CidrBlock": {r.Text("cidrBlock")}}, r, "vpc")
	case eipType:
		return "AllocateAddress", withTags(url.Values{"Domain": {"vpc"}}, r, "elastic-ip")
	case MachineType:
		image, err := c.describeImage(ctx, r.Text("ami"))
		if err != nil {
			return "", nil // The check of the image reports it.
		}
		params = url.Values{
			"ImageId": {r.Text("ami")}, "InstanceType": {r.Text("instanceType")}, "MinCount": {"1"}, "MaxCount": {"1"},
			"MetadataOptions.HttpTokens": {"required"}, "MetadataOptions.HttpPutResponseHopLimit": {strconv.Itoa(r.Number("metadataOptions.httpPutResponseHopLimit"))},
			"BlockDeviceMapping.1.DeviceName": {image.RootDevice}, "BlockDeviceMapping.1.Ebs.Encrypted": {"true"},
			"BlockDeviceMapping.1.Ebs.VolumeType": {r.Text("rootBlockDevice.volumeType")},
		}
		if subnet := r.Text("subnetId"); subnet != "" { // Otherwise, EC2 assumes the default VPC.
			params.Set("SubnetId", subnet)
		}
		return "RunInstances", withTags(params, r, "instance", "volume")
	}
	return "", nil
}

func withTags(params url.Values, r account.Resource, resourceTypes ...string) url.Values {
	paths := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Inputs)), func(path string) bool { return !strings.HasPrefix(path, "tags.") })
	for i, resourceType := range resourceTypes {
		prefix := fmt.Sprintf("TagSpecification.%d.", i+1)
		params.Set(prefix+"ResourceType", resourceType)
		for j, path := range paths {
			params.Set(fmt.Sprintf("%sTag.%d.Key", prefix, j+1), strings.TrimPrefix(path, "tags."))
			params.Set(fmt.Sprintf("%sTag.%d.Value", prefix, j+1), r.Text(path))
		}
	}
	return params
}

func (*client) Machine(r account.Resource) (account.Machine, bool) {
	return account.Machine{
		Type: r.Text("instanceType"), Zone: r.Text("availabilityZone"), Image: r.Text("ami"), RootGiB: r.Number("rootBlockDevice.volumeSize"),
	}, r.Type == MachineType
}

func (c *client) MachineType(ctx context.Context, name, zone string) (account.MachineType, error) {
	params := filters("instance-type", name)
	if zone != "" {
		params = filters("instance-type", name, "location", zone)
		params.Set("LocationType", "availability-zone")
	}
	var out struct {
		Offerings     []string `xml:"instanceTypeOfferingSet>item>location"`
		CPUs          int      `xml:"instanceTypeSet>item>vCpuInfo>defaultVCpus"`
		Architectures []string `xml:"instanceTypeSet>item>processorInfo>supportedArchitectures>item"`
	}
	if err := c.ec2(ctx, "DescribeInstanceTypeOfferings", params, &out); err != nil {
		return account.MachineType{}, err
	}
	if len(out.Offerings) == 0 {
		return account.MachineType{}, account.ErrNotFound
	}
	err := c.ec2(ctx, "DescribeInstanceTypes", url.Values{"InstanceType.1": {name}}, &out)
	return account.MachineType{CPUs: out.CPUs, Architectures: out.Architectures}, err
}

type machineImage struct {
	Architecture string `xml:"architecture"`
	RootDevice   string `xml:"rootDeviceName"`
	Devices      []struct {
		Name    string `xml:"deviceName"`
		SizeGiB int    `xml:"ebs>volumeSize"`
	} `xml:"blockDeviceMapping>item"`
}

func (c *client) describeImage(ctx context.Context, id string) (machineImage, error) {
	var out struct {
		Images []machineImage `xml:"imagesSet>item"`
	}
	err := c.ec2(ctx, "DescribeImages", url.Values{"ImageId.1": {id}}, &out)
	if strings.HasPrefix(errorCode(err), "InvalidAMIID.") || err == nil && len(out.Images) == 0 {
		err = account.ErrNotFound
	}
	if err != nil {
		return machineImage{}, err
	}
	return out.Images[0], nil
}

func (c *client) Image(ctx context.Context, id string) (account.Image, error) {
	found, err := c.describeImage(ctx, id)
	image := account.Image{Architecture: found.Architecture}
	for _, device := range found.Devices {
		if device.Name == found.RootDevice {
			image.SizeGiB = device.SizeGiB
		}
	}
	return image, err
}
