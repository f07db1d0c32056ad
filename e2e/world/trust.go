package world

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	certutil "k8s.io/client-go/util/cert"
)

// All components reload their certificates. etcd and clients read their CAs only when they start.

func (p *process) now(flag string) *file     { return p.files[p.flag(flag)] }
func (p *process) atStart(flag string) *file { return p.saw[p.flag(flag)] }

func (f *file) bytes() []byte {
	if f == nil {
		return nil
	}
	return []byte(f.text)
}

func poolOf(ca *file) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca.bytes())
	return pool
}

// tlsConfig returns nil for a port without TLS.
func (p *process) tlsConfig(port uint16) *tls.Config {
	config := &tls.Config{NextProtos: []string{"h2", "http/1.1"}, CurvePreferences: []tls.CurveID{tls.X25519}, SessionTicketsDisabled: true}
	pem := p.now("tls-cert-file")
	switch port {
	case 2379:
		pem, config.ClientAuth, config.ClientCAs = p.now("cert-file"), tls.RequireAndVerifyClientCert, poolOf(p.atStart("trusted-ca-file"))
	case 2380:
		pem = p.now("peer-cert-file")
	case 6443:
		config.ClientAuth = tls.RequestClientCert
	case 10250:
		pem = p.files["/etc/kubernetes/pki/kubelet-serving.pem"]
	}
	if pem == nil {
		return nil
	}
	config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := tls.X509KeyPair(pem.bytes(), pem.bytes())
		return &pair, err
	}
	return config
}

type trustQuery struct {
	ca, pem *file
	shown   *x509.Certificate
	hour    int64
}

// trusts verifies the certificate in a file, or else the chain that a client has shown.
func (w *World) trusts(ca, pem *file, chain ...*x509.Certificate) bool {
	query := trustQuery{ca: ca, pem: pem, hour: time.Now().Unix() / 3600}
	if len(chain) > 0 {
		query.shown = chain[0]
	}
	if trusted, known := w.verified[query]; known {
		return trusted
	}
	if pem != nil {
		chain, _ = certutil.ParseCertsPEM(pem.bytes()) // A damaged file has no chain.
	}
	if len(chain) == 0 {
		return false
	}
	options := x509.VerifyOptions{Roots: poolOf(ca), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	_, err := chain[0].Verify(options)
	w.verified[query] = err == nil
	return err == nil
}

// login is a component's kubeconfig.
type login struct {
	ca          *file
	certificate string // a path
}

func (p *process) readKubeconfig() error {
	config, err := clientcmd.Load(p.now("kubeconfig").bytes())
	if err != nil {
		return err
	}
	current := config.Contexts[config.CurrentContext]
	server := config.Clusters[current.Cluster]
	p.login = login{cmp.Or(p.files[server.CertificateAuthority], &file{text: string(server.CertificateAuthorityData)}), config.AuthInfos[current.AuthInfo].ClientCertificate}
	return nil
}

// mayUse reports whether a client and a server accept each other's certificates.
func (p *process) mayUse(server *process) bool {
	switch p.unit {
	case etcd:
		return p.trusts(p.atStart("peer-trusted-ca-file"), server.now("peer-cert-file")) && p.trusts(server.atStart("peer-trusted-ca-file"), p.now("peer-cert-file"))
	case apiServer:
		return p.trusts(p.atStart("etcd-cafile"), server.now("cert-file")) && p.trusts(server.atStart("trusted-ca-file"), p.now("etcd-certfile"))
	}
	return p.trusts(p.login.ca, server.now("tls-cert-file")) && p.trusts(server.now("client-ca-file"), p.files[p.login.certificate])
}
