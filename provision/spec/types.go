// Package spec is the cluster spec file: its types, strict reading, defaults, validation and
// JSON Schema. It is a leaf: it knows nothing of hosts, phases or components.
//
// The types in types.go are the only list of fields: the reader, the plain defaults, the
// enumerations and the schema come from their json and jsonschema tags.
package spec

// APIVersion and Kind are what a spec file must say.
const (
	APIVersion = "clusterctl/v1alpha1"
	Kind       = "Cluster"
)

// Cluster is one spec file.
type Cluster struct {
	// Version of the spec format. Always clusterctl/v1alpha1.
	APIVersion string `json:"apiVersion" jsonschema:"enum=clusterctl/v1alpha1"`
	// Kind of this file, always Cluster.
	Kind string `json:"kind" jsonschema:"enum=Cluster"`
	// Cluster metadata.
	Metadata Metadata `json:"metadata"`
	// Desired state of the cluster.
	Spec Spec `json:"spec"`

	// File is the path of the file that was read, Path the one that messages and commands name, and Hash the SHA-256 of
	// its text. Load sets all three.
	File string `json:"-"`
	Path string `json:"-"`
	Hash string `json:"-"`
	// SkipFlags has the values of --skip-check; see Skips.
	SkipFlags []string `json:"-"`
	// ParallelFlag is an explicit --parallel, which caps the hosts that a rollout disrupts at the same time. Otherwise it is 0.
	ParallelFlag int `json:"-"`
	// HubbleRenewalPending is set for a run that must not yet give the Cilium preset that default.
	HubbleRenewalPending bool `json:"-"`
	// PresentSchedulable is the value of a running cluster; see PlanesSchedulable.
	PresentSchedulable *bool `json:"-"`
	// Origins has FILE:LINE by field path if the spec has bases.
	Origins map[string]string `json:"-"`
	// Warnings lists valid values that may not mean what their author meant.
	Warnings []Problem `json:"-"`
}

// Metadata names the cluster.
type Metadata struct {
	// Name of the cluster: a DNS label (RFC 1123), part of host names and of the state directory.
	Name string `json:"name" jsonschema:"pattern=^[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?$,maxLength=63"`
}

// Spec is the desired state of the cluster.
type Spec struct {
	// Kubernetes version and component settings.
	Kubernetes Kubernetes `json:"kubernetes"`
	// OCI registry to pull the bundle from if it is not in the local cache.
	Bundle *BundleSource `json:"bundle,omitempty"`
	// Source of the hosts. Set exactly one provider.
	Provider Provider `json:"provider"`
	// Control-plane hosts. They run the API server, the controllers and, by default, etcd.
	ControlPlane ControlPlane `json:"controlPlane"`
	// Worker pools.
	Workers []WorkerPool `json:"workers,omitempty"`
	// Names of control-plane and etcd hosts, and of hosts with volumes, that up may remove now that they are no longer in the spec. A reviewable alternative to up --allow-remove.
	AllowRemove []string `json:"allowRemove,omitempty"`
	// Address ranges, CNI and kube-proxy settings.
	Network Network `json:"network,omitempty"`
	// Built-in add-ons, manifests and Helm charts.
	Addons Addons `json:"addons,omitempty"`
	// OIDC and webhook authentication, in addition to client certificates and service account tokens.
	Authentication Authentication `json:"authentication,omitempty"`
	// Authorization webhooks, in addition to RBAC.
	Authorization Authorization `json:"authorization,omitempty"`
	// RBAC role bindings for users and groups.
	Access []Access `json:"access,omitempty"`
	// Mirrors, CAs and credentials for container image registries.
	Registries []Registry `json:"registries,omitempty"`
	// Additional container runtimes, exposed as RuntimeClasses.
	RuntimeClasses []RuntimeClass `json:"runtimeClasses,omitempty"`
	// Topology, settings and backups of etcd.
	Etcd Etcd `json:"etcd,omitempty"`
	// Keys and certificates.
	PKI PKI `json:"pki,omitempty"`
	// Host preparation, preflight settings, and the files, packages and units of all hosts.
	Host HostSettings `json:"host,omitempty"`
	// Settings for rolling upgrades and restarts.
	UpgradePolicy UpgradePolicy `json:"upgradePolicy,omitempty"`
	// Storage for the cluster's keys, certificates and journal. Default: unencrypted files in a directory next to the spec.
	State State `json:"state,omitempty"`
	// Names of clusters whose address ranges must not overlap with this cluster's. Checked when spec validate is given several files.
	Peers []string `json:"peers,omitempty"`
}

