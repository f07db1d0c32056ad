package cis

import (
	"clusterctl/components"
	"clusterctl/provision/remedy"
)

// planeRules are those of control planes: files, API server, controllers.
func planeRules() []rule {
	const api, controllers, scheduler = "kube-apiserver", "kube-controller-manager", "kube-scheduler"
	cni := []string{components.CNIConfDir + "/*", "/var/lib/cni/networks/"}
	pki := components.PKIDir + "/"
	return []rule{
		{number: "1.1.1", text: "the API server systemd unit is readable only by root", plane: closed(0o600, units+api+".service")},
		{number: "1.1.2", text: "the API server systemd unit is owned by root", plane: owned("root:root", units+api+".service")},
		{number: "1.1.3", text: "the controller manager systemd unit is readable only by root", plane: closed(0o600, units+controllers+".service")},
		{number: "1.1.4", text: "the controller manager systemd unit is owned by root", plane: owned("root:root", units+controllers+".service")},
		{number: "1.1.5", text: "the scheduler systemd unit is readable only by root", plane: closed(0o600, units+scheduler+".service")},
		{number: "1.1.6", text: "the scheduler systemd unit is owned by root", plane: owned("root:root", units+scheduler+".service")},
		{number: "1.1.7", text: "the etcd systemd unit is readable only by root", etcd: closed(0o600, units+"etcd.service")},
		{number: "1.1.8", text: "the etcd systemd unit is owned by root", etcd: owned("root:root", units+"etcd.service")},
		{number: "1.1.9", text: "CNI files are readable only by root", plane: closed(0o600, cni...)},
		{number: "1.1.10", text: "CNI files are owned by root", plane: owned("root:root", cni...)},
		{number: "1.1.11", text: "the etcd data directory is accessible only to its owner", etcd: closed(0o700, components.EtcdDataDir)},
		{number: "1.1.12", text: "the etcd data directory is owned by a dedicated user", etcd: owned("etcd:etcd", components.EtcdDataDir)},
		{number: "1.1.13", text: "the admin kubeconfig is readable only by root", plane: closed(0o600, configs+"*admin.conf")},
		{number: "1.1.14", text: "the admin kubeconfig is owned by root", plane: owned("root:root", configs+"*admin.conf")},
		{number: "1.1.15", text: "the scheduler kubeconfig is readable only by root", plane: closed(0o600, configs+"scheduler.conf")},
		{number: "1.1.16", text: "the scheduler kubeconfig is owned by root", plane: owned("root:root", configs+"scheduler.conf")},
		{number: "1.1.17", text: "the controller manager kubeconfig is readable only by root", plane: closed(0o600, configs+"controller-manager.conf")},
		{number: "1.1.18", text: "the controller manager kubeconfig is owned by root", plane: owned("root:root", configs+"controller-manager.conf")},
		{number: "1.1.19", text: "keys and certificates are owned by root", plane: owned("root:root", components.PKIDir, pki)},
		{number: "1.1.20", text: "certificates are writable only by root", plane: closed(0o644, pki)},
		{number: "1.1.21", text: "private keys are readable only by root", plane: closed(0o600, pki+"*.key", pki+"*.pem", pki+"*/*.key", pki+"*/*.pem")},

		{number: "1.2.1", text: "anonymous access is limited to health endpoints", plane: onlyHealth},
		{number: "1.2.2", text: "static token authentication is disabled", plane: unset(api, "token-auth-file")},
		{number: "1.2.3", text: "DenyServiceExternalIPs admission is enabled", plane: lists(api, "enable-admission-plugins", "DenyServiceExternalIPs")},
		{number: "1.2.4", text: "the API server has a kubelet client certificate", plane: set(api, "kubelet-client-certificate", "kubelet-client-key")},
		{number: "1.2.5", text: "the API server verifies kubelet certificates", plane: set(api, "kubelet-certificate-authority")},
		{number: "1.2.6", text: "AlwaysAllow authorization is disabled", plane: lacks(api, "authorization-mode", "AlwaysAllow")},
		{number: "1.2.7", text: "Node authorization is enabled", plane: mode("Node")},
		{number: "1.2.8", text: "RBAC authorization is enabled", plane: mode("RBAC")},
		{number: "1.2.9", text: "EventRateLimit admission is enabled", plane: lists(api, "enable-admission-plugins", "EventRateLimit")},
		{number: "1.2.10", text: "AlwaysAdmit admission is disabled", plane: lacks(api, "enable-admission-plugins", "AlwaysAdmit")},
		{number: "1.2.11", text: "AlwaysPullImages admission is enabled", none: "clusterctl does not enable this plugin, because system images are preloaded and cannot be pulled"},
		{number: "1.2.12", text: "ServiceAccount admission is enabled", plane: lacks(api, "disable-admission-plugins", "ServiceAccount")},
		{number: "1.2.13", text: "NamespaceLifecycle admission is enabled", plane: lacks(api, "disable-admission-plugins", "NamespaceLifecycle")},
		{number: "1.2.14", text: "NodeRestriction admission is enabled", plane: lists(api, "enable-admission-plugins", "NodeRestriction")},
		{number: "1.2.15", text: "API server profiling is disabled", plane: is(api, "profiling", "false")},
		{number: "1.2.16", text: "audit logging is enabled", plane: set(api, "audit-log-path")},
		{number: "1.2.17", text: "audit logs are retained for at least 30 days", plane: atLeast(api, "audit-log-maxage", 30)},
		{number: "1.2.18", text: "at least 10 audit log files are retained", plane: atLeast(api, "audit-log-maxbackup", 10)},
		{number: "1.2.19", text: "audit log files rotate at 100 MB or more", plane: atLeast(api, "audit-log-maxsize", 100)},
		{number: "1.2.20", text: "API requests have a timeout", plane: isNot(api, "request-timeout", "0", "0s")},
		{number: "1.2.21", text: "service account token lookup is enabled", plane: isNot(api, "service-account-lookup", "false")},
		{number: "1.2.22", text: "service accounts use a dedicated signing key", plane: set(api, "service-account-key-file")},
		{number: "1.2.23", text: "the API server has an etcd client certificate", plane: set(api, "etcd-certfile", "etcd-keyfile")},
		{number: "1.2.24", text: "the API server has a serving certificate", plane: set(api, "tls-cert-file", "tls-private-key-file")},
		{number: "1.2.25", text: "the API server verifies client certificates", plane: set(api, "client-ca-file")},
		{number: "1.2.26", text: "the API server verifies etcd certificates", plane: set(api, "etcd-cafile")},
		{number: "1.2.27", text: "Secrets are encrypted in etcd", plane: set(api, "encryption-provider-config")},
		{number: "1.2.28", text: "Secrets use a strong encryption provider", plane: encrypts},
		{number: "1.2.29", text: "the API server uses strong TLS ciphers", plane: strongServer},
		{number: "1.2.30", text: "service account token expiration is not extended", plane: is(api, "service-account-extend-token-expiration", "false")},

		{number: "1.3.1", text: "terminated pods are garbage collected", plane: set(controllers, "terminated-pod-gc-threshold")},
		{number: "1.3.2", text: "controller manager profiling is disabled", plane: is(controllers, "profiling", "false")},
		{number: "1.3.3", text: "each controller uses a dedicated service account", plane: is(controllers, "use-service-account-credentials", "true")},
		{number: "1.3.4", text: "the controller manager has a service account signing key", plane: set(controllers, "service-account-private-key-file")},
		{number: "1.3.5", text: "the controller manager publishes the root CA", plane: set(controllers, "root-ca-file")},
		{number: "1.3.6", text: "kubelet serving certificate rotation is allowed", plane: lacks(controllers, "feature-gates", "RotateKubeletServerCertificate=false")},
		{number: "1.3.7", text: "the controller manager binds to localhost", plane: is(controllers, "bind-address", "127.0.0.1")},

		{number: "1.4.1", text: "scheduler profiling is disabled", plane: is(scheduler, "profiling", "false")},
		{number: "1.4.2", text: "the scheduler binds to localhost", plane: is(scheduler, "bind-address", "127.0.0.1")},
	}
}

