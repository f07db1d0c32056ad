package spec

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

func (v *validator) checkKubernetes() {
	path := at("kubernetes", "version")
	if version := v.c.Spec.Kubernetes.Version; !regexp.MustCompile(versionPattern).MatchString(version) {
		v.add(path, "must be x.y.z, got "+version, nil)
	}
}

// Bounds of etcd's space quota: below, a new cluster's own objects may not fit; above, a member
// takes too long to restart and to catch up. etcd's documentation (System limits) suggests at
// most 8 GiB.
const (
	minQuota = 256 << 20
	maxQuota = 64 << 30
)

func (v *validator) checkEtcd() {
	path := at("etcd", "quota")
	text := v.c.Spec.Etcd.Quota
	q, err := resource.ParseQuantity(text)
	switch {
	case err != nil:
		v.add(path, fmt.Sprintf("must be a size such as 8Gi, got %q", text), nil)
	case q.Value() < minQuota:
		v.add(path, fmt.Sprintf("%s (%d bytes) is below the minimum of 256Mi", text, q.Value()), remedy.Do("use a size such as 8Gi"))
	case q.Value() > maxQuota:
		v.add(path, fmt.Sprintf("%s exceeds the maximum of 64Gi: etcd takes too long to restart with a larger database", text), remedy.Do("use a size such as 8Gi"))
	}
}

// EtcdQuota is the space quota of an etcd member in bytes.
func (c *Cluster) EtcdQuota() int64 {
	q, err := resource.ParseQuantity(c.Spec.Etcd.Quota)
	if err != nil {
		return 0
	}
	return q.Value()
}

func (v *validator) checkPreflight() {
	known := preflightNames()
	for i, value := range v.c.Spec.Host.IgnorePreflight {
		name, target, limited := strings.Cut(value, targetSeparator)
		if name == OwnerCheck {
			v.add(at("host", "ignorePreflight").Index(i), "the \"identity\" check cannot be ignored: it prevents overwriting the keys on a host that belongs to another cluster", nil)
			continue
		}
		if !slices.Contains(known, name) {
			v.add(at("host", "ignorePreflight").Index(i), fmt.Sprintf("unknown preflight check %q", name),
				suggestValue(name, known).Or(remedy.Do("use one of: %s", strings.Join(known, ", "))))
		} else if limited && !isHostTarget(name, target) {
			v.add(at("host", "ignorePreflight").Index(i), fmt.Sprintf("invalid target %q", target), targetAdvice(name))
		}
	}
}

// argumentName is a flag as all components spell it.
var argumentName = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

func (v *validator) checkArguments() {
	k := v.c.Spec.Kubernetes
	v.checkAdmissionArgs(at("kubernetes", "apiServerArgs"), k.APIServerArgs)
	v.checkNodeLabelsArg(at("kubernetes", "kubeletArgs").Key("node-labels"), k.KubeletArgs["node-labels"])
	v.warnAboutKubeletArgs(at("kubernetes", "kubeletArgs"), k.KubeletArgs)
	v.checkArgs(at("kubernetes", "apiServerArgs"), APIServer, k.APIServerArgs)
	v.checkArgs(at("kubernetes", "controllerManagerArgs"), ControllerManager, k.ControllerManagerArgs)
	v.checkArgs(at("kubernetes", "schedulerArgs"), Scheduler, k.SchedulerArgs)
	v.checkArgs(at("kubernetes", "kubeletArgs"), Kubelet, k.KubeletArgs)
	v.checkArgs(at("kubernetes", "kubeProxyArgs"), KubeProxy, k.KubeProxyArgs)
	v.checkKubeProxyArgs(at("kubernetes", "kubeProxyArgs"), k.KubeProxyArgs)
	v.checkArgs(at("etcd", "args"), EtcdMember, v.c.Spec.Etcd.Args)
	every := v.c.Spec.Etcd.BackupEvery
	if d := v.c.BackupEvery(); every != never && (d < minBackup || d > maxBackup) {
		v.add(at("etcd", "backupEvery"), fmt.Sprintf("must be \"never\" or a duration from 1m to 24h (units: h, m, s), got %q", every), nil)
	}
	life := v.c.Spec.PKI.CertificateValidityPeriod
	if d, err := time.ParseDuration(life); err != nil || d < minValidity || d > maxValidity {
		v.add(at("pki", "certificateValidityPeriod"), fmt.Sprintf("must be a duration from 2m to 87600h (10 years), got %q", life), nil)
	}
}

