package sshhost

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

// certificateOf is the file where ssh looks for the certificate of a key (ssh_config(5), CertificateFile).
func certificateOf(key string) string {
	if strings.HasSuffix(key, "-cert.pub") {
		return key
	}
	return strings.TrimSuffix(key, ".pub") + "-cert.pub"
}

// certificate is a certificate out of a file, with its key.
type certificate struct {
	ssh.Signer
	file string
}

func (c *certificate) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	return sign(c.Signer, rand, data, algorithm)
}

// certified gives the certificates of a key, out of files and of what the agent holds, and then the bare key.
// Files that are not there, or belong to another key, are passed over.
func (r *keyring) certified(key ssh.Signer, files []string, held []ssh.Signer) []ssh.Signer {
	var out []ssh.Signer
	for _, file := range files {
		content, err := r.o.readFile(r.o.expand(file))
		if err != nil {
			continue
		}
		pub, _, _, _, err := ssh.ParseAuthorizedKey(content)
		if err != nil {
			continue
		}
		cert, ok := pub.(*ssh.Certificate)
		if !ok {
			continue
		}
		if with, err := ssh.NewCertSigner(cert, key); err == nil && find(out, cert) == nil {
			out = append(out, &certificate{with, file})
		}
	}
	for _, k := range held {
		cert := certificateIn(k)
		if cert != nil && bytes.Equal(cert.Key.Marshal(), key.PublicKey().Marshal()) && find(out, cert) == nil {
			out = append(out, k)
		}
	}
	return append(out, key)
}

// certificateIn gives the certificate that a signer has for a public key; nil when that is a bare key. The agent's
// keys have a type of their own.
func certificateIn(key ssh.Signer) *ssh.Certificate {
	pub, err := ssh.ParsePublicKey(key.PublicKey().Marshal())
	if err != nil {
		return nil // of a kind that only the agent knows
	}
	cert, _ := pub.(*ssh.Certificate)
	return cert
}

// invalid says why a server cannot take a certificate, as far as that is seen here; empty: it may take it.
// It is asked after a refusal only, since our own clock may be wrong.
func invalid(key ssh.Signer, user string, now time.Time) string {
	cert := certificateIn(key)
	if cert == nil {
		return ""
	}
	name := fmt.Sprintf("the agent's certificate %q", cert.KeyId)
	if c, ok := key.(*certificate); ok {
		name = "certificate " + c.file
	}
	switch at := uint64(now.Unix()); {
	case cert.ValidBefore != ssh.CertTimeInfinity && at >= cert.ValidBefore:
		return fmt.Sprintf("%s expired at %s", name, time.Unix(int64(cert.ValidBefore), 0).UTC().Format(time.RFC3339))
	case at < cert.ValidAfter:
		return fmt.Sprintf("%s is not valid before %s", name, time.Unix(int64(cert.ValidAfter), 0).UTC().Format(time.RFC3339))
	case !slices.Contains(cert.ValidPrincipals, user):
		return fmt.Sprintf("%s is not valid for user %s (principals: %q)", name, user, cert.ValidPrincipals)
	}
	return ""
}