// unset wants a flag not to be there.
func unset(unit, flag string) func(Host) string {
	return func(h Host) string {
		if value, there := h.flags[unit][flag]; there {
			return unit + " has --" + flag + "=" + value
		}
		return ""
	}
}

func etcdRules() []rule {
	const etcd = "etcd"
	return []rule{
		{number: "2.1", text: "etcd has a serving certificate", etcd: set(etcd, "cert-file", "key-file")},
		{number: "2.2", text: "etcd verifies client certificates", etcd: is(etcd, "client-cert-auth", "true")},
		{number: "2.3", text: "etcd auto-tls is disabled", etcd: isNot(etcd, "auto-tls", "true")},
		{number: "2.4", text: "etcd has peer certificates", etcd: set(etcd, "peer-cert-file", "peer-key-file")},
		{number: "2.5", text: "etcd verifies peer certificates", etcd: is(etcd, "peer-client-cert-auth", "true")},
		{number: "2.6", text: "etcd peer-auto-tls is disabled", etcd: isNot(etcd, "peer-auto-tls", "true")},
		{number: "2.7", text: "etcd has a dedicated CA", etcd: is(etcd, "trusted-ca-file", components.EtcdCAPath)},
	}
}

var logins = remedy.Do("configure your OIDC provider (docs/guides/access.md)")

