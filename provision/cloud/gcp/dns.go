package gcp

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/remedy"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

const recordFunction = "gcp:dns/getRecordSet:getRecordSet"

type recordArgs struct {
	ManagedZone pulumi.StringInput `pulumi:"managedZone"`
	Name        pulumi.StringInput `pulumi:"name"`
	Type        pulumi.StringInput `pulumi:"type"`
	TTL         pulumi.IntInput    `pulumi:"ttl"`
	Rrdatas     pulumi.StringArray `pulumi:"rrdatas"`
}

// record points the API endpoint's name at the load balancer's address, if the spec names a Cloud DNS zone.
func (b *builder) record(name string, address *ask.Made) error {
	if b.g.DNSZone == "" {
		return nil
	}
	host, _, _ := b.c.Spec.ControlPlaneEndpoint()
	fqdn := strings.ToLower(strings.TrimSuffix(host, ".")) + "."
	if recorded := b.c.Seen.Inputs[recordType][name]; recorded["name"] != fqdn || recorded["managedZone"] != b.g.DNSZone {
		if err := b.refuseForeignRecord(name, fqdn); err != nil {
			return err
		}
	}
	_, err := b.Make(recordType, name, recordArgs{
		ManagedZone: pulumi.String(b.g.DNSZone), Name: pulumi.String(fqdn), Type: pulumi.String("A"), TTL: pulumi.Int(60), Rrdatas: pulumi.StringArray{address.Address},
	}, pulumi.ReplaceOnChanges([]string{"name"}))
	return err
}

// refuseForeignRecord protects a record that points elsewhere, which the provider would overwrite.
func (b *builder) refuseForeignRecord(addressName, fqdn string) error {
	var record struct {
		Rrdatas []string `pulumi:"rrdatas"`
	}
	err := b.Look(recordFunction, map[string]any{"project": b.g.Project, "managedZone": b.g.DNSZone, "name": fqdn, "type": "A"}, &record)
	if err != nil && strings.Contains(err.Error(), "record set, got 0") { // the provider has no other way to report absence
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot look up %s in Cloud DNS zone %s: %w", fqdn, b.g.DNSZone, err)
	}
	var ours struct {
		Address string `pulumi:"address"`
	}
	if b.c.Seen.Inputs[addressType][addressName] != nil {
		if err := b.Look(lookups()[addressType].token, map[string]any{"project": b.g.Project, "region": b.g.Region, "name": addressName}, &ours); err != nil {
			return fmt.Errorf("cannot look up the address %s in GCP: %w", addressName, err)
		}
	}
	if slices.Equal(record.Rrdatas, []string{ours.Address}) {
		return nil
	}
	return remedy.With(remedy.Refuse("spec.provider.gcp.dnsZone: zone %s already has an A record for %s that does not point to this cluster", b.g.DNSZone, fqdn),
		remedy.Do("delete that record, or choose another spec.controlPlane.endpoint"))
}
