package aws

import (
	"context"
	"net/url"
	"strings"

	"clusterctl/provision/cloud/account"
)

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
