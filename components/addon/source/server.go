package source

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"helm.sh/helm/v4/pkg/registry"

	"clusterctl/provision/remedy"
	"clusterctl/provision/sameorigin"
	"clusterctl/provision/spec"
)

// server is the repository or registry that the spec names for a chart.
type server struct {
	transport          *http.Transport
	url                *url.URL
	username, password string
}

// authenticates reports whether a request for target gets the credentials.
func (s server) authenticates(target *url.URL) bool {
	return s.username != "" && sameorigin.Match(s.url, target)
}

func (r Reader) server(c spec.Chart, transport *http.Transport) (server, error) {
	address, err := url.Parse(cmp.Or(c.Repo, c.Chart))
	if err != nil {
		return server{}, err
	}
	if address.Scheme == registry.OCIScheme {
		address.Scheme = "https"
	}
	out := server{transport: transport, url: address}
	if c.Credentials == nil {
		return out, nil
	}
	out.username = c.Credentials.Username
	if path := c.Credentials.PasswordPath; path != "" {
		if out.password, err = spec.ReadSecret(spec.JoinPath(r.Dir, path)); err == nil && out.password == "" {
			err = fmt.Errorf("the password file %s is empty", path)
		}
		return out, err
	}
	if out.password = r.Getenv(c.Credentials.PasswordVariable); out.password == "" {
		return server{}, remedy.With(errors.New("the repository password is missing"), remedy.Do("provide it in the environment variable %s", c.Credentials.PasswordVariable))
	}
	return out, nil
}

// transport trusts the chart's CA in addition to the system's, because a private repository may redirect to public storage.
func (r Reader) transport(c spec.Chart) (*http.Transport, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if c.CAPath == "" {
		return transport, nil
	}
	path := spec.JoinPath(r.Dir, c.CAPath)
	text, err := spec.ReadText(path)
	if err != nil {
		return nil, fmt.Errorf("caPath: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	if !roots.AppendCertsFromPEM(text) {
		return nil, remedy.With(fmt.Errorf("caPath: there is no certificate in %s", path), remedy.Do("specify a PEM file with the CA certificate"))
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	return transport, nil
}
