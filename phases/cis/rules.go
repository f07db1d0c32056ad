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
		{number: "1.1.1", text: "only root reads the API server's unit", plane: closed(0o600, units+api+".service")},
		{number: "1.1.2", text: "the API server's unit belongs to root", plane: owned("root:root", units+api+".service")},
		{number: "1.1.3", text: "only root reads the controller manager's unit", plane: closed(0o600, units+controllers+".service")},
		{number: "1.1.4", text: "the controller manager's unit belongs to root", plane: owned("root:root", units+controllers+".service")},
		{number: "1.1.5", text: "only root reads the scheduler's unit", plane: closed(0o600, units+scheduler+".service")},
		{number: "1.1.6", text: "the scheduler's unit belongs to root", plane: owned("root:root", units+scheduler+".service")},
		{number: "1.1.7", text: "only root reads etcd's unit", etcd: closed(0o600, units+"etcd.service")},
		{number: "1.1.8", text: "etcd's unit belongs to root", etcd: owned("root:root", units+"etcd.service")},
		{number: "1.1.9", text: "only root reads the pod network's files", plane: closed(0o600, cni...)},
		{number: "1.1.10", text: "the pod network's files belong to root", plane: owned("root:root", cni...)},
		{number: "1.1.11", text: "only its owner reads etcd's data", etcd: closed(0o700, components.EtcdDataDir)},
		{number: "1.1.12", text: "etcd's data belongs to a user of its own", etcd: owned("etcd:etcd", components.EtcdDataDir)},
		{number: "1.1.13", text: "only root reads an administrator's login", plane: closed(0o600, configs+"*admin.conf")},
		{number: "1.1.14", text: "an administrator's login belongs to root", plane: owned("root:root", configs+"*admin.conf")},
		{number: "1.1.15", text: "only root reads the scheduler's login", plane: closed(0o600, configs+"scheduler.conf")},
		{number: "1.1.16", text: "the scheduler's login belongs to root", plane: owned("root:root", configs+"scheduler.conf")},
		{number: "1.1.17", text: "only root reads the controller manager's login", plane: closed(0o600, configs+"controller-manager.conf")},
		{number: "1.1.18", text: "the controller manager's login belongs to root", plane: owned("root:root", configs+"controller-manager.conf")},
		{number: "1.1.19", text: "keys and certificates belong to root", plane: owned("root:root", components.PKIDir, pki)},
		{number: "1.1.20", text: "only root writes certificates", plane: closed(0o644, pki)},
		{number: "1.1.21", text: "only root reads keys", plane: closed(0o600, pki+"*.key", pki+"*.pem", pki+"*/*.key", pki+"*/*.pem")},

		{number: "1.2.1", text: "nobody unknown gets further than the health endpoints", plane: onlyHealth},
		{number: "1.2.2", text: "no tokens are in a file", plane: unset(api, "token-auth-file")},
		{number: "1.2.3", text: "no Service takes addresses that are for others", plane: lists(api, "enable-admission-plugins", "DenyServiceExternalIPs")},
		{number: "1.2.4", text: "the API server has a certificate for kubelets", plane: set(api, "kubelet-client-certificate", "kubelet-client-key")},
		{number: "1.2.5", text: "the API server checks kubelets' certificates", plane: set(api, "kubelet-certificate-authority")},
		{number: "1.2.6", text: "not everything is allowed", plane: lacks(api, "authorization-mode", "AlwaysAllow")},
		{number: "1.2.7", text: "nodes reach only what is theirs", plane: mode("Node")},
		{number: "1.2.8", text: "roles decide about everything else", plane: mode("RBAC")},
		{number: "1.2.9", text: "events are limited", plane: lists(api, "enable-admission-plugins", "EventRateLimit")},
		{number: "1.2.10", text: "not everything is admitted", plane: lacks(api, "enable-admission-plugins", "AlwaysAdmit")},
		{number: "1.2.11", text: "images are asked for again for each pod", none: "the cluster's own images come with the bundle and are in no registry"},
		{number: "1.2.12", text: "pods have accounts", plane: lacks(api, "disable-admission-plugins", "ServiceAccount")},
		{number: "1.2.13", text: "nothing is made in namespaces that go", plane: lacks(api, "disable-admission-plugins", "NamespaceLifecycle")},
		{number: "1.2.14", text: "nodes change only what is theirs", plane: lists(api, "enable-admission-plugins", "NodeRestriction")},
		{number: "1.2.15", text: "the API server shows no profiles", plane: is(api, "profiling", "false")},
		{number: "1.2.16", text: "there is an audit log", plane: set(api, "audit-log-path")},
		{number: "1.2.17", text: "the audit log is kept for 30 days", plane: atLeast(api, "audit-log-maxage", 30)},
		{number: "1.2.18", text: "the audit log has 10 files", plane: atLeast(api, "audit-log-maxbackup", 10)},
		{number: "1.2.19", text: "each file of the audit log has 100 MB", plane: atLeast(api, "audit-log-maxsize", 100)},
		{number: "1.2.20", text: "requests end in time", plane: isNot(api, "request-timeout", "0", "0s")},
		{number: "1.2.21", text: "a deleted account's tokens end with it", plane: isNot(api, "service-account-lookup", "false")},
		{number: "1.2.22", text: "accounts have a key of their own", plane: set(api, "service-account-key-file")},
		{number: "1.2.23", text: "the API server has a certificate for etcd", plane: set(api, "etcd-certfile", "etcd-keyfile")},
		{number: "1.2.24", text: "the API server has a certificate to serve with", plane: set(api, "tls-cert-file", "tls-private-key-file")},
		{number: "1.2.25", text: "the API server checks clients' certificates", plane: set(api, "client-ca-file")},
		{number: "1.2.26", text: "the API server checks etcd's certificate", plane: set(api, "etcd-cafile")},
		{number: "1.2.27", text: "Secrets are encrypted in etcd", plane: set(api, "encryption-provider-config")},
		{number: "1.2.28", text: "Secrets are encrypted by a strong provider", plane: encrypts},
		{number: "1.2.29", text: "connections to the API are strong", plane: strongServer},
		{number: "1.2.30", text: "tokens end when they say so", plane: is(api, "service-account-extend-token-expiration", "false")},

		{number: "1.3.1", text: "pods that have ended are removed", plane: set(controllers, "terminated-pod-gc-threshold")},
		{number: "1.3.2", text: "the controller manager shows no profiles", plane: is(controllers, "profiling", "false")},
		{number: "1.3.3", text: "each controller has an account of its own", plane: is(controllers, "use-service-account-credentials", "true")},
		{number: "1.3.4", text: "the controller manager signs accounts' tokens", plane: set(controllers, "service-account-private-key-file")},
		{number: "1.3.5", text: "pods can check the API's certificate", plane: set(controllers, "root-ca-file")},
		{number: "1.3.6", text: "kubelets' certificates can be renewed", plane: lacks(controllers, "feature-gates", "RotateKubeletServerCertificate=false")},
		{number: "1.3.7", text: "the controller manager listens on the loopback", plane: is(controllers, "bind-address", "127.0.0.1")},

		{number: "1.4.1", text: "the scheduler shows no profiles", plane: is(scheduler, "profiling", "false")},
		{number: "1.4.2", text: "the scheduler listens on the loopback", plane: is(scheduler, "bind-address", "127.0.0.1")},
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
		{number: "2.1", text: "etcd serves with a certificate", etcd: set(etcd, "cert-file", "key-file")},
		{number: "2.2", text: "etcd checks clients' certificates", etcd: is(etcd, "client-cert-auth", "true")},
		{number: "2.3", text: "etcd has no certificate that it has made up", etcd: isNot(etcd, "auto-tls", "true")},
		{number: "2.4", text: "members have certificates", etcd: set(etcd, "peer-cert-file", "peer-key-file")},
		{number: "2.5", text: "members check each other's certificates", etcd: is(etcd, "peer-client-cert-auth", "true")},
		{number: "2.6", text: "members have no certificates that they have made up", etcd: isNot(etcd, "peer-auto-tls", "true")},
		{number: "2.7", text: "etcd has an authority of its own", etcd: is(etcd, "trusted-ca-file", components.EtcdCAPath)},
	}
}

