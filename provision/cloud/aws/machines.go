package aws

import (
	"strconv"
	"time"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// etcdDevice is the name of etcd's disk at EC2; the host sees another.
const etcdDevice = "/dev/sdf"

// shared is what the machines have in common.
type shared struct {
	images  map[string]string // by pool
	targets *ask.Made

	poolProfiles map[string]pulumi.StringInput
}

// machines makes the hosts and what they need, and tells how they are reached.
func (b *builder) machines() error {
	var sh shared
	var found map[string]string
	var err error
	if sh.images, found, err = b.c.Images(b.images()); err != nil {
		return err
	}
	if err := b.Remember(found); err != nil {
		return err
	}
	key, err := b.Make(keyPairType, b.name, keyPairArgs{
		KeyName: pulumi.String(b.name), PublicKey: pulumi.String(b.c.LoginKey), Tags: b.tags(b.name),
	}, pulumi.DeleteBeforeReplace(true))
	if err != nil {
		return err
	}
	b.ready = append(b.ready, key) // instances use the literal name, so that a new key does not replace them
	if sh.poolProfiles, err = b.poolProfiles(); err != nil {
		return err
	}
	if sh.targets, err = b.balancer(); err != nil {
		return err
	}
	if err := b.bastion(sh); err != nil {
		return err
	}
	public := pulumi.StringMap{}
	for _, m := range b.c.Machines {
		address, err := b.machine(sh, m)
		if err != nil {
			return err
		}
		if address != nil {
			public[m.Name] = address
		}
	}
	b.Export("public", public)
	return nil
}

// machine makes one host, and gives its public address where it has one.
func (b *builder) machine(sh shared, m layout.Machine) (pulumi.StringInput, error) {
	around, err := b.Host(b.c, m.Name)
	if err != nil {
		return nil, err
	}
	made, err := b.Make(MachineType, m.Name, b.instance(sh, m),
		pulumi.Parent(around), pulumi.DependsOn(b.ready), pulumi.Protect(m.MayHoldEtcd() && !b.c.Unprotected),
		pulumi.DeleteBeforeReplace(true), asMade(), secretly())
	if err != nil {
		return nil, err
	}
	if m.Role == inventory.ControlPlane {
		if _, err := b.Make(targetType, m.Name, targetArgs{TargetGroupArn: sh.targets.Arn, TargetId: made.ID()}, pulumi.Parent(around)); err != nil {
			return nil, err
		}
	}
	if b.a.Access.SSH != "public" {
		return nil, nil
	}
	// The address that an instance is given at its start is another one after a stop. This one stays.
	address, err := b.Make(eipType, m.Name, eipArgs{Domain: pulumi.String("vpc"), Instance: made.ID(), Tags: b.tags(m.Name)}, pulumi.Parent(around))
	if err != nil {
		return nil, err
	}
	return address.PublicIp, nil
}

// instance is what a host is made with. One for etcd alone is no node: it has no role, and is no business of the cloud
// controller's.
func (b *builder) instance(sh shared, m layout.Machine) instanceArgs {
	size := layout.ByRole(m.Role, b.a.ControlPlane, b.a.Etcd, spec.AWSEtcdMachine{AWSMachine: b.a.Machine(m.Pool)})
	args := instanceArgs{
		Ami: pulumi.String(sh.images[m.Pool]), InstanceType: pulumi.String(size.InstanceType), AvailabilityZone: pulumi.String(b.a.Zones[m.Zone]),
		SubnetId: b.hosts[m.Zone], PrivateIp: pulumi.String(m.Address.String()), AssociatePublicIpAddress: pulumi.Bool(b.a.Access.SSH == "public"),
		VpcSecurityGroupIds: pulumi.StringArray{b.groups[m.Peer()].ID()}, KeyName: pulumi.String(b.name),
		MetadataOptions: imdsv2(), RootBlockDevice: b.rootDisk(size.RootDisk, m.Name),
		UserData: ask.Secret(layout.CloudConfig(m, m.MayHoldEtcd(), "", b.c.Nonces[m.Name], b.c.FirstBoot(m.Name)...)),
		Tags:     b.tags(m.Name),
	}
	args.MetadataOptions.HttpPutResponseHopLimit = pulumi.Int(max(size.MetadataHopLimit, 1))
	// Without a value, the provider leaves the setting as it is.
	if _, managed := b.c.Seen.Inputs[MachineType][m.Name]["monitoring"]; managed || size.DetailedMonitoring != nil {
		args.Monitoring = pulumi.Bool(size.DetailedMonitoring != nil && *size.DetailedMonitoring)
	}
	groups := b.a.AdditionalSecurityGroups
	args.VpcSecurityGroupIds = append(args.VpcSecurityGroupIds, pulumi.ToStringArray(layout.ByRole(m.Role, groups.ControlPlane, groups.Etcd, groups.Workers))...)
	if m.Spot { // by default a one-time request, whose instance is terminated when it is reclaimed
		args.InstanceMarketOptions = &marketOptions{MarketType: pulumi.String("spot")}
	}
	if m.MayHoldEtcd() {
		args.EbsBlockDevices = []disk{b.etcdDisk(m.Name, size.EtcdDisk)}
	}
	if m.Role == inventory.Etcd {
		args.Tags = b.plainTags(m.Name)
	} else {
		args.IamInstanceProfile = b.profiles[m.Role]
	}
	b.applyPool(&args, sh, m)
	if _, autoscaled := b.c.Spec.Autoscaled(m.Name); autoscaled {
		args.Tags[autoscaledTag] = pulumi.String(b.name)
	}
	return args
}

// asMade leaves user data as it was: the cloud stops a machine to change it, and it counts at the first boot only.
func asMade() pulumi.ResourceOption { return pulumi.IgnoreChanges([]string{"userData"}) }

// secretly keeps the nonce in user data out of what the engine stores in clear.
func secretly() pulumi.ResourceOption { return pulumi.AdditionalSecretOutputs([]string{"userData"}) }

// imdsv2 lets nobody read the instance's credentials by tricking a server into fetching a URL
// (IMDSv1), nor from a pod's network: one hop ends at the host.
func imdsv2() *metadataOptions {
	return &metadataOptions{HttpEndpoint: pulumi.String("enabled"), HttpTokens: pulumi.String("required"), HttpPutResponseHopLimit: pulumi.Int(1)}
}

func (b *builder) rootDisk(d spec.CloudDisk, name string) *disk {
	out := &disk{VolumeType: pulumi.String(d.AWSType()), VolumeSize: ask.OptionalInt(d.SizeGiB), Encrypted: pulumi.Bool(true), KmsKeyId: ask.OptionalString(d.KMSKey), Tags: b.tags(name)}
	// A disk can inherit settings that its own type does not have.
	if d.AWSType() != "gp2" {
		out.Iops = ask.OptionalInt(d.IOPS)
	}
	if d.AWSType() == "gp3" {
		out.Throughput = ask.OptionalInt(d.ThroughputMiB)
	}
	return out
}

func (b *builder) etcdDisk(name string, d spec.CloudDisk) disk {
	out := *b.rootDisk(d, name+"-etcd")
	out.DeviceName = pulumi.String(etcdDevice)
	return out
}

// bastion is the only machine with a public address, where the spec wants one.
func (b *builder) bastion(sh shared) error {
	if b.a.Access.SSH != "bastion" {
		return nil
	}
	name, size := b.long("bastion"), b.a.BastionMachine()
	var told pulumi.StringInput
	if nonce := b.c.Nonces[name]; nonce != "" {
		var err error
		if told, err = b.Bastion(name, nonce, layout.CloudConfig(layout.Machine{Name: name}, false, "", nonce)); err != nil {
			return err
		}
	}
	made, err := b.Make(MachineType, name, instanceArgs{
		Ami: pulumi.String(sh.images[""]), InstanceType: pulumi.String(size.InstanceType), SubnetId: b.edges[0], KeyName: pulumi.String(b.name),
		VpcSecurityGroupIds: pulumi.StringArray{b.groups[layout.Bastion].ID()}, MetadataOptions: imdsv2(), UserData: told,
		RootBlockDevice: b.rootDisk(size.RootDisk, name), Tags: b.plainTags(name),
	}, pulumi.DependsOn(b.ready), asMade(), secretly())
	if err != nil {
		return err
	}
	address, err := b.Make(eipType, name, eipArgs{Domain: pulumi.String("vpc"), Instance: made.ID(), Tags: b.tags(name)})
	if err != nil {
		return err
	}
	b.Export("bastion", address.PublicIp)
	// With this resource, a stopped bastion is drift.
	_, err = b.Make(powerType, name, powerArgs{InstanceId: made.ID(), State: pulumi.String("running")})
	return err
}

// global is the name of a part in IAM, which has one set of names for all regions.
func (b *builder) global(part string) string { return b.name + "-" + b.a.Region + "-" + part }

// balancer is a network load balancer over the API servers. It asks each for /readyz. One that stops says that it is not
// ready, and serves until that was asked twice; it ends its connections itself, which the load balancer would cut.
func (b *builder) balancer() (*ask.Made, error) {
	name := b.long("api")
	made, err := b.Make(loadBalancerType, name, loadBalancerArgs{
		Name: pulumi.String(name), LoadBalancerType: pulumi.String("network"), Internal: pulumi.Bool(b.a.Access.InternalAPI), Subnets: pulumi.StringArray(b.edges),
		SecurityGroups:               append(pulumi.StringArray{b.groups[layout.Balancer].ID()}, pulumi.ToStringArray(b.a.AdditionalSecurityGroups.LoadBalancer)...),
		EnableCrossZoneLoadBalancing: pulumi.Bool(true), Tags: b.tags(name),
	}, pulumi.DependsOn(b.ready))
	if err != nil {
		return nil, err
	}
	targets, err := b.Make(targetGroupType, name, targetGroupArgs{
		Name: pulumi.String(name), Port: pulumi.Int(spec.DefaultAPIPort), Protocol: pulumi.String("TCP"), TargetType: pulumi.String("instance"), VpcId: b.vpc,
		PreserveClientIp: pulumi.String("false"), DeregistrationDelay: pulumi.Int(30), Tags: b.tags(name),
		TargetHealthStates: []targetHealth{{EnableUnhealthyConnectionTermination: pulumi.Bool(false), UnhealthyDrainingInterval: pulumi.Int(60)}},
		HealthCheck: &healthCheck{
			Protocol: pulumi.String("HTTPS"), Path: pulumi.String("/readyz"), Port: pulumi.String(strconv.Itoa(spec.DefaultAPIPort)), Matcher: pulumi.String("200"),
			Interval: pulumi.Int(spec.BalancerCheck / time.Second), Timeout: pulumi.Int(4), HealthyThreshold: pulumi.Int(2), UnhealthyThreshold: pulumi.Int(2),
		},
	})
	if err != nil {
		return nil, err
	}
	_, err = b.Make(listenerType, name, listenerArgs{
		LoadBalancerArn: made.Arn, Port: pulumi.Int(spec.DefaultAPIPort), Protocol: pulumi.String("TCP"), Tags: b.tags(name),
		DefaultActions: []action{{Type: pulumi.String("forward"), TargetGroupArn: targets.Arn}},
	})
	if err != nil {
		return nil, err
	}
	b.Export("endpoint", made.DnsName)
	return targets, b.record(name, made)
}
