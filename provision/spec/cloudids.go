package spec

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// This file checks the identifiers of cloud resources. It rejects only values that cannot exist or cannot be combined,
// because clouds add regions and machine types after a release.

var gravitonType = regexp.MustCompile(`^(a1|[a-z]+\d+g[a-z]*)[-.]`)

func isGCPArmType(machineType string) bool {
	series, _, _ := strings.Cut(machineType, "-")
	return slices.Contains([]string{"t2a", "c4a", "n4a"}, series)
}

// otherPartition matches the regions of the European Sovereign Cloud and of the isolated partitions, which have other ARNs and domains.
var otherPartition = regexp.MustCompile(`^eusc-|^[a-z]+-iso[a-z]?-`)

// projectInURL finds the project in the URL of a Google Cloud resource.
var projectInURL = regexp.MustCompile(`(?:^|/)projects/([^/]+)/`)

func (v *validator) checkAWSIdentifiers(path *field.Path, a *AWS) {
	v.checkCloudID(path.Child("region"), a.Region, `[a-z]+(-[a-z]+)+-\d+`, "an AWS region such as eu-central-1")
	if otherPartition.MatchString(a.Region) {
		v.blockUp(path.Child("region"), "is in an AWS partition that is not supported", remedy.Do("use a commercial, GovCloud or China region, or list your machines under the ssh provider"))
	}
	v.checkCloudID(path.Child("image", "id"), a.Image.ID, `(ami-[0-9a-f]+)?`, "an AMI ID")
	network := path.Child("network")
	v.checkCloudID(network.Child("vpcID"), a.Network.VPCID, `(vpc-\w+)?`, "a VPC ID")
	for i, subnet := range a.Network.Subnets {
		v.checkCloudID(network.Child("subnets").Index(i).Child("id"), subnet.ID, `subnet-\w+`, "a subnet ID")
	}
	for i, id := range a.Network.EdgeSubnetIDs {
		v.checkCloudID(network.Child("edgeSubnetIDs").Index(i), id, `subnet-\w+`, "a subnet ID")
	}
	check := func(machine *field.Path, instanceType string, image AWSImage) {
		path := machine.Child("instanceType")
		v.checkCloudID(path, instanceType, `([a-z][-a-z0-9]*\.[-a-z0-9]+)?`, "an instance type such as m6i.large")
		if v.isSet(path) && gravitonType.MatchString(instanceType) && image.ID == "" && strings.Contains(image.Name, "amd64") {
			v.add(path, fmt.Sprintf("%s has Arm CPUs, but the image %s is for amd64", instanceType, image.Name), remedy.Do("choose an arm64 image or a type with amd64 CPUs"))
		}
	}
	check(path.Child("controlPlane"), a.ControlPlane.InstanceType, a.Image)
	check(path.Child("etcd"), a.Etcd.InstanceType, a.Image)
	check(path.Child("bastion"), a.Bastion.InstanceType, a.Image)
	for i, p := range a.Pools {
		v.checkCloudID(path.Child("pools").Index(i).Child("image", "id"), p.Image.ID, `(ami-[0-9a-f]+)?`, "an AMI ID")
		check(path.Child("pools").Index(i), p.InstanceType, p.Image)
	}
	var image AWSImage // Pools may all have their own.
	if len(a.Pools) < len(v.c.Spec.Workers) {
		image = a.Image
	}
	check(path.Child("workers"), a.Workers.InstanceType, image)
}

func (v *validator) checkGCPIdentifiers(path *field.Path, g *GCP) {
	const name = `(.*/)?([a-z]([-a-z0-9]*[a-z0-9])?)?` // A name may also be given as a URL.
	v.checkCloudID(path.Child("project"), g.Project, `([-.a-z0-9]+:)?[-a-z0-9]+`, "a project ID such as my-project")
	v.checkCloudID(path.Child("region"), g.Region, `[a-z]+(-[a-z]+)+\d+`, "a GCP region such as europe-west3")
	v.checkCloudID(path.Child("network", "name"), g.Network.Name, name, "a lowercase network name")
	v.checkCloudID(path.Child("network", "subnetwork"), g.Network.Subnetwork, name, "a lowercase subnetwork name")
	for _, part := range [][2]string{{"name", g.Network.Name}, {"subnetwork", g.Network.Subnetwork}} {
		if match := projectInURL.FindStringSubmatch(part[1]); match != nil && match[1] != g.Project {
			v.blockUp(path.Child("network", part[0]), "is in the project "+match[1]+", but a Shared VPC is not supported",
				remedy.Do("use a network in the cluster's project, or list your machines under the ssh provider"))
		}
	}
	v.checkCloudID(path.Child("image", "name"), g.Image.Name, name, "a lowercase image name")
	v.checkCloudID(path.Child("image", "family"), g.Image.Family, name, "a lowercase image family")
	check := func(machine *field.Path, machineType string, image GCPImage) {
		path := machine.Child("machineType")
		v.checkCloudID(path, machineType, `([a-z][a-z0-9]*(-[a-z0-9]+)+)?`, "a machine type such as n2-standard-2")
		if v.isSet(path) && isGCPArmType(machineType) && image.Name == "" && image.Project == "debian-cloud" && !strings.HasSuffix(image.Family, "arm64") {
			v.add(path, fmt.Sprintf("%s has Arm CPUs, but the image family %s is for amd64", machineType, image.Family), remedy.Do("choose an arm64 image or a type with amd64 CPUs"))
		}
	}
	check(path.Child("controlPlane"), g.ControlPlane.MachineType, g.Image)
	check(path.Child("etcd"), g.Etcd.MachineType, g.Image)
	check(path.Child("bastion"), g.Bastion.MachineType, g.Image)
	for i, p := range g.Pools {
		check(path.Child("pools").Index(i), p.MachineType, p.Image)
	}
	var image GCPImage // Pools may all have their own.
	if len(g.Pools) < len(v.c.Spec.Workers) {
		image = g.Image
	}
	check(path.Child("workers"), g.Workers.MachineType, image)
}

// keyRegion finds the region in an AWS key ARN or a regional Cloud KMS key name. It skips global and multi-region locations.
var keyRegion = regexp.MustCompile(`(?::kms:|/locations/)([-a-z]+-\d+|[a-z]+-[a-z]+\d+)[:/]`)

// checkKeyRegion rejects a key in another region, which cannot encrypt the disk.
func (v *validator) checkKeyRegion(path *field.Path, key, region string) {
	if match := keyRegion.FindStringSubmatch(key); match != nil && match[1] != region && v.isSet(path) {
		v.add(path, fmt.Sprintf("the key is in %s, but the disk is in %s", match[1], region), nil)
	}
}

// checkTagCase rejects keys that differ only in case, which IAM treats as duplicates.
func (v *validator) checkTagCase(path *field.Path, tags map[string]string) {
	seen := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		if other, ok := seen[strings.ToLower(key)]; ok {
			v.add(path.Key(key), fmt.Sprintf("duplicates the tag %s: IAM ignores the case of tag keys", other), nil)
		}
		seen[strings.ToLower(key)] = key
	}
}