const logins remedy.Text = "name your provider of logins there (docs/guides/access.md)"

// settingRules are about how people log in, and what is written down about them.
func settingRules() []rule {
	const api = "kube-apiserver"
	return []rule{
		{number: "3.1.1", text: "people log in without certificates of the cluster", cluster: hasIssuer, judged: logins},
		{number: "3.1.2", text: "people log in without accounts of pods", cluster: hasIssuer, judged: logins},
		{number: "3.1.3", text: "people log in without tokens for new nodes", plane: isNot(api, "enable-bootstrap-token-auth", "true")},
		{number: "3.2.1", text: "somebody has said what the audit log records", plane: set(api, "audit-policy-file")},
		{number: "3.2.2", text: "the audit log has what matters, and no secret", plane: is(api, "audit-policy-file", configs+"audit-policy.yaml")},
	}
}

func workerRules() []rule {
	const kube = "kubelet"
	yes := equal(true)
	return []rule{
		{number: "4.1.1", text: "only root reads the kubelet's unit", host: closed(0o600, units+"kubelet.service")},
		{number: "4.1.2", text: "the kubelet's unit belongs to root", host: owned("root:root", units+"kubelet.service")},
		{number: "4.1.3", text: "only root reads the service proxy's login", host: closed(0o600, configs+"kube-proxy.conf")},
		{number: "4.1.4", text: "the service proxy's login belongs to root", host: owned("root:root", configs+"kube-proxy.conf")},
		{number: "4.1.5", text: "only root reads the kubelet's login", host: closed(0o600, configs+"kubelet.conf")},
		{number: "4.1.6", text: "the kubelet's login belongs to root", host: owned("root:root", configs+"kubelet.conf")},
		{number: "4.1.7", text: "only root writes the cluster's authority", host: closed(0o644, components.ClusterCAPath)},
		{number: "4.1.8", text: "the cluster's authority belongs to root", host: owned("root:root", components.ClusterCAPath)},
		{number: "4.1.9", text: "only root reads the kubelet's settings", host: closed(0o600, configs+"kubelet-config.yaml")},
		{number: "4.1.10", text: "the kubelet's settings belong to root", host: owned("root:root", configs+"kubelet-config.yaml")},
		{number: "4.1.11", text: "nothing else changes the kubelet's settings", host: unset(kube, "config-dir")},
		{number: "4.2.1", text: "nobody unknown asks the kubelet", host: kubelet(equal(false), "authentication", "anonymous", "enabled")},
		{number: "4.2.2", text: "the API server decides who may ask the kubelet", host: kubelet(equal("Webhook"), "authorization", "mode")},
		{number: "4.2.3", text: "the kubelet checks clients' certificates", host: kubelet(there, "authentication", "x509", "clientCAFile")},
		{number: "4.2.4", text: "the kubelet has no port without a login", host: kubelet(func(v any) bool { return v == nil || v == 0.0 }, "readOnlyPort")},
		{number: "4.2.5", text: "idle connections to the kubelet end", host: kubelet(notEqual("0s"), "streamingConnectionIdleTimeout")},
		{number: "4.2.6", text: "the kubelet keeps its packet rules", host: iptablesKept},
		{number: "4.2.7", text: "nodes have their hosts' names", none: "the spec names hosts, and a certificate holds each to its name"},
		{number: "4.2.8", text: "events are recorded", host: kubelet(there, "eventRecordQPS")},
		{number: "4.2.9", text: "the kubelet has a certificate to serve with", host: kubelet(there, "tlsCertFile")},
		{number: "4.2.10", text: "the kubelet's login is renewed", none: "each host has its next certificates in store and changes them over itself"},
		{number: "4.2.11", text: "the kubelet's certificate is renewed", none: "as 4.2.10"},
		{number: "4.2.12", text: "connections to the kubelet are strong", host: kubelet(strong, "tlsCipherSuites")},
		{number: "4.2.13", text: "pods cannot use up all processes", host: kubelet(positive, "podPidsLimit")},
		{number: "4.2.14", text: "pods are kept from rare system calls", host: kubelet(yes, "seccompDefault")},
		{number: "4.3.1", text: "the service proxy's metrics stay on the host", host: proxyNear},
	}
}

// iptablesKept: where another program writes the rules there are none to keep.
func iptablesKept(h Host) string {
	if mode, _ := h.proxy["mode"].(string); h.proxy == nil || mode == "nftables" {
		return ""
	}
	return kubelet(notEqual(false), "makeIPTablesUtilChains")(h)
}