// Kubernetes is the version and the components' settings.
type Kubernetes struct {
	// Version as x.y.z; a leading v is allowed.
	Version string `json:"version" jsonschema:"pattern=^v?[0-9]+[.][0-9]+[.][0-9]+(-[0-9A-Za-z.-]+)?$"`
	// Extra kube-apiserver flags, without leading dashes. Flags that clusterctl manages are rejected.
	APIServerArgs map[string]string `json:"apiServerArgs,omitempty" sensitive:"text"`
	// Extra kube-controller-manager flags.
	ControllerManagerArgs map[string]string `json:"controllerManagerArgs,omitempty" sensitive:"text"`
	// Extra kube-scheduler flags.
	SchedulerArgs map[string]string `json:"schedulerArgs,omitempty" sensitive:"text"`
	// Extra kubelet flags.
	KubeletArgs map[string]string `json:"kubeletArgs,omitempty" sensitive:"text"`
	// KubeletConfiguration (kubelet.config.k8s.io/v1beta1) fields for all nodes, merged over the defaults.
	KubeletConfig map[string]any `json:"kubeletConfig,omitempty" sensitive:"text"`
	// Extra kube-proxy flags. They are translated into the kube-proxy configuration file.
	KubeProxyArgs map[string]string `json:"kubeProxyArgs,omitempty" sensitive:"text"`
	// Pod security level enforced in namespaces that set none: privileged, baseline or restricted. Default baseline outside kube-system.
	PodSecurity string `json:"podSecurity,omitempty" jsonschema:"enum=privileged,enum=baseline,enum=restricted,default=baseline"`
	// Namespaces, users and RuntimeClasses that are exempt from Pod Security admission.
	PodSecurityExemptions PodSecurityExemptions `json:"podSecurityExemptions,omitempty"`
	// restricted turns off token automounting for the default ServiceAccounts of the namespaces that Kubernetes creates; unchanged leaves them as they are. Default restricted.
	DefaultServiceAccounts string `json:"defaultServiceAccounts,omitempty" jsonschema:"enum=restricted,enum=unchanged,default=restricted"`
	// File with an audit.k8s.io/v1 Policy that replaces the default audit policy. Relative to the spec file.
	AuditPolicyPath string `json:"auditPolicyPath,omitempty"`
	// Service that receives audit events, in addition to the log on each control-plane host.
	AuditWebhook *AuditWebhook `json:"auditWebhook,omitempty"`
	// File with an apiserver.config.k8s.io/v1 AdmissionConfiguration. Its plugins are enabled, and are configured in addition to PodSecurity and EventRateLimit. Relative to the spec file.
	AdmissionConfigPath string `json:"admissionConfigPath,omitempty"`
	// File with a kubescheduler.config.k8s.io/v1 KubeSchedulerConfiguration. Relative to the spec file.
	SchedulerConfigPath string `json:"schedulerConfigPath,omitempty"`
	// Provider for encrypting Secrets at rest. After a change, existing Secrets stay readable and are re-encrypted on their next write. To re-encrypt all of them, run certs rotate --encryption-key. Default secretbox.
	Encryption string `json:"encryption,omitempty" jsonschema:"enum=secretbox,enum=aescbc,enum=none,default=secretbox"`
	// KMS v2 plugin that encrypts Secrets at rest instead of the cluster's encryption key.
	KMS *KMS `json:"kms,omitempty"`
	// Issuer of service account tokens, for IRSA and workload identity federation.
	ServiceAccountIssuer ServiceAccountIssuer `json:"serviceAccountIssuer,omitempty"`
}

