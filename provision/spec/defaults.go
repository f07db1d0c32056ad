package spec

import (
	"cmp"
	"hash/fnv"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Defaults that are not plain values of one field.
const (
	// DefaultAPIPort is the port of an endpoint that names none.
	DefaultAPIPort = 6443
	// DefaultSSHPort and DefaultSSHUser are how a host is reached when nothing says otherwise.
	DefaultSSHPort = 22
	DefaultSSHUser = "root"
)

// setDefaults fills in what the file omitted. Plain defaults come from the types' tags, the
// others depend on more than one field.
func (c *Cluster) setDefaults() {
	if c.Spec.Provider.Local != nil { // a container cannot disable the machine's swap
		c.Spec.Host.Swap = cmp.Or(c.Spec.Host.Swap, "allow")
	}
	setTagDefaults(reflect.ValueOf(c).Elem())
	c.setAutoscalingDefaults()
	n := &c.Spec.Network
	if n.NodeMask == 0 {
		n.NodeMask = 24
		if p, err := netip.ParsePrefix(n.PodCIDR); err == nil && p.Addr().Is6() {
			n.NodeMask = 64
		}
	}
	if n.IsDualStack() {
		n.NodeMaskIPv6 = cmp.Or(n.NodeMaskIPv6, 64)
	}
	if c.Spec.PKI.Successors == 0 {
		c.Spec.PKI.Successors = 1
	}
	if l := c.Spec.Provider.Local; l != nil {
		l.Subnet = c.localSubnets()
	}
	if s := c.Spec.Provider.SSH; s != nil {
		c.setSSHDefaults(s)
	}
	c.Spec.Addons.setDefaults()
	c.migrateCloudRevision()
	for i := range c.Spec.Authorization.Webhooks {
		setElementDefaults(&c.Spec.Authorization.Webhooks[i])
	}
	for i := range c.Spec.RuntimeClasses {
		setElementDefaults(&c.Spec.RuntimeClasses[i])
	}
	if w := c.Spec.Authentication.Webhook; w != nil {
		setElementDefaults(w)
	}
	c.Spec.State.S3.setDefaults("clusterctl/" + c.Metadata.Name)
	c.Spec.Etcd.BackupBucket.setDefaults("clusterctl-backups/" + c.Metadata.Name)
	c.Spec.Etcd.External.setDefaults(c.Metadata.Name)
	if a := c.Spec.Provider.AWS; a != nil {
		c.setAWSDefaults(a)
	}
	if g := c.Spec.Provider.GCP; g != nil {
		c.setGCPDefaults(g)
	}
	if s := c.Spec.Provider.VSphere; s != nil {
		c.setVSphereDefaults(s)
	}
	cp := &c.Spec.ControlPlane
	if host, port, err := parseEndpoint(cp.Endpoint); err == nil {
		cp.Endpoint = net.JoinHostPort(host, strconv.Itoa(port))
	}
}

// setDefaults fills in what a bucket omits, where there is one.
func (b *Bucket) setDefaults(prefix string) {
	if b != nil {
		setTagDefaults(reflect.ValueOf(b).Elem())
		b.Prefix = cmp.Or(b.Prefix, prefix)
	}
}

// setElementDefaults completes an element of a list, or of what may be missing.
func setElementDefaults(element any) { setTagDefaults(reflect.ValueOf(element).Elem()) }

// inherit gives every field of a struct that is not set what another one of its type has there.
func inherit[T any](to *T, from T) { inheritFields(reflect.ValueOf(to).Elem(), reflect.ValueOf(from)) }

func inheritFields(to, from reflect.Value) {
	for i := range to.NumField() {
		switch target := to.Field(i); {
		case target.Kind() == reflect.Struct:
			inheritFields(target, from.Field(i))
		case target.IsZero():
			target.Set(from.Field(i))
		}
	}
}

// setTagDefaults gives every empty text field the default of its jsonschema tag.
func setTagDefaults(v reflect.Value) {
	for _, f := range fieldsOf(v.Type()) {
		target := v.FieldByIndex(f.index)
		switch target.Kind() {
		case reflect.Struct:
			setTagDefaults(target)
		case reflect.String:
			if target.String() == "" {
				target.SetString(f.fallback)
			}
		}
	}
}

// defaultSubnet is the /24 of 10.89.0.0/16 that the cluster's name picks, or the next one that
// does not overlap the given ranges. When all overlap it is the first; validation reports it.
func defaultSubnet(name string, ranges ...string) string {
	taken := ParseCIDRs(strings.Join(ranges, ","))
	h := fnv.New32a()
	h.Write([]byte(name))
	first := byte(h.Sum32() % 256)
	for i := range 256 {
		p := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 89, first + byte(i), 0}), 24)
		if !slices.ContainsFunc(taken, p.Overlaps) {
			return p.String()
		}
	}
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 89, first, 0}), 24).String()
}

