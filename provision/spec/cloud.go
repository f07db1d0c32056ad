package spec

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// CloudSettings is what all providers share that make hosts in a cloud.
type CloudSettings struct {
	// Preflight checks of the cloud to skip. AWS and GCP: permissions or quotas. vSphere: guest-tools, datastore-space or privileges.
	SkipChecks []string `json:"skipChecks,omitempty"`
	// Login user of the image. It must be root or have passwordless sudo. Default: admin on AWS, clusterctl on GCP, debian on vSphere.
	User string `json:"user,omitempty"`
	// SSH login key: a private key file, or the public key of a key in the SSH agent. ~ is expanded. Default: a key generated in the state directory. Only the public key is sent to the cloud.
	KeyPath string `json:"keyPath,omitempty"`
	// Program and arguments that connect standard input and output to a host's SSH port, such as an AWS SSM or Google IAP tunnel. It runs in the spec's directory, without a shell. Tokens: %h address, %p port, %r user, %n host name, %i instance ID, %z zone.
	ProxyCommand []string `json:"proxyCommand,omitempty" sensitive:"text"`
	// Use the ProxyCommand that ~/.ssh/config has for a host's instance ID, name or address. Default false.
	UseSSHConfig bool `json:"useSSHConfig,omitempty"`
	// Pulumi state backend: a file://, s3://, gs:// or https:// URL. Default: the state directory.
	Backend string `json:"backend,omitempty"`
	// PEM file with a CA certificate that verifies the backend, in addition to the system's CAs. Relative to the spec file. Not supported on macOS.
	BackendCAPath string `json:"backendCAPath,omitempty"`
	// Additional tags (labels on GCP) for created resources. Not supported on vSphere.
	Tags map[string]string `json:"tags,omitempty"`
	// OS packages to install on each host at first boot, with apt-get or dnf. Changing them requires replacing the hosts.
	Packages []string `json:"packages,omitempty"`
	// Script that runs as root on each host at first boot, after packages are installed. It must start with #!. The cloud stores it unencrypted. Changing it requires replacing the hosts.
	UserData string `json:"userData,omitempty" jsonschema:"format=multiline" sensitive:"text"`
	// HTTP proxy through which the cloud controller and the CSI controller reach the cloud's API, such as http://proxy.corp.example:3128. Cluster addresses, the metadata server and host.noProxy bypass it. It does not apply to a controller from a manifest.
	APIProxy string `json:"apiProxy,omitempty" jsonschema:"pattern=^https?://[^ /?#@]+/?$"`
	// Shorthand that sets metadataAccess and spec.addons.cloudStorage.healthCheck: 1 for allow and false, 2 for deny and true. Prefer those fields.
	Revision int `json:"revision,omitempty" jsonschema:"minimum=1,maximum=2"`

	// NewZones holds the zone in which to create a host, by name, if it must not follow from the host's number.
	NewZones map[string]string `json:"-"`
	// CNISettingsPending is set for a run that must not yet give a CNI preset the settings for its cloud.
	CNISettingsPending bool `json:"-"`
}

// CloudAccess controls network access to the hosts and the API.
type CloudAccess struct {
	// How clusterctl connects to hosts: through a bastion, at public addresses, or at private addresses (VPN or peering). Default bastion.
	SSH string `json:"ssh,omitempty" jsonschema:"enum=bastion,enum=public,enum=private,default=bastion"`
	// Address ranges that SSH is allowed from.
	SSHFrom []string `json:"sshFrom"`
	// Address ranges that may connect to the API load balancer. Default: sshFrom. Must not be empty if set.
	APIFrom []string `json:"apiFrom,omitempty" omitted:"allow the ranges in sshFrom"`
	// Address ranges that node ports (30000-32767) are open to. Default: none.
	NodePortsFrom []string `json:"nodePortsFrom,omitempty"`
	// Ports to open between nodes for your own CNI plugin, such as udp/4789 or tcp/4240-4245. Requires network.cni: none.
	PodNetworkPorts []string `json:"podNetworkPorts,omitempty"`
	// Create an internal API load balancer. Cannot be changed later.
	InternalAPI bool `json:"internalAPI,omitempty"`
	// Ports that every node can reach on every host, such as tcp/9100 and tcp/10250 for monitoring, or icmp.
	NodeToNodePorts []string `json:"nodeToNodePorts,omitempty"`
	// Additional inbound firewall rules.
	AdditionalRules []FirewallRule `json:"additionalRules,omitempty"`
}