// BundleSource is an OCI repository of bundles and the key or digest that verifies them.
type BundleSource struct {
	// Repository as oci://registry/name. The version of Kubernetes is the tag.
	Registry string `json:"registry" jsonschema:"pattern=^oci://[^ ]+$"`
	// PEM file with a CA certificate that verifies the registry, for clusterctl and the hosts. Relative to the spec file. Default: the caPath of the same server in spec.registries.
	CAPath string `json:"caPath,omitempty"`
	// PEM public key that verifies the bundle signature. Relative to the spec file.
	KeyPath string `json:"keyPath,omitempty"`
	// Expected digest (sha256:...) as printed by "bundle push". An alternative to keyPath.
	Digest string `json:"digest,omitempty" jsonschema:"pattern=^sha256:[0-9a-f]{64}$"`
}

// KMS is a KMS v2 plugin. After you add or remove it on a running cluster, run "certs rotate --encryption-key".
type KMS struct {
	// Name of the KMS provider. It is stored with each encrypted Secret, so a different key service needs a different name.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=63"`
	// Unix socket of the plugin on each control-plane host, such as /run/kms/vault.sock. You must start the plugin before the API server.
	SocketPath string `json:"socketPath" jsonschema:"pattern=^/[^ ]+$"`
}

// Provider selects the source of the hosts. Set exactly one field.
type Provider struct {
	// Create hosts as containers on this machine. Requires root.
	Local *Local `json:"local,omitempty"`
	// Use existing hosts over SSH.
	SSH *SSHProvider `json:"ssh,omitempty"`
	// Create EC2 instances on AWS.
	AWS *AWS `json:"aws,omitempty"`
	// Create Compute Engine instances on Google Cloud.
	GCP *GCP `json:"gcp,omitempty"`
	// Create virtual machines on vSphere.
	VSphere *VSphere `json:"vsphere,omitempty"`
}

// Local creates hosts as containers on this machine.
type Local struct {
	// Range for host addresses. For dual stack, two ranges in the same family order as podCIDR. Default: a /24 in 10.89.0.0/16 and, for IPv6, a /64 in fd89::/32, both derived from the cluster name.
	Subnet string `json:"subnet,omitempty"`
}

// SSHProvider holds the default SSH settings. Each host can override them.
type SSHProvider struct {
	// Run kubelets with --cloud-provider=external, for a cloud controller manager such as Hetzner's, OpenStack's or Proxmox's.
	CloudController *SSHCloudController `json:"cloudController,omitempty"`

	SSHSettings `json:",inline"`
}

// SSHSettings configures the SSH connection to a host.
type SSHSettings struct {
	// SSH user. Default: from ~/.ssh/config, otherwise root.
	User string `json:"user,omitempty"`
	// SSH port. Default: from ~/.ssh/config, otherwise 22.
	Port int `json:"port,omitempty" jsonschema:"minimum=1,maximum=65535"`
	// Private key file, or the public key of a key in the SSH agent. Relative to the spec file; ~ is expanded. Default: the agent's keys, then the keys in ~/.ssh/config.
	KeyPath string `json:"keyPath,omitempty"`
	// known_hosts file that host keys are checked against. Relative to the spec file; ~ is expanded. Default ~/.ssh/known_hosts.
	KnownHostsPath string `json:"knownHostsPath,omitempty"`
	// Skip host key verification. Use only for disposable hosts. If set on the provider, applies to all hosts.
	InsecureHostKey bool `json:"insecureHostKey,omitempty"`
	// Whether sudo requires a password. clusterctl reads it from CLUSTERCTL_SUDO_PASSWORD or prompts for it. If set on the provider, applies to all hosts.
	SudoPassword bool `json:"sudoPassword,omitempty"`
	// SSH jump host. Default: ProxyJump from ~/.ssh/config.
	Bastion *Bastion `json:"bastion,omitempty"`
	// Program and arguments that connect standard input and output to the host's SSH port, instead of a bastion. It runs in the spec's directory, without a shell. Tokens: %h address, %p port, %r user, %n host name. Default: ProxyCommand from ~/.ssh/config.
	ProxyCommand []string `json:"proxyCommand,omitempty" sensitive:"text"`
}