// BackupEvery is the time between two backups of a control plane; zero: it keeps none.
func (c *Cluster) BackupEvery() time.Duration {
	d, _ := time.ParseDuration(c.Spec.Etcd.BackupEvery) // checked when the spec was read
	return d
}

// CertificateValidityPeriod is how long certificates live.
func (c *Cluster) CertificateValidityPeriod() time.Duration {
	d, _ := time.ParseDuration(c.Spec.PKI.CertificateValidityPeriod) // checked when the spec was read
	return d
}

func (v *validator) checkArgs(path *field.Path, component string, args map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(args)) {
		p := path.Key(name)
		plain := strings.ReplaceAll(strings.TrimLeft(name, "-"), "_", "-")
		switch {
		case strings.HasPrefix(name, "-"):
			v.add(p, "a flag name must not start with a dash", remedy.Do("write %s", plain))
		case strings.Contains(name, "="):
			v.add(p, "a flag name must not contain =", remedy.Do("write the flag as NAME: VALUE"))
		case plain != name && argumentName.MatchString(plain):
			// Kubernetes' flags take _ for -, which would let a second spelling past the checks.
			v.add(p, "a flag name must use hyphens instead of underscores", remedy.Do("write %s", plain))
		case !argumentName.MatchString(name):
			v.add(p, fmt.Sprintf("must be a valid %s flag name, got %q", component, name), nil)
		}
		if rule, ok := owner(component, plain); ok {
			v.add(p, cmp.Or(rule.Why, fmt.Sprintf("this %s flag is managed by clusterctl", component)+rule.reason()), rule.Instead)
		}
	}
}

// checkAdmissionArgs keeps the admission plugins on that the cluster's security rests on:
// NodeRestriction bounds what a node's certificate may change, PodSecurity enforces
// spec.kubernetes.podSecurity.
func (v *validator) checkAdmissionArgs(path *field.Path, args map[string]string) {
	const enable, disable = "enable-admission-plugins", "disable-admission-plugins"
	if list, ok := args[enable]; ok && !slices.Contains(strings.Split(list, ","), "NodeRestriction") {
		v.add(path.Key(enable), "must include NodeRestriction, which prevents nodes from modifying each other",
			remedy.Do("write %s", strings.Trim("NodeRestriction,"+list, ",")))
	}
	for plugin := range strings.SplitSeq(args[disable], ",") {
		switch plugin {
		case "NodeRestriction":
			v.add(path.Key(disable), "NodeRestriction must stay enabled: it prevents nodes from modifying each other", nil)
		case "PodSecurity":
			v.add(path.Key(disable), "PodSecurity must stay enabled", remedy.Do("to allow all pods instead, set spec.kubernetes.podSecurity: privileged"))
		}
	}
}

// checkNodeLabelsArg keeps labels of Kubernetes' own domains out of the kubelet's argument: the
// kubelet refuses most of them at start, and the tool sets the others.
func (v *validator) checkNodeLabelsArg(path *field.Path, value string) {
	for pair := range strings.SplitSeq(value, ",") {
		key, _, _ := strings.Cut(pair, "=")
		domain, _, ok := strings.Cut(strings.TrimSpace(key), "/")
		if ok && isKubernetesDomain(domain) {
			v.add(path, fmt.Sprintf("the label %s uses a prefix reserved by Kubernetes", key), remedy.Do("move the label to the labels field of the pool or host"))
		}
	}
}

func isKubernetesDomain(domain string) bool {
	for _, d := range []string{"kubernetes.io", "k8s.io"} {
		if domain == d || strings.HasSuffix(domain, "."+d) {
			return true
		}
	}
	return false
}

