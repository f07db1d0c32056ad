package spec_test

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func gcpWith(more string) string {
	return strings.NewReplacer("aws:\n", "gcp:\n", "eu-central-1a", "europe-west3-a", "eu-central-1", "europe-west3, project: my-project").Replace(aws(more))
}

func TestValuesThatTheCloudRejects(t *testing.T) {
	named := func(text, name string) string { return strings.Replace(text, "name: dev", "name: "+name, 1) }
	access := func(more string) string { return strings.Replace(aws(""), "sshFrom", more+", sshFrom", 1) }
	const account = "{serviceAccount: a@p.iam.gserviceaccount.com}"
	for _, c := range []struct{ text, want string }{
		{aws(", controlPlane: {etcdDisk: {sizeGiB: 160, iops: 80000, throughputMiB: 2000}}"), ""},
		{aws(", controlPlane: {etcdDisk: {type: gp2}}"), ""},
		{aws(", controlPlane: {etcdDisk: {throughputMiB: 50}}"), "etcdDisk.throughputMiB: must be between 125 and 750"},
		{aws(", pools: [{name: default, rootDisk: {iops: 100}}]"), "pools[0].rootDisk.iops: must be between 3000 and 25000"},
		{aws(", workers: {rootDisk: {type: io2}}"), "rootDisk.iops: is required"},
		{aws(", workers: {rootDisk: {type: gp2, iops: 3000}}"), "rootDisk.iops: cannot be set"},
		{aws(", bastion: {rootDisk: {type: pd-ssd}}"), "bastion.rootDisk.type: must be gp3"},
		{aws(", workers: {rootDisk: {kmsKey: alias/x}}"), "kmsKey: must be a KMS key ARN"},
		{aws(", controlPlane: {spot: true}"), "controlPlane.spot: is supported only for workers"},
		{aws(`, tags: {owner: "O'Brien"}`), "tags[owner]: AWS tags may contain only"},
		{aws(", additionalSecurityGroups: {workers: [web]}"), "workers[0]: must be a security group ID"},
		{aws(", iam: {workers: {inlinePolicy: '{}'}}"), "inlinePolicy: must be a JSON policy"},
		{aws(", iam: {workers: {instanceProfile: p, policyARNs: [x]}}"), "instanceProfile: cannot be used with"},
		{aws(`, userData: "#!/bin/sh\n\ttrue\n", iam: {workers: {inlinePolicy: "{\n\"Statement\": []}\n"}}`), ""},
		{aws(", packages: ['-o']"), "packages[0]: must be a package name"},
		{aws(", userData: '#cloud-config'"), "userData: must be a script"},
		{aws(", userData: '#!" + strings.Repeat("x", 8000) + "'"), "userData: the combined size of \"userData\" and \"packages\" must be at most 8000 bytes"},
		{named(aws(""), "internal"), `metadata.name: must not be "internal" or start with "internal-"; load balancer names`},
		{named(aws(""), "sg-prod"), `metadata.name: must not be "sg" or start with "sg-"; security group names`},
		{access("apiFrom: ['2001:db8::/32']"), "apiFrom[0]: must be an IPv4 range"},
		{access("nodeToNodePorts: [sctp/1]"), "nodeToNodePorts[0]: must be icmp, tcp/PORT or udp/PORT"},
		{access("additionalRules: [{ports: [icmp], from: [10.0.0.0/8], to: [nodes]}]"), "to[0]: must be controlPlane"},
		{access("additionalRules: [{ports: [icmp], from: []}]"), "additionalRules[0].from: "},
		{named(gcpWith(""), "ci"), "metadata.name: must have at least 3"},
		{gcpWith(", controlPlane: {machineType: c3-standard-4, etcdDisk: {iops: 3000}}"), ""},
		{gcpWith(", controlPlane: {etcdDisk: {iops: 3000}}"), "etcdDisk.iops: requires disk type hyperdisk-balanced"},
		{gcpWith(", workers: {rootDisk: {type: pd-ssd}}, pools: [{name: default, machineType: c4-standard-2}]"), "pools[0].rootDisk.type: machine type c4-standard-2 does not support"},
		{gcpWith(", workers: {machineType: n4-standard-2, rootDisk: {throughputMiB: 100}}"), "throughputMiB: must be between 140"},
		{gcpWith(", iam: {controlPlane: " + account + ", workers: " + account + "}"), "workers.serviceAccount: must differ"},
		{strings.Replace(string(spec.Example("vsphere")), "vcenter.example.com", "vcenter.example.com:8989", 1), ""},
	} {
		_, err := spec.Parse("f", []byte(c.text))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q for\n%.600s", err, c.want, c.text)
		}
	}
}

func TestBastionFitsTheImage(t *testing.T) {
	for controlPlane, want := range map[string]string{"m7g.large": "t4g.nano", "c6gn.large": "t4g.nano", "g5.xlarge": "t3.nano", "m6i.large": "t3.nano"} {
		c, err := spec.Parse("f", []byte(aws(", image: {id: ami-1}, controlPlane: {instanceType: "+controlPlane+"}")))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Spec.Provider.AWS.BastionMachine(); got.InstanceType != want || got.RootDisk.SizeGiB != 0 {
			t.Errorf("%s: bastion %+v, want %s with the size of the image", controlPlane, got, want)
		}
	}
}
