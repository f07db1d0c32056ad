// Package gcp is the program that makes a cluster's machines on GCP: what it registers is what
// there must be.
package gcp

import (
	"maps"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

const (
	// Version is that of the provider plugin.
	Version = "9.6.0"
	// MachineType is what a host is here.
	MachineType = "gcp:compute/instance:Instance"
	// clusterLabel says whose a thing is.
	clusterLabel = "clusterctl-cluster"
	// registryReader allows pulling images from the project's Artifact Registry repositories.
	registryReader = "roles/artifactregistry.reader"
)

// builder is one run of the program.
type builder struct {
	*ask.Cloud
	c    layout.Cluster
	g    *spec.GCP
	name string // the cluster's

	network, subnetwork pulumi.StringInput
	accounts            map[layout.Peer]pulumi.StringInput // service accounts of the hosts, and the bastion's
	poolAccounts        map[string]poolAccount             // by poolAccountName
	powerRole           *ask.Made                          // see grantPower; may be nil
	ready               []pulumi.Resource
	addresses           map[string]pulumi.StringInput // public ones, of hosts that have one
	controlPlanes       map[string][]pulumi.StringInput
}

// Program gives the program for a cluster whose spec names GCP.
func Program(c layout.Cluster) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		g := c.Spec.Spec.Provider.GCP
		asked, err := ask.Begin(ctx, "gcp", Version, pulumi.Map{"project": pulumi.String(g.Project), "region": pulumi.String(g.Region)})
		if err != nil {
			return err
		}
		b := &builder{
			Cloud: asked, c: c, g: g, name: c.Spec.Metadata.Name,
			accounts: map[layout.Peer]pulumi.StringInput{}, poolAccounts: map[string]poolAccount{}, controlPlanes: map[string][]pulumi.StringInput{},
		}
		for _, step := range []func() error{b.look, b.networks, b.createPoolAccounts, b.serviceAccounts, b.firewall, b.machines, b.balancer, b.workloadIdentity} {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	}
}

func (b *builder) labels() pulumi.StringMap {
	out := pulumi.StringMap{clusterLabel: pulumi.String(b.name)}
	for k, v := range b.g.Tags {
		out[k] = pulumi.String(v)
	}
	return out
}

// long is the cluster's name with a part's: names in a project are given once.
func (b *builder) long(part string) string { return b.name + "-" + part }

// networks makes the network with one subnetwork and a way out, or takes the existing ones.
func (b *builder) networks() error {
	if n := b.g.Network; n.Name != "" {
		b.network, b.subnetwork = pulumi.String(n.Name), pulumi.String(n.Subnetwork)
		return nil
	}
	network, err := b.Make(networkType, b.name, networkArgs{Name: pulumi.String(b.name), AutoCreateSubnetworks: pulumi.Bool(false)})
	if err != nil {
		return err
	}
	b.network = network.SelfLink
	args := subnetworkArgs{Name: pulumi.String(b.name), Network: b.network, Region: pulumi.String(b.g.Region), IpCidrRange: pulumi.String(b.g.Network.CIDR)}
	// Without NAT, hosts reach Google's APIs only through Private Google Access. An existing subnetwork keeps its setting.
	if recorded, exists := b.c.Seen.Inputs[subnetworkType][b.name]; recorded["privateIpGoogleAccess"] == true || !exists && b.g.Network.NAT == "none" {
		args.PrivateIpGoogleAccess = pulumi.Bool(true)
	}
	subnetwork, err := b.Make(subnetworkType, b.name, args)
	if err != nil {
		return err
	}
	b.subnetwork = subnetwork.SelfLink
	if b.g.Network.NAT == "none" || b.g.Access.SSH == "public" {
		return nil
	}
	router, err := b.Make(routerType, b.name, routerArgs{Name: pulumi.String(b.name), Network: b.network, Region: pulumi.String(b.g.Region)})
	if err != nil {
		return err
	}
	nat, err := b.Make(routerNatType, b.name, routerNatArgs{
		Name: pulumi.String(b.name), Router: router.Name, Region: pulumi.String(b.g.Region), NatIpAllocateOption: pulumi.String("AUTO_ONLY"),
		SourceSubnetworkIpRangesToNat: pulumi.String("ALL_SUBNETWORKS_ALL_IP_RANGES"),
		// The static default of 64 ports per machine is too low for all the pods of a node.
		EnableDynamicPortAllocation: pulumi.Bool(true), EnableEndpointIndependentMapping: pulumi.Bool(false),
	})
	b.ready = append(b.ready, nat)
	return err
}

// parts are the peers that have a service account, with its name.
func (b *builder) parts() map[layout.Peer]string {
	out := map[layout.Peer]string{layout.ControlPlanes: "cp", layout.EtcdHosts: "etcd", layout.Workers: "worker"}
	if b.g.Access.SSH == "bastion" {
		out[layout.Bastion] = "jump"
	}
	return out
}

