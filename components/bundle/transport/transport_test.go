package transport

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"oras.land/oras-go/v2/registry/remote/auth"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
)

const version = "v1.37.4"

// small is a bundle of one program and one image.
func small(t *testing.T, arch string) *bundle.Bundle {
	t.Helper()
	contents := map[string]string{"etcd": strings.Repeat("a program for "+arch, 1000), "pause-image": "an image"}
	sbom := []byte("{}")
	m := bundle.Manifest{
		Schema: bundle.Schema, Kubernetes: version, OS: "linux", Arch: arch,
		Components: []bundle.Component{{Name: "etcd", Version: "v3.7.5"}}, SBOM: bundle.File{Name: "sbom.cdx.json", SHA256: resource.Sum(sbom)},
	}
	for name, kind := range map[string]release.Kind{"etcd": release.Binary, "pause-image": release.Image} {
		m.Artifacts = append(m.Artifacts, bundle.Artifact{Name: name, Kind: kind, Size: int64(len(contents[name])), SHA256: resource.Sum([]byte(contents[name]))})
	}
	text, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	b, err := bundle.Receive(t.Context(), t.TempDir(), text, sbom, func(a bundle.Artifact) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(contents[a.Name])), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func newKey(t *testing.T) crypto.Signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// place is a repository of a registry in this process.
func place(t *testing.T) Place {
	t.Helper()
	s := httptest.NewServer(registry.New(registry.WithReferrersSupport(true), registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.Close)
	p, err := At(Scheme+strings.TrimPrefix(s.URL, "http://")+"/clusterctl/bundle", version)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestABundleComesThroughARegistryAsItWas(t *testing.T) {
	key, at := newKey(t), place(t)
	built := map[string]*bundle.Bundle{}
	for _, arch := range []string{"amd64", "arm64", "amd64"} { // the last one again: nothing changes
		built[arch] = small(t, arch)
		if _, err := Store(t.Context(), built[arch], at, at.Reference, key); err != nil {
			t.Fatal(err)
		}
	}
	for arch, want := range built {
		got, err := Fetch(t.Context(), at, at.Reference, Wanted{version, arch}, Trust{Key: key.Public()}, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if got.Digest() != want.Digest() {
			t.Errorf("%s: another bundle came", arch)
		}
		program, _ := got.Artifact("etcd")
		if info, err := os.Stat(got.Path(program)); err != nil || info.Mode().Perm() != 0o755 {
			t.Errorf("%s: the program cannot be run: %v", arch, err)
		}
	}
}

// TestARegistryMayHaveAnAuthorityOfItsOwn, which this machine's system does not know.
func TestARegistryMayHaveAnAuthorityOfItsOwn(t *testing.T) {
	s := httptest.NewUnstartedServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	at, err := At(Scheme+strings.TrimPrefix(s.URL, "https://")+"/clusterctl/bundle", version)
	if err != nil {
		t.Fatal(err)
	}
	at.PlainHTTP = false
	if err := at.TrustAuthority([]byte("registry.crt")); err == nil {
		t.Error("the name of a file is an authority")
	}
	if err := at.TrustAuthority(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})); err != nil {
		t.Fatal(err)
	}
	if _, err := Store(t.Context(), small(t, "amd64"), at, at.Reference, nil); err != nil {
		t.Fatal(err)
	}
	if found, err := Locate(t.Context(), at, at.Reference); err != nil || len(found.Blobs) != 2 {
		t.Errorf("%+v, error %v", found, err)
	}
}

func TestWhatNobodyVouchesForIsRefused(t *testing.T) {
	key, at := newKey(t), place(t)
	_, other, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	root, err := Store(t.Context(), small(t, "amd64"), at, "unsigned", nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Store(t.Context(), small(t, "arm64"), at, "foreign", other); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		tag, version, arch string
		trust              Trust
		want               string // empty: it is taken
	}{
		"without a signature":      {"unsigned", version, "amd64", Trust{Key: key.Public()}, "the bundle is not signed"},
		"of somebody else":         {"foreign", version, "arm64", Trust{Key: key.Public()}, "the bundle's signature does not match the trusted public key"},
		"of whom it is":            {"foreign", version, "arm64", Trust{Key: other.Public()}, ""},
		"for another architecture": {"unsigned", version, "arm64", Trust{Digest: root}, "there is no bundle for arm64, only for amd64"},
		"of another version":       {"unsigned", "v1.36.8", "amd64", Trust{Digest: root}, "the bundle has Kubernetes v1.37.4 for amd64"},
		"with its digest":          {"unsigned", version, "amd64", Trust{Digest: root}, ""},
		"that is not what it was":  {"foreign", version, "arm64", Trust{Digest: root}, "bundle digest mismatch"},
		"that is not there":        {"nowhere", version, "amd64", Trust{Digest: root}, "not found"},
	} {
		dir := t.TempDir()
		_, err := Fetch(t.Context(), at, c.tag, Wanted{c.version, c.arch}, c.trust, dir)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: error %v, want %q", name, err, c.want)
		}
		if stored, _ := bundle.List(dir); (len(stored) > 0) != (c.want == "") {
			t.Errorf("%s: %d bundles are stored", name, len(stored))
		}
	}
}

func TestADamagedFileIsRefused(t *testing.T) {
	key, b := newKey(t), small(t, "amd64")
	path := filepath.Join(t.TempDir(), "bundle.tar")
	if err := Export(t.Context(), b, path, key); err != nil {
		t.Fatal(err)
	}
	got, err := Import(t.Context(), path, Wanted{version, "amd64"}, Trust{Key: key.Public()}, t.TempDir())
	if err != nil || got.Digest() != b.Digest() {
		t.Fatalf("whole: %v", err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(text, []byte("an image"))
	text[at] ^= 1
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := Import(t.Context(), path, Wanted{version, "amd64"}, Trust{Key: key.Public()}, dir); err == nil || !strings.Contains(err.Error(), "pause-image") {
		t.Errorf("with one bit changed: %v", err)
	}
	if _, err := bundle.Open(dir, version, "linux", "amd64"); err == nil {
		t.Error("it is there")
	}
}

func TestAPrivateKeyInThePlaceOfThePublicOneIsNamed(t *testing.T) {
	der, err := x509.MarshalPKCS8PrivateKey(newKey(t))
	if err != nil {
		t.Fatal(err)
	}
	_, err = ParsePublicKey(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	if err == nil || err.Error() != "expected a public key, got a private key; extract the public key: openssl pkey -in FILE -pubout" {
		t.Errorf("error %v", err)
	}
}

// TestHostsGetATokenAndNeverALogin: a registry that takes nothing but a login leaves them without.
func TestHostsGetATokenAndNeverALogin(t *testing.T) {
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	for kind, want := range map[string]string{"Bearer": "Bearer short", "Basic": ""} {
		var s *httptest.Server
		s = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, password, login := r.BasicAuth()
			login = login && user == "jo" && password == "geheim"
			switch {
			case r.URL.Path == "/token" && login:
				_, _ = io.WriteString(w, `{"token": "short"}`)
			case kind == "Basic" && login, r.Header.Get("Authorization") == "Bearer short":
				images.ServeHTTP(w, r)
			default:
				w.Header().Set("WWW-Authenticate", kind+` realm="`+s.URL+`/token",service="images"`)
				w.WriteHeader(http.StatusUnauthorized)
			}
		}))
		t.Cleanup(s.Close)
		name := strings.TrimPrefix(s.URL, "http://")
		at, err := At(Scheme+name+"/clusterctl/bundle", version)
		if err != nil {
			t.Fatal(err)
		}
		at.Client = &auth.Client{Client: s.Client(), Cache: auth.NewCache(), Credential: auth.StaticCredential(name, auth.Credential{Username: "jo", Password: "geheim"})}
		if _, err := Store(t.Context(), small(t, "amd64"), at, at.Reference, nil); err != nil {
			t.Fatal(err)
		}
		got, err := Locate(t.Context(), at, at.Reference)
		if got.Authorization != want || (err == nil) != (want != "") || len(got.Blobs) != 2 {
			t.Errorf("%s: %+v, error %v", kind, got, err)
		}
	}
}
