package gcp

import (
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
func (b *builder) grantAutoscaling() error {
	var names []string
	for _, h := range b.c.Spec.AutoscaledHosts() {
		names = append(names, strconv.Quote(h.Name))
	}
	if len(names) == 0 {
		return nil
	}
	return b.grant("autoscaler", []string{"compute.instances.get", "compute.instances.start", "compute.instances.stop", "compute.zoneOperations.get"}, &condition{
		Title:      pulumi.String("autoscaled hosts"),
		Expression: pulumi.String(`resource.type != "compute.googleapis.com/Instance" || resource.name.extract("/instances/{name}") in [` + strings.Join(names, ", ") + "]"),
	})
}
