package pki

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"
)

// Authority names a certificate authority.
type Authority string

// The three authorities are separate on purpose: a certificate that one of them signed means
// nothing to a server that trusts another. The front-proxy CA must not be the client CA, or any
// client could speak for anybody ("Configure the aggregation layer", CA reusage and conflicts).
const (
	ClusterCA    Authority = "ca"             // clients and servers of the Kubernetes API and the kubelets
	EtcdCA       Authority = "etcd-ca"        // etcd's members and clients
	FrontProxyCA Authority = "front-proxy-ca" // the API server towards extension API servers
)

// Authorities gives all names in a fixed order.
func Authorities() []Authority { return []Authority{ClusterCA, EtcdCA, FrontProxyCA} }

// commonName is the subject, as kubeadm names it.
func (a Authority) commonName() string {
	if a == ClusterCA {
		return "kubernetes"
	}
	return string(a)
}

const (
	// Backdate is how far not-before lies in the past: a host whose clock is behind by less
	// accepts a certificate that was made just now.
	Backdate = time.Hour
	caYears  = 10
)

// CA is one generation of a certificate authority.
type CA struct {
	Name    Authority
	CertPEM []byte
	KeyPEM  Secret // empty for one that is trusted no more, see also Remote

	voucher []byte // of the generation before it, as PEM, until no host needs it; see vouched
	cert    *x509.Certificate
	key     crypto.Signer
}

// NotAfter is when the authority, and with it every certificate below it, ends.
func (c CA) NotAfter() time.Time { return c.cert.NotAfter }

// signed says whether this generation vouches for a certificate: one that was renewed with its key does for those before it, too.
func (c CA) signed(cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawIssuer, c.cert.RawSubject) && cert.CheckSignatureFrom(c.cert) == nil
}

func (c CA) String() string               { return "certificate authority " + string(c.Name) }
func (c CA) GoString() string             { return c.String() }
func (c CA) Format(f fmt.State, _ rune)   { io.WriteString(f, c.String()) }
func (c CA) LogValue() slog.Value         { return slog.StringValue(c.String()) }
func (c CA) MarshalJSON() ([]byte, error) { return []byte(`"` + hidden + `"`), nil }

// newCA makes a self-signed authority that signs leaves only (path length 0, RFC 5280 section 4.2.1.9); etcd's also its
// successor, see vouched.
func newCA(name Authority, alg Algorithm, now time.Time, rand io.Reader) (CA, error) {
	key, err := alg.generate(rand)
	if err != nil {
		return CA{}, fmt.Errorf("cannot generate key for %s: %w", name, err)
	}
	serial, err := newSerial(rand)
	if err != nil {
		return CA{}, fmt.Errorf("cannot generate a serial number for %s: %w", name, err)
	}
	id, err := keyID(key.Public())
	if err != nil {
		return CA{}, err
	}
	now = now.UTC().Truncate(time.Second)
	template := &x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: name.commonName()},
		NotBefore:             now.Add(-Backdate),
		NotAfter:              now.AddDate(caYears, 0, 0),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
		SubjectKeyId:          id,
		AuthorityKeyId:        id,
	}
	if name == EtcdCA {
		template.MaxPathLen = 1
	}
	der, err := x509.CreateCertificate(rand, template, template, key.Public(), key)
	if err != nil {
		return CA{}, fmt.Errorf("cannot sign %s: %w", name, err)
	}
	keyPEM, err := encodeKey(key)
	if err != nil {
		return CA{}, err
	}
	return readCA(name, encodeCert(der), keyPEM)
}

// readCA puts an authority together from its stored parts. One that is trusted no more has no key.
func readCA(name Authority, certPEM []byte, keyPEM Secret) (CA, error) {
	certPEM = onlyCertificates(certPEM)
	cert, err := decodeCert(certPEM)
	if err != nil {
		return CA{}, fmt.Errorf("%s: %w", name, err)
	}
	if !cert.IsCA {
		return CA{}, fmt.Errorf("%s: not a CA certificate", name)
	}
	if ca := (CA{Name: name, CertPEM: certPEM, KeyPEM: keyPEM, cert: cert}); keyPEM.Empty() || ca.Remote() || ca.Lost() {
		return ca, nil
	}
	key, err := decodeKey(keyPEM)
	if err != nil {
		return CA{}, fmt.Errorf("%s: %w", name, err)
	}
	if !samePublic(cert.PublicKey, key.Public()) {
		return CA{}, fmt.Errorf("%s: %w", name, errForeignKey)
	}
	return CA{Name: name, CertPEM: certPEM, KeyPEM: keyPEM, cert: cert, key: key}, nil
}

var errForeignKey = errors.New("private key does not match the certificate")

// vouched gives the next generation with a certificate for it that c signs, which goes with those that next signs: who
// trusts c alone accepts them, so nobody need trust both. Etcd and API servers read whom they trust only when they start,
// and are spared a restart. Where c cannot do so next is as it was; c must live as long as two certificates, since a
// rotation may be cut off.
func (c CA) vouched(next CA, now time.Time, rand io.Reader) (CA, error) {
	if c.Name != EtcdCA || c.cert.MaxPathLen <= 0 || c.key == nil || c.NotAfter().Sub(now) < 2*LeafLife {
		return next, nil
	}
	serial, err := newSerial(rand)
	if err != nil {
		return next, fmt.Errorf("cannot generate a serial number for %s: %w", next.Name, err)
	}
	template := *next.cert
	template.SerialNumber, template.AuthorityKeyId = serial, c.cert.SubjectKeyId
	template.MaxPathLen, template.MaxPathLenZero, template.SignatureAlgorithm = 0, true, 0
	der, err := x509.CreateCertificate(rand, &template, c.cert, next.cert.PublicKey, c.key)
	if err != nil {
		return next, fmt.Errorf("cannot cross-sign the new %s with the previous CA: %w", next.Name, err)
	}
	next.voucher = encodeCert(der)
	return next, nil
}
