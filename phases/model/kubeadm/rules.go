package kubeadm

import (
	"regexp"
	"slices"
	"sync"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// pattern selects differences by their key and their values.
type pattern struct{ key, from, to *regexp.Regexp }

// Expressions for the values of a pattern.
const (
	anything = `.*`
	unset    = ``
)

func when(key, from, to string) pattern {
	whole := func(expression string) *regexp.Regexp { return regexp.MustCompile(`^(?s:` + expression + `)$`) }
	return pattern{whole(key), whole(from), whole(to)}
}

func always(key string) pattern { return when(key, anything, anything) }

func (d difference) matches(p pattern) bool {
	return p.key.MatchString(d.key) && p.from.MatchString(d.from) && p.to.MatchString(d.to)
}

// harmless lists the only differences that are not reported.
var harmless = sync.OnceValue(func() []pattern {
	const pki, controllers = `/etc/kubernetes/pki/.*`, `kube-(controller-manager|scheduler)`
	return []pattern{
		// clusterctl issues certificates from the same CAs, and renews them.
		when(`\S+ --\S*(file|certificate|key)`, pki, pki),
		when(controllers+` --(tls-.*-file|(requestheader-)?client-ca-file)`, unset, pki),
		when(`certificate .*`, unset, anything),
		when(`kubelet tls(Cert|PrivateKey)File`, `(/var/lib/kubelet/pki/kubelet\.(crt|key))?`, anything),
		always(`kubelet (rotateCertificates|serverTLSBootstrap|--bootstrap-kubeconfig)`),
		// The translation carries the content of these files and flags into files of clusterctl.
		always(`kube-apiserver --(admission-control-config-file|audit-(policy|webhook-config)-file|authentication-(config|token-webhook-config-file)|encryption-provider-config|etcd-(ca|cert|key)file)`),
		always(`kube-apiserver --oidc-(issuer-url|client-id|ca-file|(username|groups)-(claim|prefix)|required-claim)`),
		always(`kube-scheduler --config|kubelet --config(-dir)?|containerd --config|kube-proxy (--config|--hostname-override|clientConnection\.kubeconfig)`),
		when(controllers+` --(authentication-|authorization-)?kubeconfig`, unset, anything),
		// These identify the host, which stays the same, or apply only when it first joins.
		always(`etcd --(initial-cluster.*|data-dir)|kube-controller-manager --cluster-name|kubelet (--hostname-override|--node-labels|providerID|registerWithTaints)`),
		when(`kubelet --node-ip|node label clusterctl/pool`, unset, anything),
		// The kubelet's live configuration omits zero values.
		when(`kubelet ((kube|system)Reserved\..*|[a-z]\w*)`, unset, `0|false`),
		// Other settings or checks cover the effect of these.
		always(`kubelet (cgroupDriver|containerRuntimeEndpoint|staticPodPath)|containerd (version|imports|.*\.(SystemdCgroup|registry\.config_path))`),
		always(`kubelet\.service variable KUBELET_\w*ARGS|\S+\.service Service\.(Environment|EnvironmentFile|ExecStart)`),
		// The bundle has its own pause image and runc.
		always(`kubelet --pod-infra-container-image|containerd .*\.(sandbox_image|pinned_images\.sandbox|restrict_oom_score_adj)`),
		when(`containerd .*\.runtimes\.runc\.(options\.BinaryName|runtime_path)`, `(.*/)?(containerd-shim-)?runc(-v2)?`, unset),
		// These only describe how a process is started and supervised.
		always(`\S+ pod\.metadata\.(namespace|creationTimestamp|labels\.(component|tier|k8s-app)|annotations\.(kubeadm\.kubernetes\.io/.*|kubectl\.kubernetes\.io/restartedAt))`),
		always(`\S+ pod\.spec\.(hostNetwork|priority|priorityClassName|securityContext\.seccompProfile\.type|volumes)`),
		always(`\S+ pod\.container\.(name|image|imagePullPolicy|ports|(liveness|readiness|startup)Probe\..*|resources\.requests\..*|volumeMounts)`),
		always(`kube-proxy pod\.spec\.(dnsPolicy|nodeSelector\.kubernetes\.io/os|restartPolicy|schedulerName|serviceAccount(Name)?|terminationGracePeriodSeconds|tolerations)`),
		always(`kube-proxy (variable NODE_NAME|pod\.container\.(securityContext\.privileged|terminationMessage.*))`),
		always(`\S+\.service (Install\..*|Unit\.(Description|Documentation)|\w+\.StartLimit.*|Service\.(Type|Restart|RestartSec|Delegate|KillMode|OOMScoreAdjust|(CPU|Memory)Accounting))`),
		when(`\S+\.service Service\.(TasksMax|Limit(NOFILE|NPROC|CORE))`, `infinity|1048576`, unset),
		when(`\S+\.service Unit\.(After|Wants)`, `((network|network-online|local-fs|time-sync)\.target|(dbus|containerd)\.service| )*`, unset),
		when(`containerd\.service Service\.ExecStartPre`, hidden("-/sbin/modprobe overlay"), unset),
	}
})

// standard lists the differences that clusterctl brings to a cluster with kubeadm's defaults. They are reported apart
// from those of the cluster's own settings.
var standard = sync.OnceValue(func() []pattern {
	return []pattern{
		when(`kube-apiserver --(audit-log-.*|goaway-chance|kubelet-certificate-authority|shutdown-.*|tls-cipher-suites)|etcd --(auto-compaction-.*|watch-progress-notify-interval)|kube-controller-manager --kube-api-.*`, unset, anything),
		when(`kubelet tlsCipherSuites|node label node-role\.kubernetes\.io/.*`, unset, anything),
		when(`\S+ --profiling|kube-apiserver --enable-bootstrap-token-auth`, `true`, `false`),
		when(`kube-apiserver --etcd-servers`, `https://127\.0\.0\.1:2379`, anything),
		when(`kube-apiserver --kubelet-preferred-address-types`, `InternalIP,ExternalIP,Hostname`, anything),
		when(`kube-controller-manager --controllers`, `\*,bootstrapsigner,tokencleaner`, unset),
		when(`etcd --(quota-backend-bytes|watch-progress-notify-interval)`, `2147483648|5s`, anything),
		when(`containerd .*\.(enable_unprivileged_(ports|icmp)|enable_cdi)`, `false`, `true`),
	}
})

// advice is what a user can do about some differences.
type advice struct {
	pattern
	severity finding.Severity
	remedy   remedy.Steps
}

// advices adds remedies, and blocks the differences that would stop something. A difference without a row is still reported.
var advices = sync.OnceValue(func() []advice {
	const blocks, warns = finding.SeverityError, finding.SeverityWarning
	const components = `(etcd|kube-(apiserver|controller-manager|scheduler))`
	return []advice{
		{always(components + ` pod\.(metadata\.name|spec\.(sidecars|initContainers)|\w+\.securityContext\.runAsUser)`), blocks,
			remedy.Do("restore the pod that kubeadm generates, and run any sidecar as a separate static pod")},
		{always(`\S+ hostAlias .*`), blocks, remedy.Do("add the name to /etc/hosts on the host, because the component will run there")},
		{always(`kube-apiserver --tls-sni-cert-key repeated`), blocks, remedy.Do("serve these names with one certificate, because the spec cannot repeat a flag")},
		{always(`containerd --(root|state|address)`), blocks, containerdDirectories},
		{when(`certificate apiserver .*`, anything, unset), blocks, remedy.Do("add the name to spec.controlPlane.certSANs")},
		{when(`registry .*`, hiddenPrefix+anything, unset), blocks, remedy.Do("copy the registry's directory into /etc/containerd/certs.d, because containerd will read no other")},
		{always(`kubelet --root-dir`), blocks, remedy.Do("set the host's kubeletDir in the spec to the directory that its kubelet uses")},
		{when(`static-pod .*`, `.+`, anything), blocks, staticPodCopy},
		{when(`node (label|taint) .*`, `.+`, anything), blocks, contradicts},

		{always(`\S+ --\S+ repeated`), warns, remedy.Do("the last value applies").Then("if the flag takes a list, join the values with commas")},
		{always(components + ` variable .*`), warns, remedy.Do("to keep it, add a drop-in for the component's unit to spec.controlPlane.host.units")},
		{always(`\S+\.service .*`), warns, remedy.Do("to keep it, add a drop-in for the unit to spec.host.units")},
		{when(`containerd [^-].*`, anything, unset), warns, remedy.Do("to keep it, add it to spec.host.containerdDropIns")},
		{always(`registry .*`), warns, remedy.Do("add the missing mirrors to spec.registries")},
		{always(`certificate etcd/.*`), warns, remedy.Do("make etcd's clients use the name or the address of the node")},
		{always(`etcd --listen-metrics-urls|kube-(controller-manager|scheduler) --bind-address`), warns,
			remedy.Do("spec.controlPlane.exposeMetrics sets these listeners together").Then("etcd's metrics need no credentials, so limit port 2381 with a firewall")},
		{when(`kube-apiserver --audit-log-path`, `.+`, anything), warns, remedy.Do("point your log collector at the new file")},
		{when(`kube-apiserver --audit-log-max(age|backup)`, `.+`, anything), warns, remedy.Do("to keep older audit logs, set the flag in spec.kubernetes.apiServerArgs")},
		{always(`kube-apiserver --authentication-token-webhook-version`), warns, remedy.Do("check that the webhook accepts that version")},
		{always(`kube-apiserver --enable-admission-plugins`), warns, remedy.Do("check that no kubelet changes other nodes or sets reserved labels")},
		{always(`kube-controller-manager --allocate-node-cidrs`), warns, remedy.Do("check that your CNI ignores the pod CIDR of a Node").Then("a rollback does not remove it")},
		{always(`kube-controller-manager --cluster-signing-duration`), warns, remedy.Do("request the lifetime in each CertificateSigningRequest")},
		{always(`kubelet address`), warns, remedy.Do("the kubelet will listen on all addresses").Then("limit port 10250 with a firewall")},
		{always(`kubelet readOnlyPort`), warns, remedy.Do("make its clients use the authenticated port 10250")},
	}
})

var (
	containerdDirectories = remedy.Do("drain the node, stop containerd, and restore its default").Then("to keep the images or use another disk, mount that directory at /var/lib/containerd")
	staticPodCopy         = remedy.Do("make the host's staticPods in the spec equal to its files in /etc/kubernetes/manifests")
)

// judge returns the verdict on a difference between a running cluster and its spec.
func judge(d difference) verdict {
	const format = "the adoption changes %s: %s"
	if slices.ContainsFunc(standard(), d.matches) {
		return verdict{finding.SeverityWarning, "%s gets clusterctl's standard settings: %s", nil}
	}
	for _, a := range advices() {
		if d.matches(a.pattern) {
			return verdict{a.severity, format, a.remedy}
		}
	}
	return verdict{finding.SeverityWarning, format, nil}
}
