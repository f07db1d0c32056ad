package bucket

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"

	"github.com/minio/minio-go/v7"

	"clusterctl/provision/remedy"
)

// transport returns a transport that trusts the system's CAs and those in p.CAPath, or else in $AWS_CA_BUNDLE.
func transport(p Place, secure bool) (http.RoundTripper, error) {
	t, err := minio.DefaultTransport(secure)
	path := cmp.Or(p.CAPath, os.Getenv("AWS_CA_BUNDLE"))
	if err != nil || !secure || path == "" {
		return t, err
	}
	setting := "the bucket's caPath"
	if p.CAPath == "" {
		setting = "AWS_CA_BUNDLE"
	}
	refuse := func(err error) error {
		return remedy.With(err, remedy.Do("set %s to a PEM file with the CA certificate", setting))
	}
	if p.ReadFile == nil {
		p.ReadFile = os.ReadFile
	}
	text, err := p.ReadFile(path)
	if err != nil {
		return nil, refuse(fmt.Errorf("cannot read the CA certificate: %w", err))
	}
	roots := t.TLSClientConfig.RootCAs // set if $SSL_CERT_FILE is
	if roots == nil {
		if roots, err = x509.SystemCertPool(); err != nil {
			roots = x509.NewCertPool()
		}
	}
	if !roots.AppendCertsFromPEM(text) {
		return nil, refuse(fmt.Errorf("there is no certificate in %s", path))
	}
	t.TLSClientConfig.RootCAs = roots
	return t, nil
}

// unusable fails each request. A missing CA file must not stop commands that never use the bucket.
type unusable struct{ err error }

func (u unusable) RoundTrip(*http.Request) (*http.Response, error) { return nil, u.err }
