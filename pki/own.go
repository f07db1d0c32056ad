package pki

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/provision/remedy"
)

// leastBits is the shortest RSA key that counts as secure (NIST SP 800-131A, table 2).
const leastBits = 2048

// leastCALife is how long an authority lives at least that a cluster begins with.
const leastCALife = 30 * 24 * time.Hour

// OwnCA reads an authority that somebody else made: its certificate, those above it behind it, and its private key as
// PKCS#1, PKCS#8 or SEC1, all PEM. It is refused where certificates that it signs would be, with the reason.
func OwnCA(name Authority, certPEM, keyPEM []byte, now time.Time) (CA, error) {
	cert, err := ownCert(onlyCertificates(certPEM), now)
	if err != nil {
		return CA{}, err
	}
	key, err := ownKey(keyPEM)
	if err != nil {
		return CA{}, err
	}
	if !samePublic(cert.PublicKey, key.Public()) {
		return CA{}, remedy.With(errForeignKey, remedy.Do("check that keyPath is this CA's key, and that the certPath file has the CA certificate first, followed by its issuer chain"))
	}
	stored, err := encodeKey(key)
	if err != nil {
		return CA{}, err
	}
	return readCA(name, certPEM, stored)
}

// remoteKey is stored in the place of a private key that stays where it is.
const remoteKey = "remote"

// RemoteCA is OwnCA for an authority whose private key stays where it is. It signs when Reach has given it a signer.
func RemoteCA(name Authority, certPEM []byte, now time.Time) (CA, error) {
	if _, err := ownCert(onlyCertificates(certPEM), now); err != nil {
		return CA{}, err
	}
	return readCA(name, certPEM, NewSecret([]byte(remoteKey)))
}

// RemoteError says that an authority had to sign, and its key was not reached.
type RemoteError struct {
	Authority Authority
	Err       error
}

func (e *RemoteError) Error() string {
	return fmt.Sprintf("cannot sign with the %s: %v", e.Authority.Title(), e.Err)
}

func (e *RemoteError) Unwrap() error { return e.Err }

// Remote reports whether the private key is not among the cluster's secrets.
func (c CA) Remote() bool { return string(c.KeyPEM.Reveal()) == remoteKey }

// Reach gives an authority with a remote key what signs with it; signer makes that for a public key. It is the newest
// generation's, and not stored.
func (s *Secrets) Reach(name Authority, signer func(crypto.PublicKey) crypto.Signer) {
	g := s.authorities[name]
	newest := &g.current
	if len(g.next) > 0 {
		g.next = slices.Clone(g.next)
		newest = &g.next[0]
	}
	if newest.Remote() {
		newest.key = signer(newest.cert.PublicKey)
	}
}

func ownCert(certPEM []byte, now time.Time) (*x509.Certificate, error) {
	cert, err := decodeCert(certPEM)
	if err != nil {
		return nil, err
	}
	return cert, maySign(cert, now)
}

// maySign refuses an authority whose certificates clients and servers would refuse (RFC 5280 sections 4.2.1.3, 4.2.1.9
// and 4.2.1.12).
func maySign(c *x509.Certificate, now time.Time) error {
	usage := func(u x509.ExtKeyUsage) bool {
		return len(c.ExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, u) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
	}
	key, isRSA := c.PublicKey.(*rsa.PublicKey)
	switch {
	case !c.BasicConstraintsValid || !c.IsCA:
		return errors.New("not a CA certificate (CA:FALSE)")
	case c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageCertSign == 0:
		return errors.New("the CA's key usage does not allow certificate signing")
	case !usage(x509.ExtKeyUsageServerAuth) || !usage(x509.ExtKeyUsageClientAuth):
		return errors.New("the CA's extended key usage must allow both server and client authentication")
	case now.After(c.NotAfter):
		return fmt.Errorf("the CA expired on %s", c.NotAfter.Format(time.DateOnly))
	case c.NotAfter.Sub(now) < leastCALife:
		return fmt.Errorf("the CA expires on %s, but it must remain valid for at least %d days", c.NotAfter.Format(time.DateOnly), leastCALife/(24*time.Hour))
	case now.Before(c.NotBefore):
		return fmt.Errorf("the CA is not valid before %s", c.NotBefore.Format(time.DateOnly))
	case algorithmOf(c.PublicKey) == "":
		return errors.New("the CA key must be ECDSA or RSA")
	case isRSA && key.N.BitLen() < leastBits:
		return fmt.Errorf("the CA's RSA key has %d bits; the minimum is %d", key.N.BitLen(), leastBits)
	case !allowsLocalhost(c):
		return errors.New("the CA's name constraints must allow localhost and 127.0.0.1, which all server certificates include")
	}
	return nil
}