// CloudDisk is a disk of a host.
type CloudDisk struct {
	// Size in GiB.
	SizeGiB int `json:"sizeGiB,omitempty" jsonschema:"minimum=8,maximum=16384"`
	// Provisioned IOPS. Default: the cloud's baseline.
	IOPS int `json:"iops,omitempty" jsonschema:"minimum=100,maximum=160000"`
	// Provisioned throughput in MiB/s. Default: the cloud's baseline.
	ThroughputMiB int `json:"throughputMiB,omitempty" jsonschema:"minimum=1,maximum=2000"`
	// Disk type. AWS: gp3 (default), gp2, io1 or io2. GCP: pd-balanced, pd-ssd, pd-standard or hyperdisk-balanced; the default depends on the machine series. Not supported on vSphere.
	Type string `json:"type,omitempty"`
	// Customer-managed encryption key. AWS: a key ARN. GCP: projects/P/locations/L/keyRings/R/cryptoKeys/K. Default: a key that the cloud manages. Not supported on vSphere.
	KMSKey string `json:"kmsKey,omitempty"`
}

// AWS provisions hosts as EC2 instances.
type AWS struct {
	// Region, such as eu-central-1.
	Region string `json:"region" jsonschema:"pattern=^[a-z]{2}(-[a-z]+)+-[0-9]$"`
	// Availability zones. Hosts are distributed round-robin, and existing hosts never move. Add new zones at the end.
	Zones []string `json:"zones"`
	// Network to create, or an existing one.
	Network AWSNetwork `json:"network,omitempty"`
	// Network access to the hosts and the API.
	Access CloudAccess `json:"access"`
	// The hosts' image.
	Image AWSImage `json:"image,omitempty"`
	// Control-plane machines.
	ControlPlane AWSEtcdMachine `json:"controlPlane,omitempty"`
	// Dedicated etcd machines (spec.etcd.replicas). Unset fields default to controlPlane.
	Etcd AWSEtcdMachine `json:"etcd,omitempty"`
	// Default worker machines.
	Workers AWSMachine `json:"workers,omitempty"`
	// Machine settings for individual worker pools.
	Pools []AWSPool `json:"pools,omitempty"`
	// Size of the bastion.
	Bastion AWSBastion `json:"bastion,omitempty"`
	// Existing security groups to attach to hosts, in addition to those that clusterctl creates.
	AdditionalSecurityGroups AWSSecurityGroups `json:"additionalSecurityGroups,omitempty"`
	// Additional IAM policies, or existing instance profiles.
	IAM AWSIAM `json:"iam,omitempty"`
	// IAM roles for pods. Default: none.
	WorkloadIdentity *AWSWorkloadIdentity `json:"workloadIdentity,omitempty"`
	// ID of a Route 53 hosted zone in which to create a record for spec.controlPlane.endpoint. Default: no record.
	DNSZone string `json:"dnsZone,omitempty"`
	// Let nodes pull images from Amazon ECR with their IAM role. Requires a bundle built with --with aws. Default false.
	ECR bool `json:"ecr,omitempty"`
	// AWS cloud controller manager. It labels nodes, provisions load balancers for Services and deletes the nodes of terminated instances.
	CloudController AWSCloudController `json:"cloudController,omitempty"`

	CloudSettings `json:",inline"`
}

// AWSNetwork is the VPC and its subnets.
type AWSNetwork struct {
	// CIDR of the new VPC, between /16 and /20. Default 10.0.0.0/16.
	CIDR string `json:"cidr,omitempty"`
	// How hosts without public addresses reach the internet: a NAT gateway in each zone, a single one, or not at all. Default perZone.
	NAT string `json:"nat,omitempty" jsonschema:"enum=perZone,enum=single,enum=none,default=perZone"`
	// ID of an existing VPC. clusterctl does not modify or delete it.
	VPCID string `json:"vpcID,omitempty"`
	// Subnets for hosts in the existing VPC, one for each zone.
	Subnets []AWSSubnet `json:"subnets,omitempty"`
	// IDs of existing subnets for the load balancer and the bastion, one per zone.
	EdgeSubnetIDs []string `json:"edgeSubnetIDs,omitempty"`
}

