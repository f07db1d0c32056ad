package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// own is an authority that a company has made, before one thing of it is changed.
type own struct {
	template x509.Certificate
	key      crypto.Signer
	signer   *x509.Certificate // nil: itself
	by       crypto.Signer
}

func (o own) cert(t *testing.T) (*x509.Certificate, []byte) {
	t.Helper()
	parent, by := o.signer, o.by
	if parent == nil {
		parent, by = &o.template, o.key
	}
	der, err := x509.CreateCertificate(rand.Reader, &o.template, parent, o.key.Public(), by)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert, encodeCert(der)
}

func encoded(t *testing.T, kind string, key any) []byte {
	t.Helper()
	var der []byte
	var err error
	switch k := key.(type) {
	case *ecdsa.PrivateKey:
		der, err = x509.MarshalECPrivateKey(k)
	case *rsa.PrivateKey:
		der = x509.MarshalPKCS1PrivateKey(k)
	}
	if kind == "PRIVATE KEY" {
		der, err = x509.MarshalPKCS8PrivateKey(key)
	}
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// TestOwnAuthority: case 11. What signs certificates that all accept is taken in any usual form, and its bytes stay; all
// else is refused with its own reason.
func TestOwnAuthority(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	big2048, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GODEBUG", "rsa1024min=0")
	small, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	plain := func() own {
		return own{key: ec, template: x509.Certificate{
			SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Example Root"}, NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(9, 0, 0),
			KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true,
		}}
	}
	root, rootPEM := plain().cert(t)
	below := plain()
	below.key, below.signer, below.by, below.template.MaxPathLenZero = big2048, root, ec, true
	_, belowPEM := below.cert(t)
	parameters := pem.EncodeToMemory(&pem.Block{Type: "EC PARAMETERS", Bytes: []byte{6, 8, 42, 134, 72, 206, 61, 3, 1, 7}})
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")})
	for name, c := range map[string]struct {
		change func(*own)
		cert   []byte // nil: made
		key    []byte
		want   string // empty: taken
	}{
		"SEC1":                      {key: encoded(t, "EC PRIVATE KEY", ec)},
		"SEC1 with parameters":      {key: append(parameters, encoded(t, "EC PRIVATE KEY", ec)...)},
		"PKCS#8, EC":                {key: encoded(t, "PRIVATE KEY", ec)},
		"PKCS#1":                    {change: func(o *own) { o.key = big2048 }, key: encoded(t, "RSA PRIVATE KEY", big2048)},
		"PKCS#8, RSA":               {change: func(o *own) { o.key = big2048 }, key: encoded(t, "PRIVATE KEY", big2048)},
		"with those above it":       {cert: append(bytes.Clone(belowPEM), rootPEM...), key: encoded(t, "PRIVATE KEY", big2048)},
		"encrypted key":             {key: encrypted, want: "decrypt it: openssl pkey"},
		"in one file":               {cert: slices.Concat(encoded(t, "PRIVATE KEY", ec), []byte("# ours\n"), rootPEM), key: slices.Concat(rootPEM, encoded(t, "PRIVATE KEY", ec))},
		"without a last line break": {cert: bytes.TrimSpace(rootPEM), key: encoded(t, "PRIVATE KEY", ec)},
		"for one domain":            {change: func(o *own) { o.template.PermittedDNSDomains = []string{"corp.example"} }, key: encoded(t, "PRIVATE KEY", ec), want: "name constraints"},
		"for no address": {change: func(o *own) {
			o.template.ExcludedIPRanges = []*net.IPNet{{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)}}
		}, key: encoded(t, "PRIVATE KEY", ec), want: "name constraints"},
		"no key":        {key: rootPEM, want: "no PEM private key"},
		"nothing":       {key: []byte("x"), want: "no PEM private key"},
		"another's key": {key: encoded(t, "PRIVATE KEY", big2048), want: "check that keyPath is this CA's key, and that the certPath file has the CA certificate first"},
		"no authority":  {change: func(o *own) { o.template.IsCA = false }, key: encoded(t, "PRIVATE KEY", ec), want: "CA:FALSE"},
		"may not sign":  {change: func(o *own) { o.template.KeyUsage = x509.KeyUsageDigitalSignature }, key: encoded(t, "PRIVATE KEY", ec), want: "key usage"},
		"for servers alone": {change: func(o *own) { o.template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }, key: encoded(t, "PRIVATE KEY", ec),
			want: "both server and client authentication"},
		"ended":     {change: func(o *own) { o.template.NotAfter = now.Add(-time.Hour) }, key: encoded(t, "PRIVATE KEY", ec), want: "expired on 2026-12-01"},
		"ends soon": {change: func(o *own) { o.template.NotAfter = now.AddDate(0, 0, 29) }, key: encoded(t, "PRIVATE KEY", ec), want: "expires on 2026-12-30, but it must remain valid for at least 30 days"},
		"too weak":  {change: func(o *own) { o.key = small }, key: encoded(t, "PRIVATE KEY", small), want: "1024 bits"},
	} {
		o := plain()
		if c.change != nil {
			c.change(&o)
		}
		cert := c.cert
		if cert == nil {
			_, cert = o.cert(t)
		}
		ca, err := OwnCA(ClusterCA, cert, c.key, now)
		if c.want != "" {
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: error %v, want %q", name, err, c.want)
			}
			continue
		}
		if err != nil || !bytes.Equal(ca.CertPEM, onlyCertificates(cert)) || bytes.Contains(ca.CertPEM, []byte("PRIVATE")) {
			t.Errorf("%s: %v", name, err)
			continue
		}
		signsForAll(t, name, ca, now)
	}
}

