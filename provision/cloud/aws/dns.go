package aws

import (
	"strings"

	"clusterctl/provision/cloud/ask"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

type (
	recordArgs struct {
		ZoneID  pulumi.StringInput `pulumi:"zoneId"`
		Name    pulumi.StringInput `pulumi:"name"`
		Type    pulumi.StringInput `pulumi:"type"`
		Aliases []alias            `pulumi:"aliases"`
	}
	alias struct {
		Name                 pulumi.StringInput `pulumi:"name"`
		ZoneID               pulumi.StringInput `pulumi:"zoneId"`
		EvaluateTargetHealth pulumi.BoolInput   `pulumi:"evaluateTargetHealth"`
	}
)

// record points the API endpoint's name at the load balancer, if the spec names a Route 53 zone. Route 53 refuses to
// create a record that exists.
func (b *builder) record(name string, balancer *ask.Made) error {
	if b.a.DNSZone == "" {
		return nil
	}
	host, _, _ := b.c.Spec.ControlPlaneEndpoint()
	_, err := b.Make(recordType, name, recordArgs{
		ZoneID: pulumi.String(b.a.DNSZone), Name: pulumi.String(strings.ToLower(strings.TrimSuffix(host, "."))), Type: pulumi.String("A"),
		Aliases: []alias{{Name: balancer.DnsName, ZoneID: balancer.ZoneID, EvaluateTargetHealth: pulumi.Bool(false)}},
	})
	return err
}