// AWSSubnet is an existing subnet.
type AWSSubnet struct {
	// Subnet ID.
	ID string `json:"id" jsonschema:"pattern=^subnet-[0-9a-f]+$"`
	// Availability zone of the subnet.
	Zone string `json:"zone"`
	// Address range reserved for this cluster's hosts. Nothing else may use it.
	HostCIDR string `json:"hostCIDR"`
}

// AWSImage selects an AMI by ID or by name. A name is resolved once, when the cluster is created.
type AWSImage struct {
	// AMI ID.
	ID string `json:"id,omitempty" jsonschema:"pattern=^ami-[0-9a-f]+$"`
	// Account that owns the image. Default 136693071363, Debian's.
	Owner string `json:"owner,omitempty" jsonschema:"default=136693071363"`
	// Image name; * is a wildcard. Default debian-12-amd64-*.
	Name string `json:"name,omitempty" jsonschema:"default=debian-12-amd64-*"`
}

// AWSMachine is an instance's size.
type AWSMachine struct {
	// Instance type. Default m6i.large.
	InstanceType string `json:"instanceType,omitempty" jsonschema:"default=m6i.large"`
	// Encrypted root disk. Default 50 GiB of gp3.
	RootDisk CloudDisk `json:"rootDisk,omitempty"`
	// Use spot instances. Workers only. "up" recreates an instance that the cloud has reclaimed. Default false; a pool inherits the setting of workers.
	Spot *bool `json:"spot,omitempty"`
	// Hop limit of the instance metadata service. With 2, every pod on the host can use its IAM role. Default 1; a pool inherits the setting of workers.
	MetadataHopLimit int `json:"metadataHopLimit,omitempty" jsonschema:"minimum=1,maximum=64"`
	// Enable detailed CloudWatch monitoring. Default false; a pool inherits the setting of workers.
	DetailedMonitoring *bool `json:"detailedMonitoring,omitempty"`
}

// AWSEtcdMachine is an instance with a disk for etcd.
type AWSEtcdMachine struct {
	AWSMachine `json:",inline"`
	// Dedicated, encrypted etcd disk. Default 20 GiB of gp3 with 3000 IOPS.
	EtcdDisk CloudDisk `json:"etcdDisk,omitempty"`

	BootScript  `json:",inline"`
	MachineTags `json:",inline"`
	AWSFirewall `json:",inline"`
}

// AWSPool is the machines of one worker pool.
type AWSPool struct {
	// Name of the pool, as in spec.workers.
	Name string `json:"name"`
	// The image of the pool. Default: the provider's.
	Image AWSImage `json:"image,omitempty"`
	// Dedicated IAM role or existing instance profile of the pool. It replaces iam.workers.
	IAM *AWSRole `json:"iam,omitempty" omitted:"use the role of all workers; for a dedicated role without more policies, write {}"`

	AWSFirewall       `json:",inline"`
	AWSMachine        `json:",inline"`
	ZonalPoolSettings `json:",inline"`
}

// Cloud gives the settings of the provider that makes machines in a cloud; nil for the others.
func (p *Provider) Cloud() *CloudSettings {
	switch {
	case p.AWS != nil:
		return &p.AWS.CloudSettings
	case p.GCP != nil:
		return &p.GCP.CloudSettings
	case p.VSphere != nil:
		return &p.VSphere.CloudSettings
	}
	return nil
}

// BalancerCheck is the time between two questions of a cloud's load balancer whether an API server is ready; two answers
// count. No network load balancer asks more often (Elastic Load Balancing, "Health checks for Network Load Balancer target
// groups").
const BalancerCheck = 5 * time.Second

// Balances says whether the provider makes a load balancer over the API servers.
func (p Provider) Balances() bool { return p.AWS != nil || p.GCP != nil }

// MakesHosts says whether the provider makes and deletes the hosts. Else they are the user's.
func (p *Provider) MakesHosts() bool { return p.SSH == nil }