// signsForAll: a cluster's certificates of this authority are accepted by who trusts its file.
func signsForAll(t *testing.T, name string, ca CA, now time.Time) {
	t.Helper()
	s, err := New(Options{Cluster: "dev", Own: []CA{ca}}, now, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Ensure([]Request{{Name: "admin", CommonName: "jo", CA: ClusterCA, Usage: Client}}, now, rand.Reader); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	text, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if s, err = Decode(text); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	leaf, _ := s.Leaf("", "admin")
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(s.Trusted(ClusterCA))
	if _, err := leaf.cert.Verify(x509.VerifyOptions{Roots: pool, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
		t.Errorf("%s: a certificate is refused: %v", name, err)
	}
	if block, rest := pem.Decode(s.Signer(ClusterCA).Alone()); block == nil || len(rest) > 0 {
		t.Errorf("%s: the signer's own file has more than one certificate", name)
	}
}

// company is an authority below a root, as companies make one for each cluster, with its key. A second one of a name has
// another serial number and end, and the same key.
func company(t *testing.T, name string, key *ecdsa.PrivateKey, root own, serial int64) CA {
	t.Helper()
	o := own{key: key, signer: &root.template, by: root.key, template: root.template}
	o.template.Subject, o.template.SerialNumber, o.template.NotAfter = pkix.Name{CommonName: name}, big.NewInt(serial), noon.AddDate(2+int(serial), 0, 0)
	_, own := o.cert(t)
	_, above := root.cert(t)
	ca, err := OwnCA(ClusterCA, append(own, above...), encoded(t, "PRIVATE KEY", key), noon)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// TestACompanysAuthority: its root may vouch for others, whom the cluster does not let in. One that the company renews with the
// same key takes the place of the former one.
func TestACompanysAuthority(t *testing.T) {
	keys := [3]*ecdsa.PrivateKey{}
	for i := range keys {
		var err error
		if keys[i], err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
			t.Fatal(err)
		}
	}
	root := own{key: keys[0], template: x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Example Root"}, NotBefore: noon.AddDate(-1, 0, 0), NotAfter: noon.AddDate(9, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true,
	}}
	request := []Request{{Name: "admin", CommonName: "jo", CA: ClusterCA, Usage: Client}}
	founded := func(ca CA) *Secrets {
		s, err := New(Options{Cluster: "dev", Own: []CA{ca}}, noon, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		mustEnsure(t, s, request, noon)
		return s
	}
	here, there := founded(company(t, "here", keys[1], root, 1)), founded(company(t, "there", keys[2], root, 1))
	opens := func(trusted []byte, of *Secrets) bool {
		leaf, _ := of.Leaf("", "admin")
		roots, between := x509.NewCertPool(), x509.NewCertPool()
		roots.AppendCertsFromPEM(trusted)
		between.AppendCertsFromPEM(of.Chains(ClusterCA))
		_, err := leaf.cert.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, CurrentTime: noon, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		return err == nil
	}
	if trusted := here.Trusted(ClusterCA); !opens(trusted, here) || opens(trusted, there) || !opens(here.Chains(ClusterCA), there) {
		t.Error("the cluster lets in whom the company's other clusters do, or not its own people")
	}

	shared := company(t, "here", keys[1], root, 2)
	shared.Name = EtcdCA
	if err := here.IntroduceCA(shared); err == nil || !strings.Contains(err.Error(), "the etcd CA has the same key as the cluster CA, so client certificates issued by one CA would be valid for both; use a separate CA") {
		t.Errorf("one authority for two: %v", err)
	}
	const m = Material(ClusterCA)
	mustRun(t, here, []func(*Secrets) error{
		func(s *Secrets) error { return s.IntroduceCA(company(t, "here", keys[1], root, 2)) },
		func(s *Secrets) error { return s.Promote(m, noon) },
		func(s *Secrets) error { mustEnsure(t, s, request, noon); return nil },
		func(s *Secrets) error { return s.Drop(m) },
		func(s *Secrets) error { return s.Finish(m) },
	})
	if !opens(here.Trusted(ClusterCA), here) {
		t.Error("after the renewal nobody is let in")
	}
}
