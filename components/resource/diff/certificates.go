package diff

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"clusterctl/components/resource"
)

// publicPEM is the part of a PEM file that may be described.
type publicPEM struct {
	leaf   *x509.Certificate // nil if the file has none
	others map[string]string // a description of each CA certificate and public key, by its name and fingerprint
}

func parsePEM(text []byte) publicPEM {
	out := publicPEM{others: map[string]string{}}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		fingerprint := resource.Sum(block.Bytes)[:8]
		cert, err := x509.ParseCertificate(block.Bytes)
		switch {
		case block.Type == "PUBLIC KEY":
			out.others["public key "+fingerprint] = ""
		case err != nil:
		case !cert.IsCA && out.leaf == nil:
			out.leaf = cert
		default:
			out.others["certificate "+fingerprint] = fmt.Sprintf("%s, expires %s", cert.Subject, expiry(cert))
		}
	}
	return out
}

// isPEM reports whether a file consists of PEM blocks, at least one of which is a certificate or public key.
func isPEM(text []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("-----BEGIN ")) {
		return false
	}
	parsed := parsePEM(text)
	return parsed.leaf != nil || len(parsed.others) > 0
}

func expiry(cert *x509.Certificate) string { return cert.NotAfter.UTC().Format(time.DateOnly) }

func certificates(live, want []byte) []resource.Change {
	from, to := parsePEM(live), parsePEM(want)
	var c comparison
	c.public(leafFields(from.leaf), leafFields(to.leaf))
	if len(c.changes) == 0 && from.leaf != nil && to.leaf != nil && !from.leaf.Equal(to.leaf) {
		c.add("serial number", new(from.leaf.SerialNumber.Text(16)), new(to.leaf.SerialNumber.Text(16)))
	}
	c.public(from.others, to.others)
	return c.changes
}

func leafFields(cert *x509.Certificate) map[string]string {
	if cert == nil {
		return nil
	}
	out := map[string]string{
		"subject":       cert.Subject.String(),
		"issuer":        fmt.Sprintf("%s (key ID %.4x)", cert.Issuer, cert.AuthorityKeyId), // A rotated CA can keep its name.
		"expires":       expiry(cert),
		"key algorithm": cert.PublicKeyAlgorithm.String(),
	}
	for _, name := range cert.DNSNames {
		out["DNS name "+name] = ""
	}
	for _, address := range cert.IPAddresses {
		out["IP address "+address.String()] = ""
	}
	return out
}
