package aws

import (
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// instanceProfiles creates the instance profile for each node role.
func (b *builder) instanceProfiles() error {
	controlPlane, err := b.instanceProfile(b.long("control-plane"), b.withAutoscaling(controlPlanePolicy(b.name, b.a.Region)), b.a.IAM.ControlPlane)
	if err != nil {
		return err
	}
	worker, err := b.instanceProfile(b.long("worker"), workerPolicy(), b.a.IAM.Workers)
	b.profiles = map[inventory.Role]pulumi.StringInput{inventory.ControlPlane: controlPlane, inventory.Worker: worker}
	b.ready = append(b.ready, b.roles...)
	return err
}

func (b *builder) instanceProfile(name string, policy document, custom spec.AWSRole, opts ...pulumi.ResourceOption) (pulumi.StringInput, error) {
	if custom.InstanceProfile != "" {
		return pulumi.String(custom.InstanceProfile), nil
	}
	if b.a.ECR {
		policy.Statement = append(policy.Statement, statement{Sid: "PullImages", Effect: "Allow", Resource: "*", Action: []string{
			"ecr:BatchCheckLayerAvailability", "ecr:BatchGetImage", "ecr:GetAuthorizationToken", "ecr:GetDownloadUrlForLayer",
		}})
	}
	role, policies, err := b.role(name, pulumi.String(assumedByInstances().text()), policy.text(), custom, opts...)
	if err != nil {
		return nil, err
	}
	args := instanceProfileArgs{Name: pulumi.String(b.nameOf(instanceProfileType, name)), Role: role.Name, Tags: b.tags(name)}
	profile, err := b.Make(instanceProfileType, name, args, append(opts, pulumi.DependsOn(policies))...)
	if err != nil {
		return nil, err
	}
	b.roles = append(b.roles, profile)
	return profile.Name, nil
}

// role creates a role with clusterctl's own policy, which may be empty, and the spec's policies.
func (b *builder) role(name string, trust pulumi.StringInput, own string, custom spec.AWSRole, opts ...pulumi.ResourceOption) (*ask.Made, []pulumi.Resource, error) {
	role, err := b.Make(roleType, name, roleArgs{Name: pulumi.String(b.nameOf(roleType, name)), AssumeRolePolicy: trust, Tags: b.tags(name)}, opts...)
	if err != nil {
		return nil, nil, err
	}
	var policies []pulumi.Resource
	for _, inline := range []struct{ suffix, text string }{{"", own}, {"-additional", strings.TrimSpace(custom.InlinePolicy)}} {
		if inline.text == "" {
			continue
		}
		made, err := b.Make(rolePolicyType, name+inline.suffix, rolePolicyArgs{Name: pulumi.String("clusterctl" + inline.suffix), Role: role.Name, Policy: pulumi.String(inline.text)}, opts...)
		if err != nil {
			return nil, nil, err
		}
		policies = append(policies, made)
	}
	for _, arn := range custom.PolicyARNs {
		_, id, _ := strings.Cut(arn, "::") // a resource name cannot contain the URN separator
		made, err := b.Make(attachmentType, name+"-"+id, attachmentArgs{Role: role.Name, PolicyArn: pulumi.String(arn)}, opts...)
		if err != nil {
			return nil, nil, err
		}
		policies = append(policies, made)
	}
	return role, policies, nil
}
