package transport

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/registry/remote/auth"

	"clusterctl/provision/sameorigin"
)

// Served says where a registry has the artifacts of bundles, for hosts that fetch them by themselves.
type Served struct {
	Authorization string          // header of their requests: a token that reads this repository and ends soon; empty: none is needed
	Blobs         map[string]Blob // by the digest of the artifact, in hex
}

// Blob is one artifact as the registry has it.
type Blob struct {
	URL  string
	Zstd bool
	Arch string // of the bundle, as Go names it
}

// Locate finds the artifacts of all bundles that a tag has. Where the registry wants a password with each request it is an
// error: hosts get none of this machine's.
func Locate(ctx context.Context, at Place, tag string) (Served, error) {
	out := Served{Blobs: map[string]Blob{}}
	index, err := indexAt(ctx, at, tag)
	if err != nil {
		return out, err
	}
	for _, m := range index.Manifests {
		if err := out.add(ctx, at, m); err != nil {
			return out, err
		}
	}
	if len(out.Blobs) == 0 {
		return out, fmt.Errorf("%s has no bundle", tag)
	}
	out.Authorization, err = out.authorize(ctx, at)
	return out, err
}

func (s Served) add(ctx context.Context, at Place, described ocispec.Descriptor) error {
	m, is, _, err := read(ctx, at, described)
	if err != nil {
		return err
	}
	sums := map[string]string{}
	for _, a := range is.Artifacts {
		sums[a.Name] = a.SHA256
	}
	for _, l := range m.Layers {
		if sum := sums[l.Annotations[ocispec.AnnotationTitle]]; sum != "" {
			s.Blobs[sum] = Blob{URL: at.url(l), Zstd: l.MediaType == zstdType, Arch: is.Arch}
		}
	}
	return nil
}

// url is where a blob is (OCI Distribution Specification, "Pulling blobs").
func (p Place) url(blob ocispec.Descriptor) string {
	scheme := "https"
	if p.PlainHTTP {
		scheme = "http"
	}
	of := p.Repository.Reference
	return fmt.Sprintf("%s://%s/v2/%s/blobs/%s", scheme, of.Host(), of.Repository, blob.Digest)
}

// authorize asks for one blob as this machine may, and returns what it had to show.
func (s Served) authorize(ctx context.Context, at Place) (string, error) {
	shown := &header{by: http.DefaultTransport}
	client := auth.Client{Client: sameorigin.Client(shown), Cache: auth.NewCache()}
	if own, ok := at.Client.(*auth.Client); ok {
		client.Credential, shown.by = own.Credential, own.Client.Transport
	}
	for _, b := range s.Blobs {
		request, err := http.NewRequestWithContext(ctx, http.MethodHead, b.URL, nil)
		if err != nil {
			return "", err
		}
		answer, err := client.Do(request)
		if err != nil {
			return "", err
		}
		if err := answer.Body.Close(); err != nil {
			return "", err
		}
		break
	}
	if client.Credential != nil {
		login, err := client.Credential(ctx, at.Repository.Reference.Host())
		if err != nil {
			return "", err
		}
		if isLogin(shown.authorization, login) {
			return "", fmt.Errorf("a direct download from %s would expose your registry credentials to the hosts", at.Repository.Reference.Host())
		}
	}
	return shown.authorization, nil
}

// isLogin reports whether a header shows somebody's login, and no token that was made for it: some registries take a password
// or a token of one's own for one of theirs.
func isLogin(authorization string, login auth.Credential) bool {
	kind, shown, _ := strings.Cut(authorization, " ")
	plain, _ := base64.StdEncoding.DecodeString(shown)
	for _, secret := range []string{login.Password, login.AccessToken, login.RefreshToken} {
		if secret != "" && (strings.Contains(shown, secret) || strings.Contains(string(plain), secret)) {
			return true
		}
	}
	return strings.EqualFold(kind, "Basic")
}

// header remembers the header Authorization of the last request that began at a registry.
type header struct {
	by            http.RoundTripper
	authorization string
}

func (h *header) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Response == nil { // else the registry has sent it elsewhere, without
		h.authorization = r.Header.Get("Authorization")
	}
	return h.by.RoundTrip(r)
}
