package aws

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/provision/cloud/layout"
)

// customized uses the optional settings, with the longest user data that a spec may have.
func customized(t *testing.T) layout.Cluster {
	t.Helper()
	return parse(t, `      access:
        sshFrom: [198.51.100.0/24]
        nodePortsFrom: [10.0.0.0/8]
        nodeToNodePorts: [tcp/10250, icmp]
        additionalRules: [{ports: [tcp/30000-32767, udp/53], from: [10.0.0.0/8]}]
      workers: {spot: true, rootDisk: {type: io2, iops: 500, kmsKey: "arn:aws:kms:eu-central-1:123456789012:key/1"}}
      additionalSecurityGroups: {workers: [sg-1]}
      iam: {workers: {policyARNs: ["arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore"], inlinePolicy: '{"Statement": []}'}}
      packages: [jq]
      userData: "#!`+strings.Repeat("x", 7996)+`"`)
}

// TestInputsFitTheAPIModel maps inputs to the parameters that the provider sends. "make real-clouds" checks the
// provider's actual requests.
func TestInputsFitTheAPIModel(t *testing.T) {
	load := func(service string) *apicheck.AWSModel { return apicheck.LoadAWS(t, apicheck.DebianBotocore, service) }
	ec2, elb, iam := load("ec2"), load("elbv2"), load("iam")
	const description = "IpPermissions.1.Groups.1.Description"
	calls := map[string]struct {
		model          *apicheck.AWSModel
		action, inputs string // input, or input=Parameter if the names differ
	}{
		securityGroupType:   {ec2, "CreateSecurityGroup", "name=GroupName description=GroupDescription"},
		ingressType:         {ec2, "AuthorizeSecurityGroupIngress", "fromPort toPort description=" + description},
		reservationType:     {ec2, "CreateSubnetCidrReservation", "description reservationType"},
		keyPairType:         {ec2, "ImportKeyPair", "keyName"},
		eipType:             {ec2, "AllocateAddress", "domain"},
		MachineType:         {ec2, "RunInstances", "instanceType keyName"},
		loadBalancerType:    {elb, "CreateLoadBalancer", "name loadBalancerType=Type"},
		targetGroupType:     {elb, "CreateTargetGroup", "name port protocol targetType"},
		listenerType:        {elb, "CreateListener", "port protocol"},
		roleType:            {iam, "CreateRole", "name=RoleName assumeRolePolicy=AssumeRolePolicyDocument"},
		rolePolicyType:      {iam, "PutRolePolicy", "name=PolicyName policy=PolicyDocument"},
		instanceProfileType: {iam, "CreateInstanceProfile", "name=InstanceProfileName"},
	}
	for _, a := range run(t, customized(t)).Asked() {
		call, ok := calls[a.Type]
		if !ok {
			continue
		}
		params := map[string]string{}
		for pair := range strings.FieldsSeq(call.inputs) {
			names := strings.Split(pair, "=")
			params[names[len(names)-1]] = fmt.Sprint(a.Inputs[names[0]])
		}
		for _, problem := range call.model.Check(call.action, params) {
			t.Errorf("%s: %s", a.Name, problem)
		}
	}
	if got := ec2.Check("AuthorizeSecurityGroupIngress", map[string]string{description: "a host's rule"}); len(got) != 1 {
		t.Errorf("an apostrophe: %q", got)
	}
	if got := elb.Check("CreateLoadBalancer", map[string]string{"Name": "internal-api", "Type": "nlb", "Tags.member.1.Key": "a,b"}); len(got) != 3 {
		t.Errorf("a reserved prefix, an unknown type and a comma in a tag: %q", got)
	}
}

func TestUserDataFitsCloudInitAndEC2(t *testing.T) {
	text := run(t, customized(t)).Find(t, MachineType, "dev-cp-1").Inputs["userData"].(string)
	if err := apicheck.UserData(t, text); err != nil || len(text) > 16<<10-200 { // leaves room for a longer host name
		t.Errorf("%d bytes: %v", len(text), err)
	}
	if apicheck.UserData(t, "#cloud-config\nruncmd: 1\n") == nil {
		t.Error("cloud-init accepts invalid user data")
	}
}

func TestOptionsApplyToTheirHosts(t *testing.T) {
	r := run(t, customized(t))
	for host, want := range map[string]string{"dev-cp-1": "<nil> [id of dev-control-plane]", "dev-default-1": "map[marketType:spot] [id of dev-worker sg-1]"} {
		in := r.Find(t, MachineType, host).Inputs
		if got := fmt.Sprint(in["instanceMarketOptions"], in["vpcSecurityGroupIds"]); got != want {
			t.Errorf("%s: %s, want %s", host, got, want)
		}
	}
	for _, rule := range []string{"dev-worker-tcp-10250-from-worker", "dev-etcd-icmp-all-from-worker", "dev-control-plane-udp-53-from-10.0.0.0/8"} {
		r.Find(t, ingressType, rule)
	}
}