// Bastion is an SSH jump host.
type Bastion struct {
	// Host name or IP address.
	Address string `json:"address"`
	// SSH user. Default: the target host's user.
	User string `json:"user,omitempty"`
	// SSH port. Default: from ~/.ssh/config, otherwise 22.
	Port int `json:"port,omitempty" jsonschema:"minimum=1,maximum=65535"`
	// Private or public key file. Relative to the spec file; ~ is expanded. Default: the target host's key.
	KeyPath string `json:"keyPath,omitempty"`
}

// ControlPlane describes the hosts that run the API server, the controllers and, by default, etcd.
type ControlPlane struct {
	// Number of control-plane hosts to create. Not valid with the ssh provider.
	Replicas int `json:"replicas,omitempty" jsonschema:"enum=1,enum=3,enum=5"`
	// Existing control-plane hosts (1, 3 or 5). Only for the ssh provider.
	Hosts []Host `json:"hosts,omitempty"`
	// Load balancer, VIP or DNS name in front of all API servers, as host or host:port (default port 6443). Optional.
	Endpoint string `json:"endpoint,omitempty"`
	// Extra DNS names and IP addresses for the API server certificates.
	CertSANs []string `json:"certSANs,omitempty"`
	// Unused IPv4 address in the subnet of the control-plane hosts. One host with a ready API server holds it. Kubeconfigs use it unless endpoint is set. Not valid on AWS or GCP.
	VirtualIP string `json:"virtualIP,omitempty"`
	// Allow workloads on control-plane nodes. Default: a running cluster keeps its present value; for a new cluster, true only if it has no workers.
	Schedulable *bool `json:"schedulable,omitempty"`
	// KubeletConfiguration fields for control-plane nodes, merged over kubernetes.kubeletConfig.
	KubeletConfig map[string]any `json:"kubeletConfig,omitempty" sensitive:"text"`
	// Serve the metrics of etcd, the scheduler and the controller manager on the hosts' network, and create Services for discovery. Default false.
	ExposeMetrics bool `json:"exposeMetrics,omitempty"`
	// Files, packages and other settings of the control-plane hosts, merged over spec.host.
	Host HostConfig `json:"host,omitempty"`
}

// WorkerPool is a group of workers with the same configuration.
type WorkerPool struct {
	// Name of the pool, part of the host names.
	Name string `json:"name" jsonschema:"pattern=^[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?$,maxLength=63"`
	// Number of workers to create. Not valid with the ssh provider.
	Replicas int `json:"replicas,omitempty" jsonschema:"minimum=0"`
	// Start and stop the pool's hosts with demand. Use it in place of replicas.
	Autoscaling *Autoscaling `json:"autoscaling,omitempty"`
	// Existing worker hosts. Only for the ssh provider.
	Hosts []Host `json:"hosts,omitempty"`
	// Node labels.
	Labels map[string]string `json:"labels,omitempty"`
	// Node taints.
	Taints []Taint `json:"taints,omitempty"`
	// Kubernetes version of this pool's kubelet and kube-proxy, such as v1.37.4. It can be up to three minor versions older than kubernetes.version, which is the default.
	KubernetesVersion string `json:"kubernetesVersion,omitempty" jsonschema:"pattern=^v?[0-9]+[.][0-9]+[.][0-9]+(-[0-9A-Za-z.-]+)?$"`
	// Number or percentage of this pool's workers to restart at a time. The pool then does not count against upgradePolicy.maxUnavailable.
	MaxUnavailable string `json:"maxUnavailable,omitempty" jsonschema:"pattern=^[1-9][0-9]*%?$"`
	// KubeletConfiguration fields for this pool, merged over kubernetes.kubeletConfig.
	KubeletConfig map[string]any `json:"kubeletConfig,omitempty" sensitive:"text"`
	// Files, packages and other settings of this pool's hosts, merged over spec.host.
	Host HostConfig `json:"host,omitempty"`
}

// Taint is a Kubernetes node taint.
type Taint struct {
	// Taint key.
	Key string `json:"key"`
	// Taint value.
	Value string `json:"value,omitempty"`
	// Taint effect.
	Effect string `json:"effect" jsonschema:"enum=NoSchedule,enum=PreferNoSchedule,enum=NoExecute"`
}