// checkKubeProxyArgs refuses what kube-proxy would ignore.
func (v *validator) checkKubeProxyArgs(path *field.Path, args map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(args)) {
		_, inFile := KubeProxyField(name, v.c.Spec.Network.KubeProxy)
		_, ours := owner(KubeProxy, name)
		if argumentName.MatchString(name) && !inFile && !ours && !aboutLogs(name) {
			v.add(path.Key(name), "kube-proxy uses a configuration file and ignores this argument", nil)
		}
	}
}

// Bounds of a certificate's life: the longest is that of the authorities which we make.
const (
	minValidity = 2 * time.Minute
	maxValidity = 10 * 365 * 24 * time.Hour
)

// never switches off what happens from time to time.
const never = "never"

// Bounds of the time between two backups: below, a member does little else; above, a day's work is lost.
const (
	minBackup = time.Minute
	maxBackup = 24 * time.Hour
)

// Bounds of the time that a drain may take: below, no pod ends in an orderly way; above, a stuck
// run looks like a hanging one.
const (
	minDrain = time.Second
	maxDrain = 24 * time.Hour
)

func (v *validator) checkUpgradePolicy() {
	for name, message := range v.c.upgradePolicyProblems() {
		v.add(at("upgradePolicy", name), message, nil)
	}
}

// CheckUpgradePolicy judges the policy of a spec that was changed after it was read.
func (c *Cluster) CheckUpgradePolicy() error {
	var errs []error
	for name, message := range c.upgradePolicyProblems() {
		errs = append(errs, fmt.Errorf("%s: %s", name, message))
	}
	return errors.Join(errs...)
}

// upgradePolicyProblems gives what is wrong, by field.
func (c *Cluster) upgradePolicyProblems() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		p := c.Spec.UpgradePolicy
		if !maxUnavailable.MatchString(p.MaxUnavailable) && !yield("maxUnavailable", fmt.Sprintf("must be a positive number or percentage, such as 2 or 10%%, got %q", p.MaxUnavailable)) {
			return
		}
		if d, err := time.ParseDuration(p.DrainTimeout); err != nil || d < minDrain || d > maxDrain {
			yield("drainTimeout", fmt.Sprintf("must be a duration from 1s to 24h, got %q", p.DrainTimeout))
		}
	}
}

var maxUnavailable = regexp.MustCompile(`^[1-9][0-9]{0,4}%?$`)

// MaxUnavailable is how many workers may be unavailable at the same time, as a number or a percentage.
func (c *Cluster) MaxUnavailable() intstr.IntOrString {
	return intstr.Parse(c.Spec.UpgradePolicy.MaxUnavailable)
}

// DrainTimeout is how long the pods of a node may take to leave it.
func (c *Cluster) DrainTimeout() time.Duration {
	d, _ := time.ParseDuration(c.Spec.UpgradePolicy.DrainTimeout) // checked when the spec was read
	return d
}

// Names of the components that take arguments from the spec.
const (
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
	Scheduler         = "kube-scheduler"
	Kubelet           = "kubelet"
	KubeProxy         = "kube-proxy"
	EtcdMember        = "etcd"
	// CloudControllerManager is the one that the user brings as an image.
	CloudControllerManager = "cloud-controller-manager"
)

// OwnedArg is an argument that the spec may not set, mostly since the tool does.
type OwnedArg struct {
	// Name of the argument without dashes; a * at the end stands for any rest.
	Name string
	// Why says why the spec may not; empty where the tool sets the argument.
	Why string
	// Instead says which field of the spec does what the argument would; may be empty.
	Instead remedy.Steps
}

// OwnedArgs lists the arguments of a component that the tool sets itself. It is empty for a
// component that is not known.
func OwnedArgs(component string) []OwnedArg {
	switch component {
	case APIServer:
		return apiServerOwned()
	case ControllerManager:
		return append(clientOwned(), controllerManagerOwned()...)
	case Scheduler:
		return append(clientOwned(), append(owned("secure-port", "leader-elect"), OwnedArg{Name: "config", Instead: remedy.Do("set spec.kubernetes.schedulerConfigPath")})...)
	case Kubelet:
		return kubeletOwned()
	case KubeProxy:
		return kubeProxyOwned()
	case EtcdMember:
		return etcdOwned()
	case CloudControllerManager:
		return cloudControllerOwned()
	}
	return nil
}

