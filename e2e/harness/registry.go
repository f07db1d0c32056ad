package harness

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
)

// BundleFromRegistry has a spec name a registry with the bundle. The environment that it returns is that of a machine which
// has none. The default version is KubernetesVersion.
func BundleFromRegistry(t *testing.T, text string, versions ...string) (spec, env string) {
	t.Helper()
	blobs := registry.WithBlobHandler(registry.NewDiskBlobHandler(t.TempDir()))
	server := httptest.NewServer(registry.New(blobs, registry.WithReferrersSupport(true), registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	place := "oci://" + strings.TrimPrefix(server.URL, "http://") + "/clusterctl/bundle"
	private, public := signingKeys(t)
	if len(versions) == 0 {
		versions = []string{KubernetesVersion}
	}
	for _, version := range versions {
		Command{Args: []string{"bundle", "push", place, "--kubernetes", version, "--key", private}}.Run(t).Exits(t, 0).Says(t, "sha256:")
	}
	cache := t.TempDir()
	if err := os.Symlink(filepath.Join(Paths.Cache, "base"), filepath.Join(cache, "base")); err != nil {
		t.Fatal(err)
	}
	return Replace(t, text, "\nspec:\n", "\nspec:\n  bundle: {registry: '"+place+"', keyPath: "+public+"}\n"), "CLUSTERCTL_CACHE=" + cache
}

// signingKeys are the files of a new pair.
func signingKeys(t *testing.T) (private, public string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	open, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	private, public = filepath.Join(dir, "key"), filepath.Join(dir, "pub")
	for path, block := range map[string]*pem.Block{private: {Type: "PRIVATE KEY", Bytes: secret}, public: {Type: "PUBLIC KEY", Bytes: open}} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return private, public
}