// Host is an existing machine.
type Host struct {
	// Name of the host and of its node, such as node1 or node1.internal; lower-cased.
	Name string `json:"name" jsonschema:"pattern=^[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?([.][a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?)*$,maxLength=253"`
	// Host name or IP address for SSH.
	Address string `json:"address"`
	// IP address for cluster traffic, if it differs from the SSH address. For dual stack, two addresses of one interface separated by a comma, in the same family order as podCIDR.
	PrivateAddress string `json:"privateAddress,omitempty"`
	// Labels for this node. They override the pool's labels.
	Labels map[string]string `json:"labels,omitempty"`
	// Static pods of this node only. They replace those of the same name in the host settings.
	StaticPods []Fragment `json:"staticPods,omitempty"`
	// Power commands. Required for a worker that the autoscaler starts and stops.
	Power *Power `json:"power,omitempty"`
	// Data directory of this node's kubelet. Cannot be changed later. Default /var/lib/kubelet.
	KubeletDir string `json:"kubeletDir,omitempty" jsonschema:"pattern=^/"`

	SSHSettings `json:",inline"`
}

// Network configures address ranges, the CNI and kube-proxy.
type Network struct {
	// Range of pod addresses. For dual stack, an IPv4 and an IPv6 range separated by a comma, the primary family first. Default 10.244.0.0/16.
	PodCIDR string `json:"podCIDR,omitempty" jsonschema:"default=10.244.0.0/16"`
	// Range of service addresses. For dual stack, two ranges in the same family order as podCIDR. Default 10.96.0.0/16.
	ServiceCIDR string `json:"serviceCIDR,omitempty" jsonschema:"default=10.96.0.0/16"`
	// Prefix length of each node's pod CIDR. With dual stack, it applies to the IPv4 range. Default 24 (IPv6: 64).
	NodeMask int `json:"nodeMask,omitempty" jsonschema:"minimum=1,maximum=128"`
	// Prefix length of each node's IPv6 pod CIDR in a dual-stack cluster. Default 64.
	NodeMaskIPv6 int `json:"nodeMaskIPv6,omitempty" jsonschema:"minimum=1,maximum=128"`
	// Pod network plugin. cilium and calico are installed from their Helm charts, and their images need a registry. Set none to install your own. Default flannel.
	CNI string `json:"cni,omitempty" jsonschema:"enum=flannel,enum=cilium,enum=calico,enum=none,default=flannel"`
	// With cni: cilium or calico, the chart's version, mirror and values.
	Chart *NetworkChart `json:"chart,omitempty"`
	// Additional ports that the CNI uses between nodes, such as udp/4789 or tcp/4240-4245. They are opened in firewalld, ufw and cloud firewalls. Not valid with flannel.
	Ports []string `json:"ports,omitempty"`
	// With cni: none, your CNI's DaemonSet as namespace/name, such as kube-system/cilium. If set, up waits until the DaemonSet and the nodes are ready. You can install the CNI through spec.addons.
	DaemonSet string `json:"daemonSet,omitempty" jsonschema:"pattern=^[a-z0-9-]+/[a-z0-9.-]+$"`
	// How a change of the CNI's DaemonSet reaches the nodes. Set allNodes for a change that works only when all nodes have it, such as another tunnel mode. Default nodeByNode. Not valid with flannel.
	Rollout string `json:"rollout,omitempty" jsonschema:"enum=nodeByNode,enum=allNodes"`
	// Whether clusterctl enforces NetworkPolicies with flannel. Set ignore if you run another policy controller. Default enforce.
	NetworkPolicies string `json:"networkPolicies,omitempty" jsonschema:"enum=enforce,enum=ignore"`
	// Mode of kube-proxy. Set none to run without it. Default nftables.
	KubeProxy string `json:"kubeProxy,omitempty" jsonschema:"enum=nftables,enum=iptables,enum=ipvs,enum=none,default=nftables"`
	// Serve kube-proxy's metrics on all addresses of each node, on port 10249 without authentication. Managed firewalls open that port to the cluster's hosts. Default false.
	ExposeKubeProxyMetrics bool `json:"exposeKubeProxyMetrics,omitempty"`
	// DNS domain of the cluster. Default cluster.local.
	ClusterDomain string `json:"clusterDomain,omitempty" jsonschema:"default=cluster.local"`
	// Upstream name servers for CoreDNS. Default: the host's name servers.
	UpstreamDNS []string `json:"upstreamDNS,omitempty"`
	// MTU of pod interfaces. Not valid with cni: none. After a change, reboot the nodes. Default: the MTU of the host's interface minus 50 (with IPv6: 70).
	MTU int `json:"mtu,omitempty" jsonschema:"minimum=576,maximum=65000"`
	// UDP port of the VXLAN tunnels. Not valid with cni: none. Change it where the network drops 8472, as VMware NSX does. A change interrupts pod traffic between nodes until "up" has restarted the CNI on all of them. Default 8472 (Calico: 4789).
	VXLANPort int `json:"vxlanPort,omitempty" jsonschema:"minimum=1024,maximum=29999"`
	// Addresses or CIDRs, besides those of the nodes, that may send to flannel's VXLAN port. With other CNIs, the filter blocks only pods. With both 0.0.0.0/0 and ::/0, nodes have no filter. Other firewalls need their own rules. Not valid with Calico.
	TunnelPeers []string `json:"tunnelPeers,omitempty"`

	// EnforcementPending is set for a run that must not yet enforce NetworkPolicies by default in every kube-proxy mode.
	EnforcementPending bool `json:"-"`
}

