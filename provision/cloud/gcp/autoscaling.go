package gcp

import (
	"errors"
	"strconv"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// condition limits an IAM binding.
type condition struct {
	Title      pulumi.StringInput `pulumi:"title"`
	Expression pulumi.StringInput `pulumi:"expression"`
}

// grantAutoscaling lets the control plane start and stop the autoscaled instances, and follow those operations.
func (b *builder) grantAutoscaling() (err error) {
	var names []string
	for _, h := range b.c.Spec.AutoscaledHosts() {
		names = append(names, strconv.Quote(h.Name))
	}
	if len(names) == 0 {
		return nil
	}
	power, operations := []string{"compute.instances.get", "compute.instances.start", "compute.instances.stop"}, "compute.zoneOperations.get"
	// A condition in the project's policy breaks scripts that use gcloud. An existing one stays, because its operator may
	// lack the permission to set an instance's policy.
	if b.c.Seen.Inputs[memberType][b.long("autoscaler")]["condition"] == nil {
		b.powerRole, _, err = b.customRole("power", power)
		return errors.Join(err, b.grant("autoscaler", []string{operations}, nil))
	}
	return b.grant("autoscaler", append(power, operations), &condition{
		Title:      pulumi.String("autoscaled hosts"),
		Expression: pulumi.String(`resource.type != "compute.googleapis.com/Instance" || resource.name.extract("/instances/{name}") in [` + strings.Join(names, ", ") + "]"),
	})
}

// InstanceMemberType is the type of an IAM binding on one instance.
const InstanceMemberType = "gcp:compute/instanceIAMMember:InstanceIAMMember"

type instanceMemberArgs struct {
	InstanceName pulumi.StringInput `pulumi:"instanceName"`
	Zone         pulumi.StringInput `pulumi:"zone"`
	Role         pulumi.StringInput `pulumi:"role"`
	Member       pulumi.StringInput `pulumi:"member"`
}

// grantPower binds the autoscaler's role on one instance.
func (b *builder) grantPower(name, zone string, instance, host pulumi.Resource) error {
	if _, autoscaled := b.c.Spec.Autoscaled(name); !autoscaled || b.powerRole == nil {
		return nil
	}
	args := instanceMemberArgs{pulumi.String(name), pulumi.String(zone), b.powerRole.Name, b.controlPlanesAccount()}
	_, err := b.Make(InstanceMemberType, name, args, pulumi.Parent(host), pulumi.DependsOn([]pulumi.Resource{instance}))
	return err
}
