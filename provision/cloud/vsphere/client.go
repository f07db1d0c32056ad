package vsphere

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/url"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"

	"github.com/vmware/govmomi"
	"github.com/vmware/govmomi/session"
	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/soap"
)

// Roots returns the certificates in caPath, or nil if the spec has none.
func Roots(s *spec.Cluster) ([]byte, error) {
	path := s.Spec.Provider.VSphere.CAPath
	if path == "" {
		return nil, nil
	}
	pem, err := spec.ReadText(s.Beside(path))
	if err != nil {
		return nil, s.Refuse("spec.provider.vsphere.caPath", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return nil, s.Refuse("spec.provider.vsphere.caPath", fmt.Errorf("%s contains no PEM certificate", path))
	}
	return pem, nil
}

// login opens a vCenter session. The caller logs out.
func login(ctx context.Context, s *spec.Cluster, getenv func(string) string) (*govmomi.Client, error) {
	v := s.Spec.Provider.VSphere
	if getenv("VSPHERE_USER") == "" {
		return nil, fmt.Errorf("cannot log in to %s: VSPHERE_USER is not set", v.Server)
	}
	transport := soap.NewClient(&url.URL{Scheme: "https", Host: v.Server, Path: "/sdk"}, v.AllowUnverifiedTLS)
	pem, err := Roots(s)
	if err != nil {
		return nil, err
	}
	if pem != nil {
		pool, err := x509.SystemCertPool()
		if err != nil {
			pool = x509.NewCertPool()
		}
		pool.AppendCertsFromPEM(pem)
		transport.DefaultTransport().TLSClientConfig.RootCAs = pool
	}
	vim, err := vim25.NewClient(ctx, transport)
	if err != nil && soap.IsCertificateUntrusted(err) {
		return nil, remedy.With(fmt.Errorf("cannot connect to %s: %w", v.Server, err), remedy.Do("set spec.provider.vsphere.caPath to the root certificate of that server"))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", v.Server, err)
	}
	client := &govmomi.Client{Client: vim, SessionManager: session.NewManager(vim)}
	if err := client.Login(ctx, url.UserPassword(getenv("VSPHERE_USER"), getenv("VSPHERE_PASSWORD"))); err != nil {
		return nil, fmt.Errorf("cannot log in to %s: %w", v.Server, err)
	}
	return client, nil
}
