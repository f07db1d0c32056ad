package pki

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"slices"
	"sync"
	"time"
	"unicode/utf8"
	"weak"
)

// Leaf is an issued certificate with its key.
type Leaf struct {
	Host, Name string
	CertPEM    []byte // and behind it what its authority needs to be accepted
	KeyPEM     Secret

	cert  *x509.Certificate
	renew bool // Ensure issues it again, see Introduce
	next  []Leaf
}

// Next gives the certificates in store: each takes the place of the one before it at its own time, with nobody there.
func (l Leaf) Next() []Leaf { return l.next }

// last is the last one in store, or else the certificate itself.
func (l Leaf) last() Leaf {
	if len(l.next) == 0 {
		return l
	}
	return l.next[len(l.next)-1]
}

// Bundle is certificate and key in one PEM, in this order. Components take the same path for
// both, so one rename replaces the pair and there is no moment with only one of them new.
func (l Leaf) Bundle() Secret {
	return NewSecret(slices.Concat(l.CertPEM, l.KeyPEM.Reveal()))
}

// In reports whether a file has the certificate, as PEM or in a kubeconfig.
func (l Leaf) In(content []byte) bool {
	coded := base64.StdEncoding.EncodeToString(l.CertPEM)
	return bytes.Contains(content, l.CertPEM) || bytes.Contains(content, []byte(coded))
}

// NotBefore is when the certificate begins to be valid.
func (l Leaf) NotBefore() time.Time { return l.cert.NotBefore }

// NotAfter is when it ends.
func (l Leaf) NotAfter() time.Time { return l.cert.NotAfter }

// Serial is the serial number in lower-case hex, to compare with what a listener shows.
func (l Leaf) Serial() string { return fmt.Sprintf("%x", l.cert.SerialNumber) }

// Issuer tells the authority that signed the certificate from any other, also from one of the same name.
func (l Leaf) Issuer() string { return hex.EncodeToString(l.cert.AuthorityKeyId) }

// User is the user name that the certificate gives a client.
func (l Leaf) User() string { return l.cert.Subject.CommonName }

// SANs are the certificate's names and addresses, sorted.
func (l Leaf) SANs() []string { return certSANs(l.cert) }

func (l Leaf) String() string               { return title(l.Host, l.Name) }
func (l Leaf) GoString() string             { return l.String() }
func (l Leaf) Format(f fmt.State, _ rune)   { io.WriteString(f, l.String()) }
func (l Leaf) LogValue() slog.Value         { return slog.StringValue(l.String()) }
func (l Leaf) MarshalJSON() ([]byte, error) { return []byte(`"` + hidden + `"`), nil }

// LeafLife is how long a certificate lives when its request does not say, unless its authority ends before.
const LeafLife = 365 * 24 * time.Hour

// Begin is when it was issued, or takes the place of the one before it: not-before is dated back.
func (l Leaf) Begin() time.Time { return l.NotBefore().Add(Backdate) }

// leafEnd is when a certificate that begins now would end. A leaf does not outlive its
// authority: the chain would be refused from then on (RFC 5280 section 6.1.3).
func leafEnd(ca CA, life time.Duration, now time.Time) time.Time {
	end := now.UTC().Truncate(time.Second).Add(life)
	if end.After(ca.cert.NotAfter) {
		return ca.cert.NotAfter
	}
	return end
}

// issue signs one leaf with a new key.
func issue(r Request, ca CA, serial *big.Int, life time.Duration, now time.Time, rand io.Reader) (Leaf, error) {
	if ca.key == nil {
		return Leaf{}, &RemoteError{ca.Name, errors.New("its private key is not in the cluster state, and no signCommand is configured for it in spec.pki.authorities")}
	}
	if !utf8.ValidString(r.CommonName) {
		return Leaf{}, errors.New("the user name is not valid UTF-8")
	}
	for _, group := range r.Organization {
		if !utf8.ValidString(group) {
			return Leaf{}, fmt.Errorf("the group name %q is not valid UTF-8", group)
		}
	}
	alg := r.Algorithm.orDefault()
	key, err := alg.generate(rand)
	if err != nil {
		return Leaf{}, fmt.Errorf("cannot generate key: %w", err)
	}
	id, err := keyID(key.Public())
	if err != nil {
		return Leaf{}, err
	}
	issuer, err := keyID(ca.cert.PublicKey)
	if err != nil {
		return Leaf{}, err
	}
	template := &x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: r.CommonName, Organization: r.Organization},
		NotBefore:             now.UTC().Truncate(time.Second).Add(-Backdate),
		NotAfter:              leafEnd(ca, life, now),
		KeyUsage:              alg.keyUsage(),
		ExtKeyUsage:           r.Usage.extKeyUsages(),
		BasicConstraintsValid: true,
		SubjectKeyId:          id,
		AuthorityKeyId:        issuer, // where the authority's own certificate has no other name for its key
		DNSNames:              r.DNSNames,
	}
	for _, ip := range r.IPs {
		template.IPAddresses = append(template.IPAddresses, ip.AsSlice())
	}
	der, err := x509.CreateCertificate(rand, template, ca.cert, key.Public(), ca.key)
	if err != nil && ca.Remote() {
		return Leaf{}, &RemoteError{ca.Name, err}
	}
	if err != nil {
		return Leaf{}, fmt.Errorf("cannot sign with %s: %w", ca.Name, err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return Leaf{}, fmt.Errorf("the certificate would be invalid: %w", err)
	}
	keyPEM, err := encodeKey(key)
	if err != nil {
		return Leaf{}, err
	}
	return Leaf{Host: r.Host, Name: r.Name, CertPEM: slices.Concat(encodeCert(der), ca.voucher), KeyPEM: keyPEM, cert: cert}, nil
}

// checkedPairs maps the digests of a certificate and its key to a weak pointer to the parsed certificate. A run holds
// several copies of the secrets, which would otherwise take a fifth of its memory.
var checkedPairs sync.Map

// readLeaf puts a leaf together from its stored parts.
func readLeaf(host, name string, certPEM []byte, keyPEM Secret) (Leaf, error) {
	pair := [2][sha256.Size]byte{sha256.Sum256(certPEM), sha256.Sum256(keyPEM.Reveal())}
	if known, ok := checkedPairs.Load(pair); ok {
		if cert := known.(weak.Pointer[x509.Certificate]).Value(); cert != nil {
			return Leaf{Host: host, Name: name, CertPEM: certPEM, KeyPEM: keyPEM, cert: cert}, nil
		}
	}
	cert, err := decodeCert(certPEM)
	if err != nil {
		return Leaf{}, fmt.Errorf("%s: %w", title(host, name), err)
	}
	key, err := decodeKey(keyPEM)
	if err != nil {
		return Leaf{}, fmt.Errorf("%s: %w", title(host, name), err)
	}
	if !samePublic(cert.PublicKey, key.Public()) {
		return Leaf{}, fmt.Errorf("%s: %w", title(host, name), errForeignKey)
	}
	checkedPairs.Store(pair, weak.Make(cert))
	return Leaf{Host: host, Name: name, CertPEM: certPEM, KeyPEM: keyPEM, cert: cert}, nil
}