// Machine gives the size of a worker of a pool.
func (a *AWS) Machine(pool string) AWSMachine {
	for _, p := range a.Pools {
		if p.Name == pool {
			return p.AWSMachine
		}
	}
	return a.Workers
}

// PoolImage gives the image of a worker of a pool; the provider's for the empty name, which is other hosts'.
func (a *AWS) PoolImage(pool string) AWSImage {
	for _, p := range a.Pools {
		if pool != "" && p.Name == pool {
			return p.Image
		}
	}
	return a.Image
}

// AWSCloudController is Kubernetes' cloud controller for AWS, which runs on the control planes.
type AWSCloudController struct {
	// Run the cloud controller manager. Default true.
	Enabled *bool `json:"enabled,omitempty"`
	// Custom service endpoints, such as VPC interface endpoints. Other services use their regional endpoints.
	Endpoints []AWSEndpoint `json:"endpoints,omitempty"`
}

// AWSEndpoint is a custom endpoint of an AWS service.
type AWSEndpoint struct {
	// The service: ec2, elasticloadbalancing (load balancers of all kinds) or kms.
	Service string `json:"service" jsonschema:"enum=ec2,enum=elasticloadbalancing,enum=kms"`
	// URL of the endpoint.
	URL string `json:"url"`
	// PEM file with a CA certificate that verifies the endpoint, in addition to the host's CAs. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// Region that requests are signed for. Default: the cluster's region.
	SigningRegion string `json:"signingRegion,omitempty"`
}

// CloudController is a cloud controller manager that runs in the cluster, from an image or a manifest.
type CloudController struct {
	// Image of Google's cloud controller manager. It runs on control-plane nodes with host networking. Default: a pinned image from registry.k8s.io. Not supported on vSphere.
	Image string `json:"image,omitempty"`
	// Additional arguments of the controller in the image, without leading dashes.
	Args map[string]string `json:"args,omitempty" sensitive:"text"`
	// YAML manifest that deploys the controller, relative to the spec file.
	Manifest string `json:"manifest,omitempty"`
}

func (c *AWSCloudController) setDefaults(region string) {
	if c.Enabled == nil {
		on := true
		c.Enabled = &on
	}
	for i := range c.Endpoints {
		c.Endpoints[i].SigningRegion = cmp.Or(c.Endpoints[i].SigningRegion, region)
	}
}

// OwnCloudController says whether the tool's own cloud controller runs on the control planes.
func (p Provider) OwnCloudController() bool {
	return p.AWS != nil && (p.AWS.CloudController.Enabled == nil || *p.AWS.CloudController.Enabled)
}

// ForeignCloudController is the cloud controller that the user brings; nil: none.
func (p Provider) ForeignCloudController() *CloudController {
	switch {
	case p.GCP != nil:
		return p.GCP.CloudController
	case p.VSphere != nil:
		return p.VSphere.CloudController
	}
	return nil
}

// CloudControlled says whether a cloud controller initialises the nodes: each is kept free of pods
// until it has.
func (p Provider) CloudControlled() bool {
	return p.OwnCloudController() || p.ForeignCloudController() != nil || p.CloudControllerAddon() != ""
}

// checkAWSCloudController checks the endpoints.
func (v *validator) checkAWSCloudController(path *field.Path, c AWSCloudController) {
	endpoints := path.Child("endpoints")
	if !*c.Enabled && v.isSet(endpoints) {
		v.add(endpoints, "requires the cloud controller to be enabled", remedy.Do("remove this field, or set enabled: true"))
	}
	services := v.distinct()
	for i, e := range c.Endpoints {
		services.add(e.Service, endpoints.Index(i).Child("service"), "the service %s")
		v.checkEndpointURL(endpoints.Index(i).Child("url"), e.URL)
		v.checkOneWord(endpoints.Index(i).Child("signingRegion"), e.SigningRegion)
	}
}

// checkEndpointURL checks a URL that is written into a configuration file as it is.
func (v *validator) checkEndpointURL(path *field.Path, text string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.User != nil || strings.ContainsAny(text, "\"\\\n #;") {
		v.add(path, fmt.Sprintf("must be an https or http URL, got %q", text), remedy.Do("use a value such as https://ec2.example.com"))
	}
}

