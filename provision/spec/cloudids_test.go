package spec_test

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestCloudIdentifiers(t *testing.T) {
	const gcpKey = ", workers: {rootDisk: {kmsKey: projects/p/locations/LOCATION/keyRings/r/cryptoKeys/k}}"
	for _, c := range []struct{ text, want string }{
		{strings.ReplaceAll(aws(""), "eu-central-1", "eusc-de-east-1"), ""},
		{strings.ReplaceAll(aws(""), "eu-central-1", "europe-west3"), "aws.region: must be an AWS region"},
		{aws(", image: {id: debian}"), "image.id: must be an AMI ID"},
		{aws(", network: {vpcID: foo}"), "vpcID: must be a VPC ID"},
		{aws(", network: {vpcID: vpc-1, edgeSubnetIDs: [baz]}"), "edgeSubnetIDs[0]: must be a subnet ID"},
		{aws(", workers: {instanceType: u-6tb1.56xlarge}"), ""},
		{aws(", workers: {instanceType: n2-standard-2}"), "workers.instanceType: must be an instance type"},
		{aws(", workers: {instanceType: m7g.large}"), "is for amd64; choose an arm64 image or a type with amd64 CPUs"},
		{aws(", workers: {instanceType: m7g.large}, pools: [{name: default, image: {name: debian-12-arm64-*}}]"), ""},
		{aws(", workers: {rootDisk: {kmsKey: 'arn:aws:kms:us-east-1:123456789012:key/1'}}"), "kmsKey: the key is in us-east-1, but the disk is in eu-central-1"},
		{aws(", tags: {Team: a, team: b}"), "tags[team]: duplicates the tag Team"},
		{aws(`, iam: {workers: {inlinePolicy: '{"Statement": "` + strings.Repeat("x", 10240) + `"}'}}`), "inlinePolicy: must have at most 10240"},
		{strings.Replace(aws(""), "[198.51.100.0/24]", "[]", 1), "sshFrom: must not be empty"},
		{strings.Replace(gcpWith(""), "my-project", "My_Project", 1), "project: must be a project ID"},
		{strings.Replace(gcpWith(""), "my-project", "'example.com:my-project'", 1), ""},
		{gcpWith(", image: {family: Debian_12}"), "image.family: must be a lowercase image family"},
		{gcpWith(", workers: {machineType: custom-4-5120}"), ""},
		{gcpWith(", workers: {machineType: m6i.large}"), "workers.machineType: must be a machine type"},
		{gcpWith(", workers: {machineType: t2a-standard-2}"), "t2a-standard-2 has Arm CPUs"},
		{gcpWith(", workers: {machineType: t2a-standard-2}, image: {family: debian-12-arm64}"), ""},
		{gcpWith(strings.Replace(gcpKey, "LOCATION", "global", 1)), ""},
		{gcpWith(strings.Replace(gcpKey, "LOCATION", "nam-eur-asia1", 1)), ""},
		{gcpWith(strings.Replace(gcpKey, "LOCATION", "us-east1", 1)), "kmsKey: the key is in us-east1"},
	} {
		_, err := spec.Parse("f", []byte(c.text))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q for\n%.600s", err, c.want, c.text)
		}
	}
}
