package aws

import (
	"encoding/json"
	"os"
	"testing"

	"clusterctl/e2e/cloudtest"
)

// TestPolicyFileIsWhatTheProgramNeeds: docs/aws-policy.json is for whoever runs clusterctl. The actions are those
// that the provider calls to make, change and delete a type (Service Authorization Reference).
func TestPolicyFileIsWhatTheProgramNeeds(t *testing.T) {
	text, err := os.ReadFile("../../../docs/aws-policy.json")
	if err != nil {
		t.Fatal(err)
	}
	var policy struct {
		Statement []struct{ Action any }
	}
	if err := json.Unmarshal(text, &policy); err != nil {
		t.Fatal(err)
	}
	var documented []string
	for _, s := range policy.Statement {
		list, ok := s.Action.([]any)
		if !ok {
			list = []any{s.Action}
		}
		for _, action := range list {
			documented = append(documented, action.(string))
		}
	}
	cloudtest.Permissions(t, documented, Types(), map[string][]string{
		"":                        {"ec2:Describe*", "elasticloadbalancing:Describe*", "sts:GetCallerIdentity", "tag:GetResources", "ec2:CreateTags", "ec2:DeleteTags", "ec2:GetConsoleOutput", "servicequotas:GetServiceQuota"},
		vpcType:                   {"ec2:CreateVpc", "ec2:DeleteVpc", "ec2:ModifyVpcAttribute"},
		internetGatewayType:       {"ec2:CreateInternetGateway", "ec2:AttachInternetGateway", "ec2:DetachInternetGateway", "ec2:DeleteInternetGateway"},
		subnetType:                {"ec2:CreateSubnet", "ec2:DeleteSubnet", "ec2:ModifySubnetAttribute"},
		reservationType:           {"ec2:CreateSubnetCidrReservation", "ec2:DeleteSubnetCidrReservation", "ec2:GetSubnetCidrReservations"},
		eipType:                   {"ec2:AllocateAddress", "ec2:AssociateAddress", "ec2:DisassociateAddress", "ec2:ReleaseAddress"},
		natGatewayType:            {"ec2:CreateNatGateway", "ec2:DeleteNatGateway"},
		routeTableType:            {"ec2:CreateRouteTable", "ec2:DeleteRouteTable"},
		routeType:                 {"ec2:CreateRoute", "ec2:DeleteRoute", "ec2:ReplaceRoute"},
		routeTableAssociationType: {"ec2:AssociateRouteTable", "ec2:DisassociateRouteTable", "ec2:ReplaceRouteTableAssociation"},
		securityGroupType:         {"ec2:CreateSecurityGroup", "ec2:DeleteSecurityGroup", "ec2:RevokeSecurityGroupEgress"}, // a new one lets everything out
		ingressType:               {"ec2:AuthorizeSecurityGroupIngress", "ec2:ModifySecurityGroupRules", "ec2:RevokeSecurityGroupIngress"},
		egressType:                {"ec2:AuthorizeSecurityGroupEgress", "ec2:ModifySecurityGroupRules", "ec2:RevokeSecurityGroupEgress"},
		keyPairType:               {"ec2:ImportKeyPair", "ec2:DeleteKeyPair"},
		roleType: {
			"iam:CreateRole", "iam:DeleteRole", "iam:GetRole", "iam:ListAttachedRolePolicies", "iam:ListInstanceProfilesForRole", "iam:ListRolePolicies", "iam:TagRole", "iam:UntagRole",
		},
		rolePolicyType: {"iam:PutRolePolicy", "iam:GetRolePolicy", "iam:DeleteRolePolicy"},
		instanceProfileType: {
			"iam:CreateInstanceProfile", "iam:AddRoleToInstanceProfile", "iam:RemoveRoleFromInstanceProfile", "iam:DeleteInstanceProfile", "iam:GetInstanceProfile", "iam:TagInstanceProfile",
			"iam:UntagInstanceProfile",
		},
		MachineType: {
			"ec2:RunInstances", "ec2:TerminateInstances", "ec2:StartInstances", "ec2:StopInstances", "ec2:ModifyInstanceAttribute", "ec2:ModifyInstanceMetadataOptions", "iam:PassRole",
			"ec2:AssociateIamInstanceProfile", "ec2:ReplaceIamInstanceProfileAssociation", "ec2:ModifyNetworkInterfaceAttribute", "ec2:ModifyVolume",
			"ec2:CancelSpotInstanceRequests", "ec2:GetInstanceUefiData", "ec2:DisassociateIamInstanceProfile", "ec2:MonitorInstances", "ec2:UnmonitorInstances",
		},
		loadBalancerType: {
			"elasticloadbalancing:CreateLoadBalancer", "elasticloadbalancing:DeleteLoadBalancer", "elasticloadbalancing:ModifyLoadBalancerAttributes", "elasticloadbalancing:SetSecurityGroups",
			"elasticloadbalancing:SetSubnets", "elasticloadbalancing:AddTags", "elasticloadbalancing:RemoveTags", "iam:CreateServiceLinkedRole", "ec2:GetSecurityGroupsForVpc",
		},
		targetGroupType: {
			"elasticloadbalancing:CreateTargetGroup", "elasticloadbalancing:DeleteTargetGroup", "elasticloadbalancing:ModifyTargetGroup", "elasticloadbalancing:ModifyTargetGroupAttributes",
		},
		attachmentType: {"iam:AttachRolePolicy", "iam:DetachRolePolicy"},
		powerType:      {"ec2:StartInstances"},
		listenerType:   {"elasticloadbalancing:CreateListener", "elasticloadbalancing:DeleteListener", "elasticloadbalancing:ModifyListener"},
		targetType:     {"elasticloadbalancing:RegisterTargets", "elasticloadbalancing:DeregisterTargets"},
		classicType:    {"elasticloadbalancing:DeleteLoadBalancer"},
		// "make real-clouds" checks aws-workload-identity-policy.json against the requests for these types.
		OIDCProviderType: nil, bucketType: nil, publicAccessType: nil, bucketPolicyType: nil, objectType: nil,

		recordType: nil, // granted on the hosted zone
		volumeType: nil, // they are looked at, and never deleted
	})
}