// setSSHDefaults copies to each host what it does not set itself, so that a host's settings are all
// that the spec says about reaching it. User and port that nobody set stay open: the user's SSH
// configuration may know them.
func (c *Cluster) setSSHDefaults(shared *SSHProvider) {
	setBastionDefaults(&shared.SSHSettings)
	for h := range c.hosts() {
		h.inherit(shared.SSHSettings)
		setBastionDefaults(&h.SSHSettings)
	}
}

// inherit takes what the host leaves open. Switches that are on for all hosts are on for each.
func (s *SSHSettings) inherit(shared SSHSettings) {
	if s.User == "" {
		s.User = shared.User
	}
	if s.Port == 0 {
		s.Port = shared.Port
	}
	if s.KeyPath == "" {
		s.KeyPath = shared.KeyPath
	}
	if s.KnownHostsPath == "" {
		s.KnownHostsPath = shared.KnownHostsPath
	}
	s.InsecureHostKey = s.InsecureHostKey || shared.InsecureHostKey
	s.SudoPassword = s.SudoPassword || shared.SudoPassword
	if s.Bastion != nil || s.ProxyCommand != nil {
		return
	}
	s.ProxyCommand = shared.ProxyCommand
	if shared.Bastion != nil {
		bastion := *shared.Bastion
		s.Bastion = &bastion
	}
}

func setBastionDefaults(s *SSHSettings) {
	b := s.Bastion
	if b == nil {
		return
	}
	if b.User == "" {
		b.User = s.User
	}
	if b.KeyPath == "" {
		b.KeyPath = s.KeyPath
	}
}

// Defaults of clouds that are not plain values of one field.
const (
	defaultVPC        = "10.0.0.0/16"
	defaultRootDisk   = 50
	defaultEtcdDisk   = 20
	defaultEtcdIOPS   = 3000
	defaultDebianUser = "admin" // of Debian's images for EC2
)

func (c *Cluster) setAWSDefaults(a *AWS) {
	setElementDefaults(&a.ControlPlane)
	a.ControlPlane.RootDisk.SizeGiB = cmp.Or(a.ControlPlane.RootDisk.SizeGiB, defaultRootDisk)
	a.ControlPlane.EtcdDisk.SizeGiB = cmp.Or(a.ControlPlane.EtcdDisk.SizeGiB, defaultEtcdDisk)
	a.ControlPlane.EtcdDisk.IOPS = cmp.Or(a.ControlPlane.EtcdDisk.IOPS, defaultEtcdIOPS)
	inherit(&a.Etcd, a.ControlPlane)
	setTagDefaults(reflect.ValueOf(a).Elem())
	a.User = cmp.Or(a.User, defaultDebianUser)
	if a.Network.VPCID == "" {
		a.Network.CIDR = cmp.Or(a.Network.CIDR, defaultVPC)
	}
	a.Access.setDefaults()
	a.CloudController.setDefaults(a.Region)
	c.setIssuerDefault(a)
	a.Workers.RootDisk.SizeGiB = cmp.Or(a.Workers.RootDisk.SizeGiB, defaultRootDisk)
	for i := range a.Pools {
		p := &a.Pools[i]
		p.InstanceType = cmp.Or(p.InstanceType, a.Workers.InstanceType)
		p.DetailedMonitoring = cmp.Or(p.DetailedMonitoring, a.Workers.DetailedMonitoring)
		p.MetadataHopLimit = cmp.Or(p.MetadataHopLimit, a.Workers.MetadataHopLimit)
		p.RootDisk = cmp.Or(p.RootDisk, a.Workers.RootDisk)
		p.RootDisk.SizeGiB = cmp.Or(p.RootDisk.SizeGiB, a.Workers.RootDisk.SizeGiB)
		p.RootDisk.KMSKey = cmp.Or(p.RootDisk.KMSKey, a.Workers.RootDisk.KMSKey)
		if p.Image == (AWSImage{}) {
			p.Image = a.Image
		}
		p.Image.Owner, p.Image.Name = cmp.Or(p.Image.Owner, a.Image.Owner), cmp.Or(p.Image.Name, a.Image.Name)
	}
}

func (a *CloudAccess) setDefaults() {
	if len(a.APIFrom) == 0 {
		a.APIFrom = slices.Clone(a.SSHFrom)
	}
}
