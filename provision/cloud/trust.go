package cloud

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// systemCertDirs are the directories that Go reads on Linux unless SSL_CERT_DIR is set.
const systemCertDirs = "/etc/ssl/certs:/etc/pki/tls/certs"

// trustEnv returns the environment that adds the spec's CAs to the roots of Pulumi and its plugin, which have no setting for a CA.
func (p *Provider) trustEnv(kd kind, s *spec.Cluster) ([]string, error) {
	pem, err := backendRoots(s)
	if err == nil && kd.roots != nil {
		var own []byte
		own, err = kd.roots(s)
		pem = append(pem, own...)
	}
	if err != nil || len(pem) == 0 {
		return nil, err
	}
	dir, err := filepath.Abs(filepath.Join(p.opts.CacheDir, "pulumi", "ca", fmt.Sprintf("%x", sha256.Sum256(pem))))
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = file.Write(filepath.Join(dir, "ca.pem"), pem, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot pass the %s CA to Pulumi: %w", kd.name, err)
	}
	return []string{"SSL_CERT_DIR=" + dir + ":" + cmp.Or(p.getenv("SSL_CERT_DIR"), systemCertDirs)}, nil
}

// backendRoots returns the certificates in backendCAPath, or nil if the spec has none.
func backendRoots(s *spec.Cluster) ([]byte, error) {
	path := s.Spec.Provider.Cloud().BackendCAPath
	if path == "" {
		return nil, nil
	}
	origin := s.ProviderOrigin("backendCAPath")
	pem, err := spec.ReadText(s.Beside(path))
	if err != nil {
		return nil, remedy.Refuse("%s: backendCAPath: %v", origin, err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return nil, remedy.Refuse("%s: backendCAPath: %s contains no PEM certificate", origin, path)
	}
	return append(pem, '\n'), nil
}

// verifyPlugin compares the plugin with its recorded digest before this process first runs it.
func (p *Provider) verifyPlugin(ctx context.Context, k known) error {
	if p.pluginVerified {
		return nil
	}
	err := k.engine.VerifyPlugin(ctx, k.kind.plugin)
	p.pluginVerified = err == nil
	return err
}