// allowsLocalhost reports whether what an authority signs may name every host's own address (RFC 5280 section 4.2.1.10).
func allowsLocalhost(c *x509.Certificate) bool {
	name := func(domain string) bool { return domain == "" || domain == "localhost" }
	names := len(c.PermittedDNSDomains) == 0 || slices.ContainsFunc(c.PermittedDNSDomains, name)
	addresses, local := len(c.PermittedIPRanges) == 0, []byte{127, 0, 0, 1}
	for _, r := range c.PermittedIPRanges {
		addresses = addresses || r.Contains(local)
	}
	for _, r := range c.ExcludedIPRanges {
		addresses = addresses && !r.Contains(local)
	}
	return names && addresses && !slices.ContainsFunc(c.ExcludedDNSDomains, name)
}

// ownKey reads a private key. Parameters of its curve may stand before it, as OpenSSL writes them.
func ownKey(data []byte) (crypto.Signer, error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "EC PARAMETERS" || block.Type == certificateType { // of one file for both
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || bytes.Contains([]byte(block.Headers["Proc-Type"]), []byte("ENCRYPTED")) {
			return nil, remedy.With(errors.New("the private key is encrypted"), remedy.Do("decrypt it").Run("openssl", "pkey", "-in", "KEY", "-out", "PLAIN"))
		}
		for _, parse := range []func([]byte) (any, error){
			x509.ParsePKCS8PrivateKey,
			func(der []byte) (any, error) { return x509.ParsePKCS1PrivateKey(der) },
			func(der []byte) (any, error) { return x509.ParseECPrivateKey(der) },
		} {
			if key, err := parse(block.Bytes); err == nil {
				if signer, ok := key.(crypto.Signer); ok {
					return signer, nil
				}
			}
		}
		return nil, fmt.Errorf("the private key is corrupt or has an unsupported type (PEM block %q)", block.Type)
	}
	return nil, errors.New("the keyPath file contains no PEM private key")
}

// Alone is the authority's own certificate, without those above it.
func (c CA) Alone() []byte { return encodeCert(c.cert.Raw) }

// Is reports whether a PEM file begins with the authority's own certificate.
func (c CA) Is(certPEM []byte) bool {
	cert, err := decodeCert(onlyCertificates(certPEM))
	return err == nil && cert.Equal(c.cert)
}

// Apart refuses an authority that has the key of one of the others: whoever one of both lets in, the other would, too.
func (c CA) Apart(others ...CA) error {
	for _, o := range others {
		if samePublic(c.cert.PublicKey, o.cert.PublicKey) {
			return remedy.With(fmt.Errorf("the %s has the same key as the %s, so client certificates issued by one CA would be valid for both", c.Name.Title(), o.Name.Title()), remedy.Do("use a separate CA"))
		}
	}
	return nil
}

// IntroduceCA is Introduce for an authority that somebody else made.
func (s *Secrets) IntroduceCA(ca CA) error {
	g := s.authorities[ca.Name]
	if g.stage() != Idle {
		return nil
	}
	if g.current.cert.Equal(ca.cert) {
		return fmt.Errorf("spec.pki.authorities still points to the current %s, so there is no new CA to rotate to", ca.Name.Title())
	}
	for _, name := range Authorities() {
		if name != ca.Name {
			if err := ca.Apart(s.authorities[name].trusted()...); err != nil {
				return err
			}
		}
	}
	g.next = []CA{ca}
	s.announced = s.announced && ca.Name != ClusterCA
	s.turns++
	return nil
}
