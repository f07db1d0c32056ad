package harness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/components"
	"clusterctl/e2e/load"
	"clusterctl/pki"
)

// Client talks to the API as the administrator's kubeconfig says.
func (c *Cluster) Client(t *testing.T) kubernetes.Interface {
	t.Helper()
	cfg, err := clientcmd.BuildConfigFromFlags("", filepath.Join(c.StateDir(), "admin.kubeconfig"))
	if err != nil {
		t.Fatal(err)
	}
	api, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return api
}

// BalancedClient talks to the API as the kubelet of a host does: through the host's own balancer.
func (c *Cluster) BalancedClient(t *testing.T, name string) kubernetes.Interface {
	t.Helper()
	api, err := load.Balanced(filepath.Join(c.StateDir(), "admin.kubeconfig"), c.Host(name))
	if err != nil {
		t.Fatal(err)
	}
	return api
}

// Pods lists the running pods of a label.
func (c *Cluster) Pods(t *testing.T, api kubernetes.Interface, selector string) []corev1.Pod {
	t.Helper()
	list, err := api.CoreV1().Pods("default").List(t.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.Status.Phase != corev1.PodRunning })
}

// Exec runs the test's program in a pod as a client.
func (c *Cluster) Exec(t *testing.T, pod string, args ...string) string {
	t.Helper()
	return strings.TrimSpace(c.Kubectl(t, append([]string{"exec", pod, "--", "/testpod"}, args...)...))
}

// GetAnonymously asks the API server on a host without credentials.
func (c *Cluster) GetAnonymously(ctx context.Context, name, path string) (code int, body string, err error) {
	h, ok := c.hostOf(name)
	if !ok {
		return 0, "", fmt.Errorf("no host %s", name)
	}
	tr := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.authority()}, DisableKeepAlives: true}
	defer tr.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, components.URL("https", h, components.APIServerPort)+path, nil)
	if err != nil {
		return 0, "", err
	}
	res, err := tr.RoundTrip(req)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	return res.StatusCode, string(text), err
}

// hostOf gives the address of a host.
func (c *Cluster) hostOf(name string) (string, bool) {
	inv, _, err := c.State().Inventory()
	if err != nil {
		return "", false
	}
	h, ok := inv.Get(name)
	return h.Address.String(), ok
}

// authority is the cluster's certificate authority, as clients trust it.
func (c *Cluster) authority() *x509.CertPool {
	pool := x509.NewCertPool()
	if s, _, err := c.State().Secrets(); err == nil {
		pool.AppendCertsFromPEM(s.Trusted(pki.ClusterCA))
	}
	return pool
}

// VerifyServingCertificate gives the certificates that a port of a host shows, checked against the cluster's
// authority and the host's names.
func (c *Cluster) VerifyServingCertificate(ctx context.Context, name string, port int) error {
	address, ok := c.hostOf(name)
	if !ok {
		return fmt.Errorf("no host %s", name)
	}
	for _, as := range []string{address, name} {
		d := tls.Dialer{Config: &tls.Config{RootCAs: c.authority(), ServerName: as}}
		conn, err := d.DialContext(ctx, "tcp", components.HostPort(address, port))
		if err != nil {
			return fmt.Errorf("%s as %s: %w", components.HostPort(address, port), as, err)
		}
		_ = conn.Close()
	}
	return nil
}
