package vsphere

import (
	"context"
	"crypto/x509"
	"net/url"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"

	"github.com/vmware/govmomi/session"
	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/soap"
)

// checkStorageDriver logs in to vCenter as the CSI driver will. It runs only before the first machine is created, so that
// a problem of the driver never blocks the replacement of a host.
func (p *preflight) checkStorageDriver(ctx context.Context, getenv func(string) string) {
	s := p.c.Spec
	credentials := s.Spec.Addons.CloudStorage.Credentials
	if credentials == nil || len(p.c.Seen.Machines) > 0 {
		return
	}
	transport := soap.NewClient(&url.URL{Scheme: "https", Host: p.v.Server, Path: "/sdk"}, p.v.AllowUnverifiedTLS)
	if pem, err := Roots(s); err == nil && pem != nil {
		pool := x509.NewCertPool() // With a CA file, the driver trusts no other CA.
		pool.AppendCertsFromPEM(pem)
		transport.DefaultTransport().TLSClientConfig.RootCAs = pool
	} else if !p.v.AllowUnverifiedTLS {
		p.c.Note("the CSI driver does not use the CAs of this machine; " + remedy.Do("if vCenter's certificate is not from a public CA, set spec.provider.vsphere.caPath").String())
	}
	vim, err := vim25.NewClient(ctx, transport)
	if err != nil {
		p.add("caPath", "the CSI driver cannot connect with these certificates: "+err.Error())
		return
	}
	password := getenv(credentials.PasswordVariable)
	if credentials.PasswordPath != "" {
		text, _ := spec.ReadText(s.Beside(credentials.PasswordPath))
		password = string(text)
	}
	if password == "" {
		return // The plan reports a missing password.
	}
	sessions := session.NewManager(vim)
	if err := sessions.Login(ctx, url.UserPassword(credentials.Username, spec.TrimSecret([]byte(password)))); err != nil {
		p.problems = append(p.problems, "spec.addons.cloudStorage.credentials: cannot log in as "+credentials.Username+": "+err.Error())
		return
	}
	_ = sessions.Logout(ctx) // An abandoned session expires.
}
