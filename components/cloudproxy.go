package components

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/provision/spec"
)

// CloudAPIProxy returns the environment of a container that calls the cloud's API. It is empty if the spec has no apiProxy.
func CloudAPIProxy(s spec.Spec) []corev1.EnvVar {
	cloud := s.Provider.Cloud()
	if cloud == nil || cloud.APIProxy == "" {
		return nil
	}
	return []corev1.EnvVar{{Name: "HTTPS_PROXY", Value: cloud.APIProxy}, {Name: "NO_PROXY", Value: strings.Join(CloudAPIDirect(s), ",")}}
}

// CloudAPIDirect returns the destinations that bypass the proxy of CloudAPIProxy.
func CloudAPIDirect(s spec.Spec) []string {
	direct := []string{"localhost", "127.0.0.1", "169.254.169.254", "metadata.google.internal", s.Network.ServiceCIDR, ".svc", "." + s.Network.ClusterDomain}
	return append(direct, s.Host.NoProxy...)
}

// CloudAPIEnvironment is CloudAPIProxy for a unit. Without apiProxy, the unit keeps the host's proxy.
func (n Node) CloudAPIEnvironment() []string {
	if proxy := n.Spec.Spec.Provider.Cloud().APIProxy; proxy != "" {
		return []string{"HTTPS_PROXY=" + proxy, "NO_PROXY=" + strings.Join(n.Direct(), ",")}
	}
	return n.WebEnvironment()
}
