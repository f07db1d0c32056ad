// Package vsphere is the program that makes a cluster's machines in a vCenter: what it registers is
// what there must be. There is no load balancer: the endpoint is the spec's, or the balancer that
// every host has.
package vsphere

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/netip"
	"path"
	"slices"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	// Version is that of the provider plugin.
	Version = "4.16.2"
	// MachineType is what a host is here.
	MachineType = "vsphere:index/virtualMachine:VirtualMachine"
	// AddressKey is where a machine's extra configuration has its cluster address.
	AddressKey = "guestinfo.clusterctl.address"
)

// builder is one run of the program.
type builder struct {
	*ask.Cloud
	c    layout.Cluster
	v    *spec.VSphere
	name string // the cluster's

	datacenter, computeCluster, pool, datastore, network string
	template                                             template
	folder                                               pulumi.StringInput
}

// template is what a clone takes over from its origin.
type template struct {
	Id                    string   `pulumi:"id"`
	GuestId               string   `pulumi:"guestId"`
	Firmware              string   `pulumi:"firmware"`
	EfiSecureBootEnabled  bool     `pulumi:"efiSecureBootEnabled"`
	ScsiType              string   `pulumi:"scsiType"`
	NetworkInterfaceTypes []string `pulumi:"networkInterfaceTypes"`
	VappTransports        []string `pulumi:"vappTransports"`
}

// Program gives the program for a cluster whose spec names vSphere.
func Program(c layout.Cluster) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		b, err := begin(ctx, c)
		if err != nil {
			return err
		}
		for _, step := range []func() error{b.places, b.origin, b.look, b.ownFolder, b.machines} {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	}
}

func begin(ctx *pulumi.Context, c layout.Cluster) (*builder, error) {
	v := c.Spec.Spec.Provider.VSphere
	args := pulumi.Map{"vsphereServer": pulumi.String(v.Server)}
	if v.AllowUnverifiedTLS {
		args["allowUnverifiedSsl"] = pulumi.Bool(true)
	}
	asked, err := ask.Begin(ctx, "vsphere", Version, args)
	return &builder{Cloud: asked, c: c, v: v, name: c.Spec.Metadata.Name}, err
}

// call asks the vCenter; name is such as getNetwork.
func (b *builder) call(name string, args map[string]any, out any) error {
	return b.Look(function(name), args, out)
}

// id looks a thing of the vCenter up by its name.
func (b *builder) id(getter, what, name string, more map[string]any) (string, error) {
	args := map[string]any{"name": name}
	for k, v := range more {
		args[k] = v
	}
	var out struct {
		Id string `pulumi:"id"`
	}
	if err := b.call(getter, args, &out); err != nil {
		return "", fmt.Errorf("cannot look up %s %s in vCenter: %w", what, name, err)
	}
	if out.Id == "" {
		return "", fmt.Errorf("the vCenter has no %s named %q", what, name)
	}
	return out.Id, nil
}

// places finds where machines run, where their disks are and what they are connected to.
func (b *builder) places() (err error) {
	if b.datacenter, err = b.id("getDatacenter", "datacenter", b.v.Datacenter, nil); err != nil {
		return err
	}
	here := map[string]any{"datacenterId": b.datacenter}
	if b.v.Cluster != "" {
		var out struct {
			Id             string `pulumi:"id"`
			ResourcePoolId string `pulumi:"resourcePoolId"`
		}
		if err := b.call("getComputeCluster", map[string]any{"name": b.v.Cluster, "datacenterId": b.datacenter}, &out); err != nil {
			return fmt.Errorf("cannot look up compute cluster %s in vCenter: %w", b.v.Cluster, err)
		}
		b.computeCluster, b.pool = out.Id, out.ResourcePoolId
	}
	if b.v.ResourcePool != "" {
		if b.pool, err = b.id("getResourcePool", "resource pool", b.v.ResourcePool, here); err != nil {
			return err
		}
	}
	if b.v.Datastore != "" {
		b.datastore, err = b.id("getDatastore", "datastore", b.v.Datastore, here)
	} else {
		b.datastore, err = b.id("getDatastoreCluster", "datastore cluster", b.v.DatastoreCluster, here)
	}
	if err != nil {
		return err
	}
	b.network, err = b.id("getNetwork", "network", b.v.Network, here)
	return err
}