// serviceAccounts are who the machines are, for the firewall and for Google's APIs. Those of control planes
// may do what the spec's cloud controller and disk driver need, and the others nothing.
func (b *builder) serviceAccounts() error {
	ids := map[layout.Peer]pulumi.StringInput{}
	for _, peer := range []layout.Peer{layout.ControlPlanes, layout.EtcdHosts, layout.Workers, layout.Bastion} {
		part, ok := b.parts()[peer]
		if !ok {
			continue
		}
		custom := map[layout.Peer]spec.GCPAccount{layout.ControlPlanes: b.g.IAM.ControlPlane, layout.Workers: b.g.IAM.Workers}[peer]
		email, id, err := b.serviceAccount(peer, b.long(part), custom)
		if err != nil {
			return err
		}
		b.accounts[peer], ids[peer] = email, id
	}
	if err := b.grantAutoscaling(); err != nil {
		return err
	}
	if b.g.CloudController != nil {
		if err := b.grant("controller", controllerPermissions(), nil); err != nil {
			return err
		}
	}
	if !b.g.DiskDriver && !b.c.Spec.UsesCloudStorage() {
		return nil
	}
	permissions := diskPermissions()
	if b.c.Spec.UsesCloudStorage() { // the role of diskDriver stays as it was released
		// The driver expands a small Hyperdisk with an update, which also raises its IOPS.
		permissions = append(permissions, "compute.disks.update")
	}
	if err := b.grant("disks", permissions, nil); err != nil {
		return err
	}
	// Whoever attaches a disk to a machine acts as the machine's account.
	nodes := maps.Clone(b.poolAccounts)
	for _, peer := range []layout.Peer{layout.ControlPlanes, layout.Workers} {
		nodes[b.parts()[peer]] = poolAccount{id: ids[peer]}
	}
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		_, err := b.Make(accountMemberType, b.long("cp-as-"+name), accountMemberArgs{
			ServiceAccountId: nodes[name].id, Role: pulumi.String("roles/iam.serviceAccountUser"), Member: b.controlPlanesAccount(),
		}, nodes[name].options...)
		if err != nil {
			return err
		}
	}
	return nil
}

// serviceAccount creates the account of a peer with its additional roles, or uses the spec's existing account.
func (b *builder) serviceAccount(peer layout.Peer, name string, custom spec.GCPAccount, opts ...pulumi.ResourceOption) (email, id pulumi.StringInput, err error) {
	if custom.ServiceAccount != "" {
		return pulumi.String(custom.ServiceAccount), b.existingAccountID(custom.ServiceAccount), nil
	}
	account, err := b.Make(accountType, name, accountArgs{AccountId: pulumi.String(name), DisplayName: pulumi.String("clusterctl: " + string(peer) + " of " + b.name)}, opts...)
	if err != nil {
		return nil, nil, err
	}
	roles := custom.Roles
	if b.g.ArtifactRegistry && (peer == layout.ControlPlanes || peer == layout.Workers) && !slices.Contains(roles, registryReader) {
		roles = append(slices.Clone(roles), registryReader)
	}
	for _, role := range roles {
		args := memberArgs{Project: pulumi.String(b.g.Project), Role: pulumi.String(role), Member: pulumi.Sprintf("serviceAccount:%s", account.Email)}
		if _, err := b.Make(memberType, name+"-"+role, args, opts...); err != nil {
			return nil, nil, err
		}
	}
	return account.Email, account.ID(), nil
}

func (b *builder) existingAccountID(email string) pulumi.StringInput {
	return pulumi.String("projects/" + b.g.Project + "/serviceAccounts/" + email)
}

func (b *builder) controlPlanesAccount() pulumi.StringInput {
	return pulumi.Sprintf("serviceAccount:%s", b.accounts[layout.ControlPlanes])
}

// customRole creates a role of the cluster, and returns its ID.
func (b *builder) customRole(part string, permissions []string) (*ask.Made, string, error) {
	name, id := b.long(part), "clusterctl."+strings.ReplaceAll(b.name, "-", "_")+"."+part // a role's id has no hyphens
	if recorded, ok := b.c.Seen.Inputs[roleType][name]["roleId"].(string); ok {
		id = recorded
	} else if b.c.Salt != "" { // IAM reserves the ID of a deleted role for up to 37 days
		id += "_" + b.c.Salt
	}
	role, err := b.Make(roleType, name, roleArgs{
		Project: pulumi.String(b.g.Project), RoleId: pulumi.String(id), Title: pulumi.String("clusterctl: " + part + " of " + b.name), Permissions: pulumi.ToStringArray(permissions),
	})
	return role, id, err
}

// grant gives the control planes a role of the cluster's own.
func (b *builder) grant(part string, permissions []string, only *condition) error {
	role, id, err := b.customRole(part, permissions)
	if err != nil {
		return err
	}
	_, err = b.Make(memberType, b.long(part), memberArgs{
		Project: pulumi.String(b.g.Project), Role: pulumi.String("projects/" + b.g.Project + "/roles/" + id), Member: b.controlPlanesAccount(), Condition: only,
	}, pulumi.DependsOn([]pulumi.Resource{role}))
	return err
}
