package aws

import (
	"strings"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// instanceProfiles returns the name of the instance profile for each node role.
func (b *builder) instanceProfiles() (map[inventory.Role]pulumi.StringInput, error) {
	controlPlane, err := b.instanceProfile("control-plane", controlPlanePolicy(b.name, b.a.Region), b.a.IAM.ControlPlane)
	if err != nil {
		return nil, err
	}
	worker, err := b.instanceProfile("worker", workerPolicy(), b.a.IAM.Workers)
	return map[inventory.Role]pulumi.StringInput{inventory.ControlPlane: controlPlane, inventory.Worker: worker}, err
}

func (b *builder) instanceProfile(part string, policy document, custom spec.AWSRole) (pulumi.StringInput, error) {
	if custom.InstanceProfile != "" {
		return pulumi.String(custom.InstanceProfile), nil
	}
	if b.a.ECR {
		policy.Statement = append(policy.Statement, statement{Sid: "PullImages", Effect: "Allow", Resource: "*", Action: []string{
			"ecr:BatchCheckLayerAvailability", "ecr:BatchGetImage", "ecr:GetAuthorizationToken", "ecr:GetDownloadUrlForLayer",
		}})
	}
	name, global := b.long(part), pulumi.String(b.global(part))
	role, err := b.Make(roleType, name, roleArgs{Name: global, AssumeRolePolicy: pulumi.String(assumedByInstances().text()), Tags: b.tags(name)})
	if err != nil {
		return nil, err
	}
	var policies []pulumi.Resource
	for _, inline := range []struct{ suffix, text string }{{"", policy.text()}, {"-additional", strings.TrimSpace(custom.InlinePolicy)}} {
		if inline.text == "" {
			continue
		}
		made, err := b.Make(rolePolicyType, name+inline.suffix, rolePolicyArgs{Name: pulumi.String("clusterctl" + inline.suffix), Role: role.Name, Policy: pulumi.String(inline.text)})
		if err != nil {
			return nil, err
		}
		policies = append(policies, made)
	}
	for _, arn := range custom.PolicyARNs {
		_, id, _ := strings.Cut(arn, "::") // a resource name cannot contain the URN separator
		made, err := b.Make(attachmentType, name+"-"+id, attachmentArgs{Role: role.Name, PolicyArn: pulumi.String(arn)})
		if err != nil {
			return nil, err
		}
		policies = append(policies, made)
	}
	profile, err := b.Make(instanceProfileType, name, instanceProfileArgs{Name: global, Role: role.Name, Tags: b.tags(name)}, pulumi.DependsOn(policies))
	if err != nil {
		return nil, err
	}
	return profile.Name, nil
}