// settingRules are about how people log in, and what is written down about them.
func settingRules() []rule {
	const api = "kube-apiserver"
	return []rule{
		{number: "3.1.1", text: "users do not authenticate with client certificates", cluster: hasIssuer, judged: logins},
		{number: "3.1.2", text: "users do not authenticate with service account tokens", cluster: hasIssuer, judged: logins},
		{number: "3.1.3", text: "users do not authenticate with bootstrap tokens", plane: isNot(api, "enable-bootstrap-token-auth", "true")},
		{number: "3.2.1", text: "an audit policy is configured", plane: set(api, "audit-policy-file")},
		{number: "3.2.2", text: "the audit policy covers security events and omits secrets", plane: is(api, "audit-policy-file", configs+"audit-policy.yaml")},
	}
}

func workerRules() []rule {
	const kube = "kubelet"
	yes := equal(true)
	return []rule{
		{number: "4.1.1", text: "the kubelet systemd unit is readable only by root", host: closed(0o600, units+"kubelet.service")},
		{number: "4.1.2", text: "the kubelet systemd unit is owned by root", host: owned("root:root", units+"kubelet.service")},
		{number: "4.1.3", text: "the kube-proxy kubeconfig is readable only by root", host: closed(0o600, configs+"kube-proxy.conf")},
		{number: "4.1.4", text: "the kube-proxy kubeconfig is owned by root", host: owned("root:root", configs+"kube-proxy.conf")},
		{number: "4.1.5", text: "the kubelet kubeconfig is readable only by root", host: closed(0o600, configs+"kubelet.conf")},
		{number: "4.1.6", text: "the kubelet kubeconfig is owned by root", host: owned("root:root", configs+"kubelet.conf")},
		{number: "4.1.7", text: "the cluster CA file is writable only by root", host: closed(0o644, components.ClusterCAPath)},
		{number: "4.1.8", text: "the cluster CA file is owned by root", host: owned("root:root", components.ClusterCAPath)},
		{number: "4.1.9", text: "the kubelet configuration is readable only by root", host: closed(0o600, configs+"kubelet-config.yaml")},
		{number: "4.1.10", text: "the kubelet configuration is owned by root", host: owned("root:root", configs+"kubelet-config.yaml")},
		{number: "4.1.11", text: "the kubelet has no drop-in configuration", host: unset(kube, "config-dir")},
		{number: "4.2.1", text: "kubelet anonymous authentication is disabled", host: kubelet(equal(false), "authentication", "anonymous", "enabled")},
		{number: "4.2.2", text: "the kubelet uses webhook authorization", host: kubelet(equal("Webhook"), "authorization", "mode")},
		{number: "4.2.3", text: "the kubelet verifies client certificates", host: kubelet(there, "authentication", "x509", "clientCAFile")},
		{number: "4.2.4", text: "the kubelet read-only port is disabled", host: kubelet(func(v any) bool { return v == nil || v == 0.0 }, "readOnlyPort")},
		{number: "4.2.5", text: "kubelet streaming connections have an idle timeout", host: kubelet(notEqual("0s"), "streamingConnectionIdleTimeout")},
		{number: "4.2.6", text: "kubelet makeIPTablesUtilChains is enabled", host: iptablesKept},
		{number: "4.2.7", text: "the kubelet does not override the hostname", none: "clusterctl overrides it so that node names match the spec and the kubelet certificates"},
		{number: "4.2.8", text: "the kubelet records events", host: kubelet(there, "eventRecordQPS")},
		{number: "4.2.9", text: "the kubelet has a serving certificate", host: kubelet(there, "tlsCertFile")},
		{number: "4.2.10", text: "kubelet client certificate rotation is enabled", none: "not needed, because clusterctl issues replacement certificates in advance and each host installs them automatically"},
		{number: "4.2.11", text: "kubelet serving certificate rotation is enabled", none: "not needed, because clusterctl issues replacement certificates in advance and each host installs them automatically"},
		{number: "4.2.12", text: "the kubelet uses strong TLS ciphers", host: kubelet(strong, "tlsCipherSuites")},
		{number: "4.2.13", text: "pods have a PID limit", host: kubelet(positive, "podPidsLimit")},
		{number: "4.2.14", text: "the default seccomp profile is applied", host: kubelet(yes, "seccompDefault")},
		{number: "4.3.1", text: "kube-proxy metrics bind to localhost", host: proxyNear},
	}
}

// iptablesKept: where another program writes the rules there are none to keep.
func iptablesKept(h Host) string {
	if mode, _ := h.proxy["mode"].(string); h.proxy == nil || mode == "nftables" {
		return ""
	}
	return kubelet(notEqual(false), "makeIPTablesUtilChains")(h)
}
