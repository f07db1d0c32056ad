package spec

import "slices"

// reason explains a managed argument that no spec field replaces. It starts with a colon, or is empty.
func (o OwnedArg) reason() string {
	for _, r := range ownedReasons() {
		if len(o.Instead) == 0 && slices.Contains(r.names, o.Name) {
			return ": " + r.text
		}
	}
	return ""
}

type ownedReason struct {
	text  string
	names []string
}

func ownedReasons() []ownedReason {
	return []ownedReason{
		{"other components and the health checks depend on its value", []string{
			"address", "bind-address", "secure-port", "port", "healthz-*", "healthz-bind-address", "healthz-port", "master", "cluster-dns",
			"listen-client-urls", "listen-client-http-urls", "listen-peer-urls", "enable-grpc-gateway", "egress-selector-config-file"}},
		{"the value is derived from the host's name and address", []string{
			"advertise-address", "advertise-client-urls", "initial-advertise-peer-urls", "hostname-override", "node-ip", "name"}},
		{"certificates and keys are issued and rotated according to spec.pki", []string{
			"client-ca-file", "etcd-cafile", "etcd-certfile", "etcd-keyfile", "kubelet-certificate-authority", "kubelet-client-*", "peer-ca-file",
			"proxy-client-*", "requestheader-*", "service-account-key-file", "service-account-signing-*", "service-account-private-key-file",
			"tls-cert-file", "tls-private-key-file", "kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig", "cluster-signing-*",
			"root-ca-file", "bootstrap-kubeconfig", "enable-bootstrap-token-auth", "cert-dir", "rotate-certificates", "rotate-server-certificates",
			"auto-tls", "cert-file", "client-crl-file", "key-file", "peer-auto-tls", "peer-cert-*", "peer-crl-file", "peer-key-file",
			"peer-trusted-ca-file", "trusted-ca-file"}},
		{"every request is already authenticated and authorized, so delete the line", []string{
			"anonymous-auth", "authentication-token-webhook", "authorization-mode", "read-only-port", "client-cert-auth", "peer-client-cert-auth",
			"use-service-account-credentials"}},
		{"authentication is configured in spec.authentication", []string{"authentication-config", "authentication-token-webhook-config-file", "token-auth-file"}},
		{"the value is derived from spec.authorization", []string{"authorization-config"}},
		{"changing service account token settings could break running pods and key rotation", []string{
			"api-audiences", "service-account-max-token-expiration"}},
		{"the value is derived from spec.kubernetes.serviceAccountIssuer", []string{"service-account-issuer", "service-account-jwks-uri"}},
		{"privileged pods are controlled by spec.kubernetes.podSecurity", []string{"allow-privileged"}},
		{"etcd membership and storage are configured in spec.etcd", []string{
			"etcd-prefix", "etcd-servers", "etcd-servers-overrides", "storage-backend", "discovery*", "initial-cluster*", "force-new-cluster"}},
		{"the path is fixed, but you can mount another disk there after you have copied the data to it", []string{"audit-log-path", "data-dir", "wal-dir"}},
		{"a different configuration file would override the managed settings", []string{"config", "config-file"}},
		{"only one instance of the component may be active at a time", []string{"leader-elect"}},
		{"the value is derived from spec.network", []string{"allocate-node-cidrs"}},
		{"the value is derived from metadata.name", []string{"cluster-name"}},
		{"the value is derived from spec.provider", []string{"cloud-provider", "provider-id"}},
		{"the value is derived from the container runtime", []string{
			"cgroup-driver", "cgroups-per-qos", "container-runtime-endpoint", "containerd", "image-service-endpoint", "pod-infra-container-image", "runtime-cgroups"}},
	}
}