// origin finds the template. Its id stays the cluster's: another template of the same name, or a
// newer one, is taken for new clusters only. One that is gone hinders nothing but new machines, which
// the vCenter then refuses to clone.
func (b *builder) origin() error {
	err := b.Find(function("getVirtualMachine"), b.v.Template, map[string]any{"name": b.v.Template, "datacenterId": b.datacenter}, &b.template)
	known := b.c.Seen.Images[b.v.Template]
	switch {
	case err != nil && (known == "" || !errors.Is(err, ask.ErrAbsent)):
		return fmt.Errorf("cannot look up template %s in vCenter: %w", b.v.Template, err)
	case known != "":
		if b.c.Notes != nil && err == nil && b.template.Id != known {
			*b.c.Notes = append(*b.c.Notes, fmt.Sprintf("template %s was replaced in vCenter, but this cluster still refers to the original; %s", b.v.Template, remedy.Do("to use the new template, give it a different name and update spec.provider.vsphere.template").
				Then("then replace the hosts one at a time").Run("clusterctl", "replace", b.c.Spec.Path, "HOST", "--force")))
		}
		b.template.Id = known
	case b.template.Id == "":
		return fmt.Errorf("the vCenter has no template %s in datacenter %s", b.v.Template, b.v.Datacenter)
	}
	return nil
}

// look finds machines of ours that the state does not know, and a folder whose making was cut off.
func (b *builder) look() error {
	if len(b.c.Seen.Pending[folderType]) > 0 {
		place := path.Join("/", b.v.Datacenter, "vm", b.folderPath())
		var out struct {
			Id string `pulumi:"id"`
		}
		if err := b.Find(function("getFolder"), place, map[string]any{"path": place}, &out); err != nil && !errors.Is(err, ask.ErrAbsent) {
			return fmt.Errorf("cannot look up folder %s in vCenter: %w", place, err)
		}
		if out.Id != "" {
			b.Adopt[folderType+" "+b.name] = place
		}
	}
	return b.lookForMachines()
}

func (b *builder) folderPath() string { return path.Join(b.v.Folder, b.name) }

// ownFolder keeps the cluster's machines together, and apart from others.
func (b *builder) ownFolder() error {
	made, err := b.Make(folderType, b.name, folderArgs{Path: pulumi.String(b.folderPath()), Type: pulumi.String("vm"), DatacenterId: pulumi.String(b.datacenter)})
	if err != nil {
		return err
	}
	b.folder = made.Path
	return nil
}

func (b *builder) machines() error {
	pools, err := b.poolBuilders()
	if err != nil {
		return err
	}
	templates := map[string]string{b.v.Template: b.template.Id}
	for _, p := range pools {
		templates[p.v.Template] = p.template.Id
	}
	if err := b.Remember(templates); err != nil {
		return err
	}
	ids := map[inventory.Role]pulumi.StringArray{}
	for _, m := range b.c.Machines {
		made, err := cmp.Or(pools[m.Pool], b).machine(m)
		if err != nil {
			return err
		}
		ids[m.Role] = append(ids[m.Role], made.ID())
	}
	return errors.Join(b.keepApart("control-planes", ids[inventory.ControlPlane]), b.keepApart("etcd", ids[inventory.Etcd]))
}

// keepApart has machines run on different physical hosts, unless the spec lets them share one.
func (b *builder) keepApart(part string, machines pulumi.StringArray) error {
	if len(machines) < 2 || b.computeCluster == "" || b.v.AllowSharedHosts {
		return nil
	}
	name := b.name + "-" + part
	_, err := b.Make(ruleType, name, ruleArgs{Name: pulumi.String(name), ComputeClusterId: pulumi.String(b.computeCluster), VirtualMachineIds: machines, Enabled: pulumi.Bool(true)})
	return err
}

func machineSize(v *spec.VSphere, m layout.Machine) spec.VSphereEtcdMachine {
	return layout.ByRole(m.Role, v.ControlPlane, v.Etcd, spec.VSphereEtcdMachine{VSphereMachine: v.Machine(m.Pool)})
}

