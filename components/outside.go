package components

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/components/resource"
)

// WebEnvironment returns NO_PROXY for a service that keeps the host's proxy. It is empty if the host has no proxy and there
// are no exceptions. Exceptions are always set, because a drop-in may give the service a proxy.
func (n Node) WebEnvironment(exceptions ...string) []string {
	if !n.Facts.WebProxy && len(n.Spec.Spec.Host.NoProxy)+len(exceptions) == 0 {
		return nil
	}
	return []string{"NO_PROXY=" + strings.Join(append(n.Direct(), exceptions...), ",")}
}

// Direct lists the destinations that bypass any proxy: the host's own exceptions, the cluster and spec.host.noProxy.
func (n Node) Direct() []string {
	network := n.Spec.Spec.Network
	direct := []string{
		"localhost", "127.0.0.1", "169.254.169.254", // the last is a cloud's metadata service
		n.Host.AddressList(), network.PodCIDR, network.ServiceCIDR, ".svc", "." + network.ClusterDomain,
	}
	if n.Facts.NoProxy != "" {
		direct = append([]string{n.Facts.NoProxy}, direct...)
	}
	return append(direct, n.Spec.Spec.Host.NoProxy...)
}

// ExtraCAs returns a file with the certificates in the spec's caPaths, and the environment that makes a Go program trust
// them. The program still reads the system's certificate directories (crypto/x509, root_unix.go). Both results are empty
// if no path is set.
func (n Node) ExtraCAs(path string, caPaths ...string) ([]resource.Resource, []string) {
	var pem [][]byte
	for _, caPath := range slices.Compact(slices.Sorted(slices.Values(caPaths))) {
		if caPath != "" {
			pem = append(pem, n.Texts.File(caPath))
		}
	}
	if len(pem) == 0 {
		return nil, nil
	}
	return []resource.Resource{Public(n.Host.Name, path, bytes.Join(pem, []byte("\n")))}, []string{"SSL_CERT_FILE=" + path}
}

// WebhookConfig returns a webhook's kubeconfig. If caPath is set, its certificates verify the server.
func (t Texts) WebhookConfig(configPath, caPath string) ([]byte, error) {
	if caPath == "" {
		return t.File(configPath), nil
	}
	config, err := clientcmd.Load(t.File(configPath))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", configPath, err)
	}
	for _, server := range config.Clusters {
		server.CertificateAuthorityData, server.InsecureSkipTLSVerify = t.File(caPath), false
	}
	return clientcmd.Write(*config)
}
