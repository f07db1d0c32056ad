package gcp

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

type accelerator struct {
	Type  pulumi.StringInput `pulumi:"type"`
	Count pulumi.IntInput    `pulumi:"count"`
}

// poolAccount is the service account of one or more pools.
type poolAccount struct {
	email, id pulumi.StringInput
	options   []pulumi.ResourceOption
}

// poolAccountName returns the email of a pool's existing account, or the ID of a new one. An ID has at most 30 characters.
func (b *builder) poolAccountName(p spec.GCPPool) string {
	if p.IAM == nil {
		return ""
	}
	name := b.long(p.Name)
	return cmp.Or(p.IAM.ServiceAccount, fmt.Sprintf("%s-%08x", name[:min(len(name), 21)], crc32.ChecksumIEEE([]byte(b.name+"/"+p.Name))))
}

// createPoolAccounts fills in b.poolAccounts.
func (b *builder) createPoolAccounts() error {
	for _, p := range b.g.Pools {
		name := b.poolAccountName(p)
		if name == "" || name == b.g.IAM.Workers.ServiceAccount {
			continue
		}
		var account poolAccount
		if p.IAM.ServiceAccount == "" {
			parent, err := b.Pool(p.Name)
			if err != nil {
				return err
			}
			account.options = append(account.options, pulumi.Parent(parent))
		}
		var err error
		if account.email, account.id, err = b.serviceAccount(layout.Workers, name, *p.IAM, account.options...); err != nil {
			return err
		}
		b.poolAccounts[name] = account
	}
	return nil
}

// accountsOf returns the service accounts by which firewall rules select a peer.
func (b *builder) accountsOf(peer layout.Peer) pulumi.StringArray {
	out := pulumi.StringArray{b.accounts[peer]}
	if peer != layout.Workers {
		return out
	}
	for _, name := range slices.Sorted(maps.Keys(b.poolAccounts)) {
		out = append(out, b.poolAccounts[name].email)
	}
	return append(out, pulumi.ToStringArray(b.departingAccounts())...)
}

// departingAccounts returns the accounts of removed pools whose hosts still exist. They need the network to be drained.
func (b *builder) departingAccounts() (out []string) {
	if b.c.Pruning {
		return nil
	}
	selected, _ := b.c.Seen.Inputs[firewallType][b.long("worker-tcp-10250-cp")]["targetServiceAccounts"].([]any)
	wanted := append(slices.Collect(maps.Keys(b.poolAccounts)), cmp.Or(b.g.IAM.Workers.ServiceAccount, b.long("worker")))
	for _, inputs := range b.c.Seen.Inputs[MachineType] {
		account, _ := inputs["serviceAccount"].(map[string]any)
		email, _ := account["email"].(string)
		id, _, _ := strings.Cut(email, "@")
		if slices.Contains(selected, account["email"]) && id != email && !slices.Contains(wanted, email) && !slices.Contains(wanted, id) {
			out = append(out, email)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// applyPool adds the settings of a host's pool or role to its instance, and creates its data disks.
func (b *builder) applyPool(args *instanceArgs, m layout.Machine, host pulumi.Resource) error {
	pool := layout.ByRole(m.Role, b.g.ControlPlane.AsPool(), b.g.Etcd.AsPool(), b.g.Pool(m.Pool))
	if account, ok := b.poolAccounts[b.poolAccountName(pool)]; ok {
		args.ServiceAccount.Email = account.email
	}
	maps.Copy(args.Labels, pulumi.ToStringMap(pool.Tags))
	for _, tag := range pool.NetworkTags {
		if tag != b.name {
			args.Tags = append(args.Tags, pulumi.String(tag))
		}
	}
	for _, a := range pool.Accelerators {
		args.GuestAccelerators = append(args.GuestAccelerators, accelerator{pulumi.String(a.Type), pulumi.Int(a.Count)})
	}
	for _, d := range b.c.DataDisks(m.Name) {
		disk, err := b.disk(m.Name+"-"+d.Label(), args, d.Type, d.CloudDisk, host)
		if err != nil {
			return err
		}
		args.AttachedDisks = append(args.AttachedDisks, attachedDisk{Source: disk.SelfLink, DeviceName: pulumi.String(d.Label())})
	}
	return nil
}

// setMaintenancePolicy stops a machine for host maintenance if it cannot be migrated, as Compute Engine requires. An
// existing machine keeps its policy.
func (b *builder) setMaintenancePolicy(args *instanceArgs, name string, size spec.GCPMachine) {
	terminate := len(args.GuestAccelerators) > 0 || !size.CanLiveMigrate()
	if terminate && b.c.Seen.Machines[name] != "" {
		recorded, _ := b.c.Seen.Inputs[MachineType][name]["scheduling"].(map[string]any)
		terminate = recorded["onHostMaintenance"] == "TERMINATE"
	}
	if terminate {
		args.Scheduling = cmp.Or(args.Scheduling, &scheduling{})
		args.Scheduling.OnHostMaintenance = pulumi.String("TERMINATE")
	}
}