// machine clones one host from the template.
func (b *builder) machine(m layout.Machine) (*ask.Made, error) {
	around, err := b.Host(b.c, m.Name)
	if err != nil {
		return nil, err
	}
	size, dataDisks := machineSize(b.v, m), b.c.DataDisks(m.Name)
	if max(size.RootDisk.IOPS, size.RootDisk.ThroughputMiB, size.EtcdDisk.IOPS, size.EtcdDisk.ThroughputMiB) > 0 {
		b.c.Note("iops and throughputMiB have no effect on vSphere")
	}
	extra, err := b.guestinfo(m)
	if err != nil {
		return nil, err
	}
	args := virtualMachineArgs{
		Name: pulumi.String(m.Name), Folder: b.folder, ResourcePoolId: pulumi.String(b.pool), NumCpus: pulumi.Int(size.CPUs), Memory: pulumi.Int(size.MemoryGiB * 1024),
		GuestId: pulumi.String(b.template.GuestId), EnableDiskUuid: pulumi.Bool(true), Annotation: pulumi.String(annotation(b.name, m) + m.Address.String() + dataDiskNote(len(dataDisks))),
		NetworkInterfaces: []networkInterface{{NetworkId: pulumi.String(b.network), AdapterType: pulumi.String(b.adapter()), UseStaticMac: pulumi.Bool(true), MacAddress: pulumi.String(b.macAddress(m))}},
		Disks:             []disk{{Label: pulumi.String("disk0"), Size: pulumi.Int(size.RootDisk.SizeGiB), UnitNumber: pulumi.Int(0), ThinProvisioned: pulumi.Bool(true)}},
		ExtraConfig:       extra, WaitForGuestNetTimeout: pulumi.Int(0), // The wait for SSH notices a missing address sooner.
	}
	adopted := b.Adopt[MachineType+" "+m.Name] != "" || b.c.Seen.Taken[m.Name]
	if !adopted { // the provider refuses it for others
		args.Clone = &clone{TemplateUuid: pulumi.String(b.template.Id)}
	}
	if b.v.Datastore != "" {
		args.DatastoreId = pulumi.String(b.datastore)
	} else {
		args.DatastoreClusterId = pulumi.String(b.datastore)
	}
	if slices.Equal(b.template.VappTransports, []string{"iso"}) { // the provider refuses to clone it without this device
		args.Cdroms = []cdrom{{ClientDevice: pulumi.Bool(true)}}
	}
	if b.template.Firmware != "" {
		args.Firmware = pulumi.String(b.template.Firmware)
	}
	if b.secureBoot() {
		args.EfiSecureBootEnabled = pulumi.Bool(true)
	}
	if !adopted {
		args.HostSystemId = ask.OptionalString(b.c.Placement[m.Name])
	}
	if b.template.ScsiType != "" {
		args.ScsiType = pulumi.String(b.template.ScsiType)
	}
	if m.MayHoldEtcd() {
		args.Disks = append(args.Disks, disk{Label: pulumi.String("disk1"), Size: pulumi.Int(size.EtcdDisk.SizeGiB), UnitNumber: pulumi.Int(1), ThinProvisioned: pulumi.Bool(false)})
	}
	for i, d := range dataDisks {
		args.Disks = append(args.Disks, disk{Label: pulumi.String(d.Label()), Size: pulumi.Int(d.SizeGiB), UnitNumber: pulumi.Int(i + 1), ThinProvisioned: pulumi.Bool(true)})
	}
	ignored := []string{"extraConfig", "guestId", "firmware", "scsiType", "cdroms", "vapp", "efiSecureBootEnabled", "hostSystemId", "waitForGuestNetTimeout",
		"networkInterfaces[0].adapterType", "networkInterfaces[0].useStaticMac", "networkInterfaces[0].macAddress"}
	if adopted {
		// An import labels disks "Hard disk N", and an update destroys every disk whose label the program lacks.
		ignored = append(ignored, "disks", "annotation")
	} else {
		// Datastores override the format, and the provider cannot preview a smaller disk. Differences compares sizes.
		for i := range args.Disks {
			ignored = append(ignored, fmt.Sprintf("disks[%d].thinProvisioned", i), fmt.Sprintf("disks[%d].size", i))
		}
	}
	return b.Make(MachineType, m.Name, args,
		pulumi.Parent(around), pulumi.Protect(m.MayHoldEtcd() && !b.c.Unprotected), pulumi.DeleteBeforeReplace(true),
		pulumi.AdditionalSecretOutputs([]string{"extraConfig"}), // it has the nonce
		pulumi.IgnoreChanges(ignored))
}

