package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"helm.sh/helm/v4/pkg/registry"
	ociregistry "oras.land/oras-go/v2/registry"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"
	"oras.land/oras-go/v2/registry/remote/retry"

	"clusterctl/components/resource"
	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
	"clusterctl/provision/sameorigin"
	"clusterctl/provision/spec"
)

// pull adds a chart from a registry to the cache, and returns the digest of its manifest.
func pull(ctx context.Context, location string, c spec.Chart, user server, kept blobs) (string, error) {
	// Helm stores the + of a version as _, because a tag cannot contain it.
	from, err := ociregistry.ParseReference(strings.ReplaceAll(strings.TrimPrefix(location, registry.OCIScheme+"://"), "+", "_"))
	if err != nil {
		return "", err
	}
	// Helm's client would take a version's chart, and ignore the digest behind it.
	from.Reference = cmp.Or(c.Digest, from.Reference, strings.ReplaceAll(c.Version, "+", "_"))
	options := []registry.ClientOption{registry.ClientOptHTTPClient(sameorigin.Client(bound{ctx, retry.NewTransport(user.transport)}))}
	if user.authenticates(&url.URL{Scheme: "https", Host: from.Registry}) {
		options = append(options, registry.ClientOptBasicAuth(user.username, user.password))
	}
	client, err := registry.NewClient(options...)
	if err != nil {
		return "", err
	}
	pulled, err := client.Pull(from.String())
	if refused, ok := errors.AsType[*errcode.ErrorResponse](err); errors.Is(err, auth.ErrBasicCredentialNotFound) ||
		ok && (refused.StatusCode == http.StatusUnauthorized || refused.StatusCode == http.StatusForbidden) {
		return "", remedy.With(err, remedy.Do("log in to the registry").Run("helm", "registry", "login", from.Registry))
	}
	if err != nil {
		return "", err
	}
	return pulled.Manifest.Digest, errors.Join(kept.add(pulled.Chart.Data), kept.add(pulled.Manifest.Data))
}

// bound ends requests with a context, which Helm's client does not take.
type bound struct {
	ctx context.Context
	http.RoundTripper
}

func (b bound) RoundTrip(r *http.Request) (*http.Response, error) {
	return b.RoundTripper.RoundTrip(r.WithContext(b.ctx))
}

// blobs is a directory whose files have their digests as names.
type blobs string

// chart returns the archive that has a digest, or whose OCI manifest has it.
func (b blobs) chart(digest string) ([]byte, error) {
	text, err := b.read(digest)
	if err != nil {
		return nil, err
	}
	if !json.Valid(text) {
		return text, nil
	}
	var manifest ocispec.Manifest
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, err
	}
	for _, layer := range manifest.Layers {
		if layer.MediaType == registry.ChartLayerMediaType || layer.MediaType == registry.LegacyChartLayerMediaType {
			return b.read(string(layer.Digest))
		}
	}
	return nil, errors.New("the OCI artifact is not a chart")
}

func (b blobs) read(digest string) ([]byte, error) {
	data, err := spec.ReadFile(b.path(digest), spec.MaxDataSize)
	if err == nil && "sha256:"+resource.Sum(data) != digest {
		err = fmt.Errorf("%s is damaged", b.path(digest))
	}
	return data, err
}

func (b blobs) add(data []byte) error {
	if err := os.MkdirAll(string(b), 0o755); err != nil {
		return err
	}
	return file.Write(b.path("sha256:"+resource.Sum(data)), data, 0o644)
}

func (b blobs) path(digest string) string {
	return filepath.Join(string(b), strings.TrimPrefix(digest, "sha256:"))
}
