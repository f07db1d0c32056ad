package cli

import (
	"bytes"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oras.land/oras-go/v2/errdef"

	"clusterctl/provision/spec"
)

func TestBundleCAPathVerifiesTheRegistry(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	c := &spec.Cluster{}
	c.Spec.Bundle = &spec.BundleSource{Registry: "oci://" + server.Listener.Addr().String() + "/bundle", CAPath: filepath.Join(t.TempDir(), "ca.crt")}
	if _, _, err := bundleAt(c, "v1.37.4"); err == nil || !strings.Contains(err.Error(), "(spec.bundle.caPath)") {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(c.Spec.Bundle.CAPath, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	at, forHosts, err := bundleAt(c, "v1.37.4")
	if err != nil || !bytes.Equal(forHosts, certificate) {
		t.Fatalf("hosts get %q, error %v", forHosts, err)
	}
	at.PlainHTTP = false
	if _, err := at.Resolve(t.Context(), at.Reference); !errors.Is(err, errdef.ErrNotFound) {
		t.Errorf("error %v, want the registry's response", err)
	}
}

func TestBundleDownloadFollowsProxyExceptions(t *testing.T) {
	const proxy, registry = "https://proxy.corp.example", "registry.corp.example:5000"
	proxyCA := filepath.Join(t.TempDir(), "proxy.crt")
	if err := os.WriteFile(proxyCA, []byte("proxy CA"), 0o600); err != nil {
		t.Fatal(err)
	}
	listed := func(useProxy *bool) []spec.Registry {
		return []spec.Registry{{Name: registry, Servers: []spec.RegistryServer{{URL: "https://" + registry, UseProxy: useProxy}}}}
	}
	for name, tt := range map[string]struct {
		noProxy    []string
		registries []spec.Registry
		proxied    bool
	}{
		"default":              {proxied: true},
		"its domain is exempt": {noProxy: []string{"corp.example"}},
		"another port is":      {noProxy: []string{"registry.corp.example:443"}, proxied: true},
		"listed":               {registries: listed(nil)},
		"listed with useProxy": {registries: listed(new(true)), proxied: true},
	} {
		c := &spec.Cluster{}
		c.Spec.Host, c.Spec.Registries = spec.HostSettings{ImageProxy: proxy, ImageProxyCAPath: proxyCA, NoProxy: tt.noProxy}, tt.registries
		wantProxy, wantCA := "", "registry CA"
		if tt.proxied {
			wantProxy, wantCA = proxy, "registry CA\nproxy CA"
		}
		if got, err := routeTo(c, registry, []byte("registry CA")); err != nil || got.Proxy != wantProxy || got.CA != wantCA {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}