// Etcd configures the topology, settings and backups of etcd.
type Etcd struct {
	// Number of dedicated etcd hosts to create. Not valid with the ssh provider. By default, etcd runs on the control-plane hosts.
	Replicas int `json:"replicas,omitempty" jsonschema:"enum=1,enum=3,enum=5"`
	// Existing dedicated etcd hosts (1, 3 or 5). Only for the ssh provider. They do not become Kubernetes nodes.
	Hosts []Host `json:"hosts,omitempty"`
	// Use an existing etcd cluster that clusterctl does not manage.
	External *ExternalEtcd `json:"external,omitempty"`
	// Extra etcd flags, without leading dashes.
	Args map[string]string `json:"args,omitempty" sensitive:"text"`
	// Space quota of the database, such as 8Gi. Default 8Gi.
	Quota string `json:"quota,omitempty" jsonschema:"default=8Gi"`
	// Interval between automatic backups on each etcd host, or never. A restore test runs nightly. Default 1h.
	BackupEvery string `json:"backupEvery,omitempty" jsonschema:"default=1h"`
	// How long backups are kept on the etcd hosts, in the state directory and in backupBucket.
	BackupRetention BackupRetention `json:"backupRetention,omitempty"`
	// S3-compatible bucket that receives a copy of each "etcd backup".
	BackupBucket *Bucket `json:"backupBucket,omitempty"`
	// Upload each automatic backup to backupBucket, encrypted for state.ageRecipients.
	BackupUpload *BackupUpload `json:"backupUpload,omitempty"`
}

// ExternalEtcd is an etcd cluster that clusterctl does not manage.
type ExternalEtcd struct {
	// Client URLs, as https://HOST:2379. Every control-plane host must be able to reach all of them.
	Endpoints []string `json:"endpoints"`
	// PEM CA certificate that verifies the etcd servers. Relative to the spec file.
	CAFile string `json:"caFile"`
	// PEM client certificate for the API servers. Relative to the spec file.
	CertFile string `json:"certFile"`
	// Unencrypted PEM private key for certFile. Relative to the spec file.
	KeyFile string `json:"keyFile" sensitive:"secret"`
	// Key prefix. Clusters that share an etcd need different prefixes. Immutable. Default: /clusterctl/ followed by the cluster name.
	Prefix string `json:"prefix,omitempty" jsonschema:"pattern=^(/[A-Za-z0-9._-]+)+$"`
}

// PKI configures keys and certificates.
type PKI struct {
	// Key algorithm: ecdsa (P-256) or rsa (3072). Default ecdsa.
	Algorithm string `json:"algorithm,omitempty" jsonschema:"enum=ecdsa,enum=rsa,default=ecdsa"`
	// Validity period of newly issued certificates. Default 8760h (one year).
	CertificateValidityPeriod string `json:"certificateValidityPeriod,omitempty" jsonschema:"default=8760h"`
	// Number of pre-issued renewals for each certificate on a host. Each one extends the time that a cluster can run unattended by one half to two thirds of the validity period, until the CAs expire. Default 1.
	Successors int `json:"successors,omitempty" jsonschema:"minimum=1,maximum=20"`
	// Custom CAs. clusterctl generates any CA that is not set here.
	Authorities Authorities `json:"authorities,omitempty"`
}

