package aws

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/provision/cloud/layout"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// leftovers are look-ups of what Kubernetes' controllers make, by type.
func leftovers() map[string]lookup {
	return map[string]lookup{
		loadBalancerType:  {"aws:lb/getLbs:getLbs", "tags", "arns"},
		securityGroupType: lookups()[securityGroupType],
		volumeType:        {"aws:ebs/getEbsVolumes:getEbsVolumes", "tags", "ids"},
	}
}

// taggedFunction finds things of many kinds by their tags, classic load balancers among them, for which
// AWS has no other way. It may tell of those that were just deleted, see classicFunction.
const taggedFunction = "aws:resourcegroupstaggingapi/getResources:getResources"

// classicFunction finds a classic load balancer by its name.
const classicFunction = "aws:elb/getLoadBalancer:getLoadBalancer"

// Leftovers is a program that finds what deleting everything in the state would leave: what Kubernetes'
// controllers made for the cluster (load balancers of Services with their security groups, and volumes,
// which carry the cluster's tag as owner), and what carries our tag and is not in the state,
// as after a plugin that died. It asks for nothing.
func Leftovers(c layout.Cluster, found *[]layout.Leftover) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		b, err := begin(ctx, c)
		if err != nil {
			return err
		}
		theirs, err := b.ofControllers()
		if err != nil {
			return err
		}
		strays, err := b.strays()
		*found = append(append(*found, theirs...), strays...)
		// What an earlier run took over and did not get to delete goes with the rest of the state.
		*found = slices.DeleteFunc(*found, func(l layout.Leftover) bool { return slices.Contains(c.Seen.IDs, l.ID) })
		return err
	}
}

// ofControllers are what Kubernetes' controllers made: volumes anywhere, and what is in the cluster's network.
// A cluster of the same name that another tool made has the same tags, in a network of its own.
func (b *builder) ofControllers() ([]layout.Leftover, error) {
	owned := map[string]string{ownedTag(b.name): "owned"}
	here := map[string]any{"name": "vpc-id", "values": []string{b.vpcID()}}
	subnets, err := b.find(lookups()[subnetType], nil, here)
	if err != nil {
		return nil, err
	}
	var out []layout.Leftover
	for _, typ := range slices.Sorted(maps.Keys(leftovers())) {
		var filters []map[string]any
		if typ == securityGroupType {
			filters = append(filters, here)
		}
		theirs, err := b.find(leftovers()[typ], owned, filters...)
		if err != nil {
			return nil, err
		}
		mine, err := b.ofProgram(typ)
		if err != nil {
			return nil, err
		}
		for _, id := range theirs {
			there := !slices.Contains(mine, id)
			if there && typ == loadBalancerType {
				there, err = b.balancerIn(subnets, singles()[typ].token, map[string]any{"arn": id})
			}
			if err != nil {
				return nil, err
			}
			if there {
				out = append(out, left(typ, id))
			}
		}
	}
	classic, err := b.classicBalancers(subnets)
	return append(out, classic...), err
}

// csiTag is the tag that aws-ebs-csi-driver puts on every volume that it creates (AwsEbsDriverTagKey), with the value "true".
const csiTag = "ebs.csi.aws.com/cluster"

// ofProgram returns the resources of a type that the Pulumi program created.
// The CSI driver's volumes have the cluster's tag too, for cost allocation.
func (b *builder) ofProgram(typ string) ([]string, error) {
	tagged, err := b.find(leftovers()[typ], map[string]string{clusterTag: b.name})
	if err != nil || typ != volumeType {
		return tagged, err
	}
	provisioned, err := b.find(leftovers()[typ], map[string]string{clusterTag: b.name, csiTag: "true"})
	return slices.DeleteFunc(tagged, func(id string) bool { return slices.Contains(provisioned, id) }), err
}

// vpcID is the id of the network that the cluster is in.
func (b *builder) vpcID() string {
	i := slices.IndexFunc(b.c.Seen.IDs, func(id string) bool { return strings.HasPrefix(id, "vpc-") })
	if b.a.Network.VPCID != "" || i < 0 {
		return b.a.Network.VPCID
	}
	return b.c.Seen.IDs[i]
}

// balancerIn says whether there is a load balancer, and in one of these subnets.
func (b *builder) balancerIn(subnets []string, function string, by map[string]any) (bool, error) {
	var balancer struct {
		Subnets []string `pulumi:"subnets"`
	}
	err := b.Look(function, by, &balancer)
	if err != nil && !missing(err) {
		return false, fmt.Errorf("cannot list load balancers in AWS: %w", err)
	}
	return slices.ContainsFunc(balancer.Subnets, func(id string) bool { return slices.Contains(subnets, id) }), nil
}

func left(typ, id string) layout.Leftover {
	return layout.Leftover{Type: typ, ID: id, Text: Words()[typ] + " " + id, Volume: typ == volumeType}
}

// strays are things of ours that the state does not have. Those whose making was cut off are taken over
// before they are deleted. Rules go with their security group.
func (b *builder) strays() ([]layout.Leftover, error) {
	var out []layout.Leftover
	by := lookups()
	by[loadBalancerType] = leftovers()[loadBalancerType]
	for _, typ := range slices.Sorted(maps.Keys(by)) {
		if len(b.c.Seen.Pending[typ]) > 0 || typ == ingressType || typ == egressType {
			continue
		}
		ids, err := b.find(by[typ], map[string]string{clusterTag: b.name})
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			stray := left(typ, id)
			stray.Text += " (created by clusterctl but not recorded in the Pulumi state)"
			out = append(out, stray)
		}
	}
	return out, nil
}

// classicBalancers are the load balancers that the cloud controller makes for Services without an
// annotation, in these subnets.
func (b *builder) classicBalancers(subnets []string) ([]layout.Leftover, error) {
	var out struct {
		Tagged []struct {
			ARN string `pulumi:"resourceArn"`
		} `pulumi:"resourceTagMappingLists"`
	}
	err := b.Look(taggedFunction, map[string]any{
		"tagFilters":          []map[string]any{{"key": ownedTag(b.name), "values": []string{"owned"}}},
		"resourceTypeFilters": []string{"elasticloadbalancing:loadbalancer"},
	}, &out)
	if err != nil {
		return nil, fmt.Errorf("cannot list load balancers in AWS: %w", err)
	}
	var found []layout.Leftover
	for _, t := range out.Tagged {
		_, name, _ := strings.Cut(t.ARN, ":loadbalancer/")
		if name == "" || strings.Contains(name, "/") { // those of the newer kinds have their kind before the name
			continue
		}
		there, err := b.balancerIn(subnets, classicFunction, map[string]any{"name": name})
		if err != nil {
			return nil, err
		}
		if there {
			found = append(found, left(classicType, name))
		}
	}
	return found, nil
}