// OwnsArg reports whether the spec cannot set a flag of a component.
func OwnsArg(component, arg string) bool {
	_, owned := owner(component, arg)
	return owned
}

// OwnsKubeletField reports whether the spec cannot set a field of the KubeletConfiguration.
func OwnsKubeletField(name string) bool { return OwnsArg(Kubelet, kubeletFlag(name)) }

// owner finds the entry that says the tool owns the argument.
func owner(component, arg string) (OwnedArg, bool) {
	for _, o := range OwnedArgs(component) {
		if prefix, ok := strings.CutSuffix(o.Name, "*"); ok && strings.HasPrefix(arg, prefix) || o.Name == arg {
			return o, true
		}
	}
	return OwnedArg{}, false
}

func owned(names ...string) []OwnedArg {
	out := make([]OwnedArg, len(names))
	for i, name := range names {
		out[i].Name = name
	}
	return out
}

func apiServerOwned() []OwnedArg {
	return append(owned(
		"advertise-address", "allow-privileged", "anonymous-auth", "api-audiences",
		"audit-log-path", "authentication-config",
		"authentication-token-webhook-config-file", "authorization-config", "authorization-mode",
		"bind-address", "client-ca-file", "egress-selector-config-file",
		"enable-bootstrap-token-auth", "etcd-cafile", "etcd-certfile",
		"etcd-keyfile", "etcd-prefix", "etcd-servers", "etcd-servers-overrides",
		"kubelet-certificate-authority", "kubelet-client-*", "peer-ca-file", "proxy-client-*",
		"requestheader-*", "secure-port", "service-account-issuer", "service-account-jwks-uri", "service-account-key-file",
		"service-account-max-token-expiration", "service-account-signing-*", "storage-backend", "tls-cert-file",
		"tls-private-key-file", "token-auth-file",
	),
		OwnedArg{Name: "oidc-*", Instead: remedy.Do("set spec.authentication.jwt"),
			Why: "this kube-apiserver flag conflicts with the authentication configuration that clusterctl writes"},
		OwnedArg{Name: "admission-control-config-file", Instead: remedy.Do("set spec.kubernetes.podSecurity or spec.kubernetes.admissionConfigPath")},
		OwnedArg{Name: "audit-policy-file", Instead: remedy.Do("set spec.kubernetes.auditPolicyPath")},
		OwnedArg{Name: "encryption-provider-config", Instead: remedy.Do("set spec.kubernetes.encryption")},
		OwnedArg{Name: "encryption-provider-config-automatic-reload", Instead: remedy.Do("set spec.kubernetes.encryption")},
		OwnedArg{Name: "service-cluster-ip-range", Instead: remedy.Do("set spec.network.serviceCIDR")},
		emulatedOwned,
	)
}

var emulatedOwned = OwnedArg{Name: "emulated-version", Instead: remedy.Do("set spec.upgradePolicy.emulate")}

// onlyLoopback is the advice for the flags that say where a component serves its metrics.
var onlyLoopback = remedy.Do("delete the line to serve metrics only on the loopback address").Then("to serve them to other hosts, set spec.controlPlane.exposeMetrics")

// clientOwned is what the controller manager and the scheduler have in common.
func clientOwned() []OwnedArg {
	return append(owned("authentication-kubeconfig", "authorization-kubeconfig", "client-ca-file",
		"kubeconfig", "master", "requestheader-*", "tls-cert-file", "tls-private-key-file"), emulatedOwned,
		OwnedArg{Name: "bind-address", Instead: onlyLoopback})
}