// Authorities lists custom CAs.
type Authorities struct {
	// CA for the API server, nodes and users.
	Cluster *Authority `json:"cluster,omitempty"`
	// CA for etcd members and clients.
	Etcd *Authority `json:"etcd,omitempty"`
	// CA for the API aggregation layer. Must differ from the cluster CA.
	FrontProxy *Authority `json:"frontProxy,omitempty"`
}

// Authority is a custom CA. Its files are read at cluster creation and at CA rotation. The key is copied to the state unless signCommand is set.
type Authority struct {
	// PEM CA certificate, followed by its issuer chain. Relative to the spec file.
	CertPath string `json:"certPath"`
	// Unencrypted PEM private key of the CA. Relative to the spec file.
	KeyPath string `json:"keyPath,omitempty" sensitive:"secret"`
	// Command and arguments that sign with an external key, such as one in an HSM. An alternative to keyPath. The command reads the input of the PKCS #11 ECDSA or RSA-PKCS mechanism from stdin and writes the signature to stdout. The key is never stored in the state or on a host.
	SignCommand []string `json:"signCommand,omitempty" sensitive:"text"`
}

// HostSettings configures host preparation and preflight checks.
type HostSettings struct {
	// disable turns swap off now and at boot, allow lets the kubelet run with it. Default disable (local provider: allow).
	Swap string `json:"swap,omitempty" jsonschema:"enum=disable,enum=allow,default=disable"`
	// HTTP proxy for image pulls, such as http://proxy.corp.example:3128. Cluster addresses, noProxy and the mirrors in spec.registries bypass it. A server that is the registry itself does not, unless its useProxy is false. Default: the proxy configured for the host's services.
	ImageProxy string `json:"imageProxy,omitempty" jsonschema:"pattern=^https?://[^ /?#@]+/?$"`
	// PEM file with a CA certificate that verifies the proxy for image pulls, or the certificates that it presents for registries. It is trusted in addition to the host's CAs. Relative to the spec file.
	ImageProxyCAPath string `json:"imageProxyCAPath,omitempty"`
	// Further destinations that hosts reach without a proxy: host names (which include their subdomains), IP addresses, either with a port, CIDRs, or "*" for all. They apply to image pulls, bundle downloads, backup uploads and the cloud controller.
	NoProxy []string `json:"noProxy,omitempty"`
	// Factor for the time limits of clusterctl, of the systemd units and of leader election, for slow hosts. Default 1.
	TimeoutScale int `json:"timeoutScale,omitempty" jsonschema:"minimum=1,maximum=100"`
	// manage opens the cluster's ports on hosts that run firewalld; ignore leaves firewalld unchanged. Default manage, unless an older cluster has kept ignore.
	Firewalld string `json:"firewalld,omitempty" jsonschema:"enum=manage,enum=ignore"`
	// manage opens the cluster's ports and pod traffic on hosts with an enabled ufw; ignore leaves ufw unchanged. Default manage, unless an older cluster has kept ignore.
	UFW string `json:"ufw,omitempty" jsonschema:"enum=manage,enum=ignore"`
	// Which hosts a managed firewalld or ufw admits to etcd's ports 2379 and 2380: controlPlane admits control-plane and etcd hosts, cluster also admits workers and pods. Default controlPlane.
	EtcdClients string `json:"etcdClients,omitempty" jsonschema:"enum=controlPlane,enum=cluster"`
	// manage labels the cluster's files and confines pods on hosts with SELinux and a container policy; ignore does neither. Default manage, unless an older cluster has kept ignore.
	SELinux string `json:"selinux,omitempty" jsonschema:"enum=manage,enum=ignore"`
	// Preflight checks to skip in every run, as NAME or NAME:HOST. Their errors become warnings, and runs do not print their warnings.
	IgnorePreflight []string `json:"ignorePreflight,omitempty"`

	HostConfig `json:",inline"`
}

