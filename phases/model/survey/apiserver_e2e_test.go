//go:build e2e

package survey

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/e2e/localtest"
	"clusterctl/phases/clients/kube"
)

// apiServer is etcd and kube-apiserver from the bundle, on loopback and without controllers or nodes.
type apiServer struct {
	address     string
	credentials kube.Credentials
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startAPIServer(t *testing.T) apiServer {
	t.Helper()
	cache, _ := localtest.Tools(t)
	b, err := bundle.Open(filepath.Join(cache, "bundles"), release.Supported()[0], "linux", runtime.GOARCH)
	noError(t, err)
	dir, etcd := t.TempDir(), "http://"+freeAddress(t)
	s := apiServer{freeAddress(t), selfSigned(t)}
	noError(t, os.WriteFile(filepath.Join(dir, "cert"), s.credentials.Cert, 0o600))
	noError(t, os.WriteFile(filepath.Join(dir, "key"), s.credentials.Key, 0o600))
	start := func(artifact string, args ...string) {
		a, ok := b.Artifact(artifact)
		if !ok {
			t.Fatalf("the bundle has no %s", artifact)
		}
		cmd := exec.CommandContext(t.Context(), b.Path(a))
		cmd.Args, cmd.Dir = args, dir
		noError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
	}
	_, port, _ := net.SplitHostPort(s.address)
	start("etcd", "etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd, "--listen-peer-urls=http://"+freeAddress(t))
	start("kubernetes", "kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--secure-port="+port,
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16", "--allow-privileged",
		"--tls-cert-file=cert", "--tls-private-key-file=key", "--client-ca-file=cert", "--authorization-mode=RBAC",
		"--service-account-issuer=test", "--service-account-key-file=key", "--service-account-signing-key-file=key",
		"--disable-admission-plugins=StorageObjectInUseProtection,MutatingAdmissionWebhook")
	api := s.client(t)
	noError(t, wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, 3*time.Minute, true, func(ctx context.Context) (bool, error) {
		_, err := api.CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
		return err == nil, nil
	}))
	return s
}

func (s apiServer) client(t *testing.T) *kube.Client {
	t.Helper()
	api, err := kube.New(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.address)
	}, s.credentials)
	noError(t, err)
	return api
}

func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	noError(t, listener.Close())
	return listener.Addr().String()
}

// selfSigned returns one certificate that serves as CA, server certificate and administrator.
func selfSigned(t *testing.T) kube.Credentials {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "test", Organization: []string{"system:masters"}}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	noError(t, err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	noError(t, err)
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	return kube.Credentials{CA: cert, Cert: cert, Key: pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER})}
}