func controllerManagerOwned() []OwnedArg {
	return append(owned(
		"allocate-node-cidrs", "cluster-name", "cluster-signing-*",
		"leader-elect", "root-ca-file", "secure-port", "service-account-private-key-file",
		"use-service-account-credentials",
	),
		OwnedArg{Name: "cluster-cidr", Instead: remedy.Do("set spec.network.podCIDR")},
		OwnedArg{Name: "node-cidr-mask-size", Instead: remedy.Do("set spec.network.nodeMask")},
		OwnedArg{Name: "node-cidr-mask-size-ipv4", Instead: remedy.Do("set spec.network.nodeMask")},
		OwnedArg{Name: "node-cidr-mask-size-ipv6", Instead: remedy.Do("set spec.network.nodeMask, or nodeMaskIPv6 with dual stack")},
		OwnedArg{Name: "service-cluster-ip-range", Instead: remedy.Do("set spec.network.serviceCIDR")},
	)
}

// noStaticPods replaces the kubelet's own settings for static pods.
var noStaticPods = remedy.Do("list the manifests in spec.host.staticPods")

func kubeletOwned() []OwnedArg {
	return append(owned(
		"address", "anonymous-auth", "authentication-token-webhook", "authorization-mode",
		"bootstrap-kubeconfig", "cert-dir", "cgroup-driver", "cgroups-per-qos", "client-ca-file",
		"cloud-provider", "cluster-dns", "container-runtime-endpoint",
		"containerd", "healthz-*", "hostname-override", "image-service-endpoint", "kubeconfig",
		"node-ip", "pod-infra-container-image", "port", "provider-id", "read-only-port",
		"rotate-certificates", "rotate-server-certificates",
		"runtime-cgroups", "tls-cert-file", "tls-private-key-file",
	),
		OwnedArg{Name: "cluster-domain", Instead: remedy.Do("set spec.network.clusterDomain")},
		OwnedArg{Name: "config", Instead: remedy.Do("set spec.kubernetes.kubeletConfig")},
		OwnedArg{Name: "config-dir", Instead: remedy.Do("set spec.kubernetes.kubeletConfig")},
		OwnedArg{Name: "fail-swap-on", Instead: remedy.Do("set spec.host.swap")},
		OwnedArg{Name: "pod-cidr", Instead: remedy.Do("set spec.network.podCIDR")},
		OwnedArg{Name: "pod-manifest-path", Instead: noStaticPods},
		OwnedArg{Name: "root-dir", Instead: remedy.Do("mount another disk at /var/lib/kubelet, or set kubeletDir on the hosts of the ssh provider")},
		OwnedArg{Name: "static-pod-path", Instead: noStaticPods},
		OwnedArg{Name: "register-with-taints", Instead: remedy.Do("set taints on a worker pool in spec.workers")},
	)
}

func kubeProxyOwned() []OwnedArg {
	const exits = "this flag is not allowed, because it makes kube-proxy exit right after it starts"
	return append(owned("bind-address", "config", "healthz-bind-address", "healthz-port",
		"hostname-override", "kubeconfig", "master"),
		OwnedArg{Name: "cleanup", Why: exits},
		OwnedArg{Name: "init-only", Why: exits},
		OwnedArg{Name: "write-config-to", Why: exits},
		OwnedArg{Name: "metrics-port", Instead: remedy.Do("set metrics-bind-address")},
		OwnedArg{Name: "cluster-cidr", Instead: remedy.Do("set spec.network.podCIDR")},
		OwnedArg{Name: "proxy-mode", Instead: remedy.Do("set spec.network.kubeProxy")},
	)
}

func etcdOwned() []OwnedArg {
	return append(owned(
		"advertise-client-urls", "auto-tls", "cert-file", "client-cert-auth", "client-crl-file",
		"config-file", "data-dir", "discovery*", "enable-grpc-gateway", "force-new-cluster",
		"initial-advertise-peer-urls", "initial-cluster*", "key-file", "listen-client-http-urls",
		"listen-client-urls", "listen-peer-urls", "name", "peer-auto-tls",
		"peer-cert-*", "peer-client-cert-auth", "peer-crl-file", "peer-key-file",
		"peer-trusted-ca-file", "trusted-ca-file", "wal-dir",
	),
		OwnedArg{Name: "quota-backend-bytes", Instead: remedy.Do("set spec.etcd.quota")},
		OwnedArg{Name: "listen-metrics-urls", Instead: onlyLoopback},
	)
}