// checkOneWord keeps out of a configuration file what would end a value there.
func (v *validator) checkOneWord(path *field.Path, text string) {
	if strings.ContainsAny(text, "\"\\\n #;") {
		v.add(path, fmt.Sprintf("must be a single word, got %q", text), nil)
	}
}

// checkCloudController checks that the controller is named by one of the two ways.
func (v *validator) checkCloudController(p *field.Path, c *CloudController) {
	if c == nil {
		return
	}
	if v.c.Spec.Provider.VSphere != nil && c.Manifest == "" {
		v.add(p, "requires \"manifest\" on vSphere, because vSphere's controller cannot run from an image alone and clusterctl needs none",
			remedy.Do("remove this field").Then("for Services of type LoadBalancer, set spec.addons.loadBalancer"))
	} else if c.Image != "" && c.Manifest != "" {
		v.add(p, "must set exactly one of \"image\" and \"manifest\"", remedy.Do("specify the controller's image or its manifest file"))
	}
	if c.Image == "" && c.Manifest == "" && v.c.cannotPullFrom("registry.k8s.io") {
		v.add(p.Child("image"), "is required with network.nat: none, because the bundle does not contain the controller's image", nil)
	}
	if strings.ContainsAny(c.Image, " \t\n") || strings.HasPrefix(c.Image, "/") {
		v.add(p.Child("image"), fmt.Sprintf("must be an image reference, got %q", c.Image), remedy.Do("use a value such as registry.example.com/cloud-controller-manager:v1.37.0"))
	}
	if c.Manifest != "" && len(c.Args) > 0 {
		v.add(p.Child("args"), "cannot be used together with \"manifest\"", remedy.Do("put the arguments in the manifest file, or use \"image\" instead of \"manifest\""))
	}
	if ext := path.Ext(c.Manifest); c.Manifest != "" && ext != ".yaml" && ext != ".yml" && ext != ".json" {
		v.add(p.Child("manifest"), fmt.Sprintf("must be a YAML or JSON file, got %q", c.Manifest), remedy.Do("use a value such as cloud-controller.yaml"))
	}
	v.checkArgs(p.Child("args"), CloudControllerManager, c.Args)
}

func cloudControllerOwned() []OwnedArg {
	return owned("cloud-provider", "cluster-name", "kubeconfig", "leader-elect", "master", "bind-address", "use-service-account-credentials")
}

// checkCloudID checks the format of an optional identifier of a cloud resource.
func (v *validator) checkCloudID(path *field.Path, text, pattern, what string) {
	if v.isSet(path) && !regexp.MustCompile("^(?:"+pattern+")$").MatchString(text) {
		v.add(path, fmt.Sprintf("must be %s, got %q", what, text), nil)
	}
}

// DNSZone returns the zone in which the provider creates a record for the API endpoint, or "" if it creates none.
func (p Provider) DNSZone() string {
	switch {
	case p.AWS != nil:
		return p.AWS.DNSZone
	case p.GCP != nil:
		return p.GCP.DNSZone
	}
	return ""
}

// checkDNSZone requires an endpoint that a record for the API load balancer can serve.
func (v *validator) checkDNSZone(path *field.Path, pattern, what string) {
	zone := v.c.Spec.Provider.DNSZone()
	if zone == "" {
		return
	}
	v.checkCloudID(path, zone, pattern, what)
	host, port, _ := v.c.ControlPlaneEndpoint()
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") || port != DefaultAPIPort {
		v.add(path, "requires spec.controlPlane.endpoint to be a name in that zone, with port 6443", nil)
	}
}

// checkCredentialProvider refuses kubelet arguments that would override clusterctl's image credential provider.
func (v *validator) checkCredentialProvider(path *field.Path, enabled bool) {
	for _, arg := range []string{"image-credential-provider-config", "image-credential-provider-bin-dir"} {
		if _, set := v.c.Spec.Kubernetes.KubeletArgs[arg]; set && enabled {
			v.add(path, "cannot be used with the kubelet argument "+arg, nil)
		}
	}
}

// VSphereInterface is the name that cloud-init gives the network interface of a vSphere machine.
const VSphereInterface = "nic0"