// UpgradePolicy configures rolling upgrades and restarts.
type UpgradePolicy struct {
	// Number or percentage of workers to restart at a time. At least one worker is restarted; in a pool with several workers, at least one stays available. Default 10%.
	MaxUnavailable string `json:"maxUnavailable,omitempty" jsonschema:"pattern=^[1-9][0-9]*%?$,default=10%"`
	// Time limit for draining a node. A terminating pod gets its grace period in addition. Default 5m.
	DrainTimeout string `json:"drainTimeout,omitempty" jsonschema:"default=5m"`
	// Longest termination grace period that a drain gives a pod. The kubelet kills the pod after it. Default: no limit.
	MaxGracePeriod string `json:"maxGracePeriod,omitempty"`
	// Action when a drain times out: stop the run, skip the node, or delete the pods regardless of PodDisruptionBudgets. Default stop.
	StuckBudget string `json:"stuckBudget,omitempty" jsonschema:"enum=stop,enum=skip,enum=delete,default=stop"`
	// How long the workloads of a node may take to become ready again before the next node is disrupted. 0s turns the wait off. Default 10m. At the limit, the run stops.
	WorkloadTimeout string `json:"workloadTimeout,omitempty"`
	// Whether a drain starts the replacement of a Deployment's pod before the eviction, if the Deployment would otherwise be down or its PodDisruptionBudget needs another replica. Default true.
	Surge *bool `json:"surge,omitempty"`
	// Whether that extra replica may satisfy the PodDisruptionBudget of a pod with an emptyDir or a writable hostPath, whose data the replacement lacks. Default false.
	SurgeWithLocalData bool `json:"surgeWithLocalData,omitempty"`
	// Conditions that must hold before each node is disrupted.
	Checks []RolloutCheck `json:"checks,omitempty"`
	// Pods that may finish after their node is cordoned, before the drain evicts any pod.
	WaitForPods []PodWait `json:"waitForPods,omitempty"`
	// Commands to run before each drain and after each uncordon.
	Hooks Hooks `json:"hooks,omitempty"`
	// Whether one host tests a change of spec.registries, the image proxy or the containerd version first, and rolls it back if an image in use no longer resolves. Default true.
	TestImagePulls *bool `json:"testImagePulls,omitempty"`
	// Keep a minor upgrade reversible. The new control plane emulates the previous minor version, and etcd and the nodes are not upgraded. To finalize the upgrade, set this to false and run up. Default false.
	Emulate bool `json:"emulate,omitempty"`
}

// State configures storage for the cluster's keys, certificates and journal.
type State struct {
	// Encrypt the state's secrets with age for these recipients: X25519 keys (age1...) or SSH public keys (ssh-ed25519, ssh-rsa). Decryption requires a matching private key in CLUSTERCTL_AGE_IDENTITY. Must not be empty if set.
	AgeRecipients []string `json:"ageRecipients,omitempty" omitted:"store the keys unencrypted"`
	// Store the state in an S3-compatible bucket, to share it between operators and CI jobs.
	S3 *Bucket `json:"s3,omitempty"`
	// Allow unencrypted keys in state.s3 and unencrypted snapshots in etcd.backupBucket, and allow a run with --yes to remove the encryption. Read access to the state then gives full control of the cluster.
	Unencrypted bool `json:"unencrypted,omitempty"`
}

// Bucket is a location in an S3-compatible bucket. Credentials come from the environment or ~/.aws.
type Bucket struct {
	// Name of the bucket, which must exist.
	Bucket string `json:"bucket"`
	// Object name prefix. Default: clusterctl/NAME for state and clusterctl-backups/NAME for backups, where NAME is the cluster name.
	Prefix string `json:"prefix,omitempty"`
	// URL of the S3 endpoint. An http URL disables TLS. Default https://s3.amazonaws.com.
	Endpoint string `json:"endpoint,omitempty" jsonschema:"default=https://s3.amazonaws.com"`
	// PEM file with a CA certificate that verifies the endpoint, in addition to the system's CAs. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// Region of the bucket. Default: detected from the endpoint.
	Region string `json:"region,omitempty"`
}