// secureBoot follows the template, unless the cluster has a VM without Secure Boot: its workloads may need unsigned
// kernel modules.
func (b *builder) secureBoot() bool {
	provider := b.c.Spec.Spec.Provider.VSphere
	for name, inputs := range b.c.Seen.Inputs[MachineType] {
		otherTemplate := slices.ContainsFunc(b.c.Machines, func(m layout.Machine) bool {
			return m.Name == name && provider.ForPool(m.Pool).Template != b.v.Template
		})
		if inputs["efiSecureBootEnabled"] != true && !otherTemplate {
			return false
		}
	}
	return b.template.EfiSecureBootEnabled
}

// macAddress derives a MAC address from the IP address, within VMware's range for static addresses. A MAC address is the
// only way to select an interface that all of cloud-init's network renderers support.
func (b *builder) macAddress(m layout.Machine) string {
	ip := m.Address.As4()
	n := crc32.ChecksumIEEE([]byte(b.v.Network)) + binary.BigEndian.Uint32(ip[:])
	return fmt.Sprintf("00:50:56:%02x:%02x:%02x", byte(n>>16)&0x3f, byte(n>>8), byte(n))
}

func (b *builder) adapter() string {
	if len(b.template.NetworkInterfaceTypes) > 0 {
		return b.template.NetworkInterfaceTypes[0]
	}
	return "vmxnet3"
}

// guestinfo is what cloud-init in the guest reads (cloud-init, datasource VMware): who the machine
// is and what it does at its first boot.
func (b *builder) guestinfo(m layout.Machine) (pulumi.StringMap, error) {
	subnet, err := netip.ParsePrefix(b.v.Addresses.Subnet)
	if err != nil {
		return nil, fmt.Errorf("spec.provider.vsphere.addresses.subnet: %w", err)
	}
	type card struct {
		Match       map[string]string   `json:"match"`
		Name        string              `json:"set-name"`
		Addresses   []string            `json:"addresses"`
		Gateway     string              `json:"gateway4"` // for a route, the ifupdown renderer calls net-tools, which few images have
		Nameservers map[string][]string `json:"nameservers,omitempty"`
	}
	nic := card{
		Match: map[string]string{"macaddress": b.macAddress(m)}, Name: spec.VSphereInterface, Addresses: []string{netip.PrefixFrom(m.Address, subnet.Bits()).String()},
		Gateway: b.v.Addresses.Gateway,
	}
	if servers := b.v.Addresses.Nameservers; len(servers) > 0 {
		nic.Nameservers = map[string][]string{"addresses": slices.Clone(servers)}
	}
	metadata, err := json.Marshal(map[string]any{
		"instance-id": m.Name, "local-hostname": m.Name,
		"network": map[string]any{"version": 2, "ethernets": map[string]card{"nic0": nic}},
	})
	if err != nil {
		return nil, fmt.Errorf("metadata of %s: %w", m.Name, err)
	}
	encode := base64.StdEncoding.EncodeToString
	return pulumi.StringMap{
		"guestinfo.metadata": pulumi.String(encode(metadata)), "guestinfo.metadata.encoding": pulumi.String("base64"),
		"guestinfo.userdata":          ask.Secret(encode([]byte(layout.CloudConfig(m, m.MayHoldEtcd(), b.c.LoginKey, b.c.Nonces[m.Name], b.c.FirstBoot(m.Name)...)))),
		"guestinfo.userdata.encoding": pulumi.String("base64"),
		AddressKey:                    pulumi.String(m.Address.String()),
	}, nil
}
