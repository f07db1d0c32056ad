package source

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"helm.sh/helm/v4/pkg/registry"
	repo "helm.sh/helm/v4/pkg/repo/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
	"clusterctl/provision/sameorigin"
	"clusterctl/provision/spec"
)

const (
	downloadTimeout = 5 * time.Minute
	maxDownload     = 256 << 20 // bytes; the largest public indexes have tens of megabytes
)

// download returns the archive of a remote chart. A chart that is in the cache needs neither network nor credentials.
// Without a digest in the spec, the cache remembers which digest the version had when it was first downloaded.
func (r Reader) download(ctx context.Context, c spec.Chart) ([]byte, error) {
	transport, err := r.transport(c)
	if err != nil {
		return nil, err
	}
	defer transport.CloseIdleConnections()
	cache := blobs(filepath.Join(r.Cache, "charts"))
	pin := filepath.Join(string(cache), "version-"+resource.SumStrings(c.Repo, c.Chart, c.Version))
	pinned, _ := spec.ReadText(pin) // missing until the first download
	if archive, err := cache.chart(cmp.Or(c.Digest, string(pinned))); err == nil {
		return archive, nil
	}
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	from, err := r.server(c, transport)
	if err != nil {
		return nil, err
	}
	digest, err := fetch(ctx, c, from, cache)
	if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
		return nil, remedy.With(err, remedy.Do("set the chart's caPath to a PEM file with the server's CA certificate"))
	}
	if err == nil && c.Digest == "" {
		err = file.Write(pin, []byte(digest), 0o644)
	}
	if err != nil {
		return nil, err
	}
	return cache.chart(digest)
}

// fetch adds a chart to the cache and returns its digest.
func fetch(ctx context.Context, c spec.Chart, from server, cache blobs) (digest string, err error) {
	location, listed := c.Chart, ""
	switch {
	case registry.IsOCI(c.Repo):
		location = strings.TrimSuffix(c.Repo, "/") + "/" + c.Chart
	case c.Repo != "":
		if location, listed, err = locate(ctx, c, from); err != nil {
			return "", err
		}
	}
	if registry.IsOCI(location) { // an index may point to a registry, too
		return pull(ctx, location, c, from, cache)
	}
	archive, err := get(ctx, location, from)
	if err != nil {
		return "", err
	}
	digest = "sha256:" + resource.Sum(archive)
	if want := cmp.Or(c.Digest, listed, digest); digest != want {
		return "", fmt.Errorf("the downloaded archive has digest %s, expected %s", digest, want)
	}
	if http.DetectContentType(archive) != "application/x-gzip" { // never cache a proxy's login page
		return "", errors.New("the downloaded file is not a gzip archive")
	}
	return digest, cache.add(archive)
}

// locate looks a chart up in the repository's index. The digest is empty if the index has none.
func locate(ctx context.Context, c spec.Chart, from server) (location, digest string, err error) {
	text, err := get(ctx, strings.TrimSuffix(c.Repo, "/")+"/index.yaml", from)
	if err != nil {
		return "", "", err
	}
	// Only these fields are decoded, so that invalid metadata of another chart does no harm.
	var index struct {
		Entries map[string][]struct {
			Version string   `json:"version"`
			Digest  string   `json:"digest"`
			URLs    []string `json:"urls"`
		} `json:"entries"`
	}
	if err := yaml.Unmarshal(text, &index); err != nil {
		return "", "", fmt.Errorf("%s is not a chart repository: index.yaml: %w", c.Repo, err)
	}
	versions := index.Entries[c.Chart]
	if len(versions) == 0 {
		return "", "", fmt.Errorf("the chart is not listed in repository %s", c.Repo)
	}
	for _, v := range versions {
		if strings.TrimPrefix(v.Version, "v") != strings.TrimPrefix(c.Version, "v") || len(v.URLs) == 0 {
			continue
		}
		if v.Digest != "" {
			digest = "sha256:" + strings.TrimPrefix(v.Digest, "sha256:")
		}
		location, err = repo.ResolveReferenceURL(c.Repo, v.URLs[0])
		return location, digest, err
	}
	return "", "", fmt.Errorf("repository %s has no version %s of this chart (available versions include %s)", c.Repo, c.Version, versions[0].Version)
}

// get downloads a file. Credentials are sent only to the scheme, host and port that the spec names.
func get(ctx context.Context, location string, from server) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, location, nil)
	if err != nil {
		return nil, err
	}
	if from.authenticates(request.URL) {
		request.SetBasicAuth(from.username, from.password)
	}
	request.Header.Set("Accept-Encoding", "identity") // some servers label .tgz files as gzip-encoded
	response, err := sameorigin.Client(from.transport).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		err := fmt.Errorf("get %s: %s", request.URL.Redacted(), response.Status)
		switch last := response.Request.URL; {
		case response.StatusCode != http.StatusUnauthorized && response.StatusCode != http.StatusForbidden:
		case from.username != "" && !from.authenticates(last):
			err = remedy.With(fmt.Errorf("%w; the credentials for %s://%s were not sent to %s://%s", err, from.url.Scheme, from.url.Host, last.Scheme, last.Host),
				remedy.Do("correct the repository's URLs, or set \"chart\" to the URL of the archive"))
		default:
			err = remedy.With(err, remedy.Do("check the credentials of the chart in the spec"))
		}
		return nil, err
	}
	return io.ReadAll(http.MaxBytesReader(nil, response.Body, maxDownload))
}
