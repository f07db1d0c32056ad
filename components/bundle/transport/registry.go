package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"
	"oras.land/oras-go/v2/registry"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"
	"oras.land/oras-go/v2/registry/remote/retry"

	"clusterctl/provision/sameorigin"
)

// Place is a repository of a registry, and what of it is meant.
type Place struct {
	*remote.Repository
	Reference string        // a tag, or a digest
	Digest    digest.Digest // empty: none was named
}

// Scheme begins the names of places in registries.
const Scheme = "oci://"

// At reads oci://registry/name, with a tag or a digest behind it or with the tag that is given. Logins are those of
// "docker login" and its like; on this machine's loopback a registry may speak HTTP.
func At(text, tag string) (Place, error) {
	if at := strings.Index(text, "@"); at >= 0 && strings.Contains(text[at:], "/") { // The errors below would quote the password.
		return Place{}, errors.New("a registry reference must not contain credentials: they come from \"docker login\"")
	}
	bare, ok := strings.CutPrefix(text, Scheme)
	if !ok {
		return Place{}, fmt.Errorf("%q: a registry reference must begin with %s", text, Scheme)
	}
	reference, err := registry.ParseReference(bare)
	if err != nil {
		return Place{}, fmt.Errorf("%q: %w", text, err)
	}
	if reference.Repository == "" {
		return Place{}, fmt.Errorf("%q: %w", text, errors.New("the repository name is missing"))
	}
	p := Place{Reference: reference.Reference}
	if p.Reference == "" {
		p.Reference = tag
	}
	if sum, err := reference.Digest(); err == nil {
		p.Digest = sum
	}
	if p.Repository, err = remote.NewRepository(reference.Registry + "/" + reference.Repository); err != nil {
		return Place{}, err
	}
	p.PlainHTTP = isLoopback(reference.Registry)
	logins, err := credentials.NewStoreFromDocker(credentials.StoreOptions{})
	if err != nil {
		return Place{}, err
	}
	p.Client = &auth.Client{Client: sameorigin.Client(retry.NewTransport(nil)), Cache: auth.NewCache(), Credential: credentials.Credential(logins)}
	return p, nil
}

// TrustAuthority has the registry's certificate be from an authority in PEM, or from one of the system's.
func (p Place) TrustAuthority(authority []byte) error {
	known, err := x509.SystemCertPool()
	if err != nil {
		return err
	}
	if !known.AppendCertsFromPEM(authority) {
		return errors.New("the file contains no PEM certificate")
	}
	wire := http.DefaultTransport.(*http.Transport).Clone()
	wire.TLSClientConfig = &tls.Config{RootCAs: known}
	p.Client.(*auth.Client).Client = sameorigin.Client(retry.NewTransport(wire))
	return nil
}

func isLoopback(registry string) bool {
	host, _, err := net.SplitHostPort(registry)
	if err != nil {
		host = registry
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
