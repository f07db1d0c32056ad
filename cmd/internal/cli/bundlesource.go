package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	"golang.org/x/net/http/httpproxy"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/errdef"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/components/offsite"
	"clusterctl/phases/engine/fetch"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// localBundle opens a bundle that this machine has.
func (o *clusterOptions) localBundle(kubernetes, arch string) (*bundle.Bundle, error) {
	dir, err := bundleDir(o.bundleDir)
	if err != nil {
		return nil, err
	}
	return bundle.Open(dir, kubernetes, "linux", arch)
}

// bundlesOf opens the bundle of a version of Kubernetes and an architecture. One that this machine lacks, or has in part, is
// fetched from where the spec says.
func (o *clusterOptions) bundlesOf(c *spec.Cluster, get getBundle) func(kubernetes, arch string) (*bundle.Bundle, error) {
	return func(kubernetes, arch string) (*bundle.Bundle, error) {
		if err := checkRelease(c); err != nil {
			return nil, err
		}
		b, err := o.localBundle(kubernetes, arch)
		_, missing := errors.AsType[*bundle.NotBuiltError](err)
		if c.Spec.Bundle == nil || err != nil && !missing {
			return b, err
		}
		lacks, invalid := cluster.MissingArtifacts(c, b)
		if invalid != nil {
			return nil, invalid
		}
		lacks = slices.DeleteFunc(lacks, func(name string) bool { return name == offsite.PruneName }) // A restore works without it.
		if len(lacks) == 0 && (c.Spec.Bundle.Digest == "" && b.Publisher() == "" || b.Origin() == c.Spec.Bundle.Digest) {
			return b, nil
		}
		fetched, why := o.fetchBundle(c, kubernetes, arch, get)
		if why != nil {
			return nil, &fetchError{cause: why, missing: err}
		}
		return fetched, nil
	}
}

// getBundle is transport.Fetch or transport.Describe.
type getBundle func(context.Context, oras.ReadOnlyGraphTarget, string, transport.Wanted, transport.Trust, string) (*bundle.Bundle, error)

// download is transport.Fetch with a notice.
func (o *clusterOptions) download(registry *spec.BundleSource) getBundle {
	return func(ctx context.Context, from oras.ReadOnlyGraphTarget, reference string, want transport.Wanted, trust transport.Trust, dir string) (*bundle.Bundle, error) {
		if _, err := transport.Describe(ctx, from, reference, want, trust, dir); err != nil { // Announce only a bundle that exists.
			return nil, err
		}
		o.notice("", fmt.Sprintf("fetching the Kubernetes %s bundle for %s from %s", want.Kubernetes, want.Arch, registry.Registry))
		return transport.Fetch(ctx, from, reference, want, trust, dir)
	}
}

// fetchError reports only why a fetch failed. It also matches *bundle.NotBuiltError if this machine lacks the bundle.
type fetchError struct{ cause, missing error }

func (e *fetchError) Error() string      { return e.cause.Error() }
func (e *fetchError) Unwrap() error      { return e.cause }
func (e *fetchError) As(target any) bool { return errors.As(e.missing, target) }

// allowUnbuiltBundle lets plan check the hosts of a new cluster before its bundle is built.
func (s *session) allowUnbuiltBundle() {
	open := s.Bundles.Source
	s.useBundles(func(kubernetes, arch string) (*bundle.Bundle, error) {
		b, err := open(kubernetes, arch)
		if !s.lacksBundle(err) {
			return b, err
		}
		if _, exists, unreadable := s.State.Identity(); exists || unreadable != nil {
			return nil, err
		}
		s.notice("", fmt.Sprintf("the Kubernetes %s bundle for %s is not built yet, so this plan does not check its contents; \"up\" offers to build it", kubernetes, arch))
		return run.PinnedBundle(kubernetes, arch)
	})
}

func (o *clusterOptions) fetchBundle(c *spec.Cluster, kubernetes, arch string, get getBundle) (*bundle.Bundle, error) {
	from := c.Spec.Bundle
	dir, err := bundleDir(o.bundleDir)
	if err != nil {
		return nil, err
	}
	at, _, err := bundleAt(c, kubernetes)
	if err != nil {
		return nil, err
	}
	trust := transport.Trust{Digest: digest.Digest(from.Digest)}
	if from.KeyPath != "" {
		text, err := inputs.TextOf(c, spec.Elsewhere{Path: from.KeyPath}, os.Getenv)
		if err == nil {
			trust.Key, err = transport.ParsePublicKey(text)
		}
		if err != nil {
			return nil, &UsageError{fmt.Errorf("%s: spec.bundle.keyPath: %w", c.Origin("spec.bundle.keyPath"), err)}
		}
	}
	// A tag moves when a bundle for another architecture joins it; a digest does not.
	b, err := get(o.ctx, at, cmp.Or(from.Digest, at.Reference), transport.Wanted{Kubernetes: kubernetes, Arch: arch}, trust, dir)
	if errors.Is(err, errdef.ErrNotFound) {
		err = remedy.With(err, remedy.Do("build it").Run("clusterctl", "bundle", "build", "--kubernetes", kubernetes).
			Then("then sign and publish it").Run("clusterctl", "bundle", "push", from.Registry, "--kubernetes", kubernetes, "--key", "KEY"))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot fetch the Kubernetes %s bundle from %s: %w", kubernetes, from.Registry, err)
	}
	return b, nil
}

// near has hosts fetch what the bundle holds from its registry, where they reach it.
func (o *clusterOptions) near(c *spec.Cluster, open func(inventory.Host) host.Host) func(inventory.Host) host.Host {
	if c.Spec.Bundle == nil {
		return open
	}
	from := &fetch.Registry{
		Log: o.log, Locate: func(ctx context.Context) (fetch.Way, error) { return wayTo(ctx, c) },
		Program: func(arch string) (components.Binary, error) {
			b, err := o.localBundle(c.Spec.Kubernetes.Version, arch)
			if err != nil {
				return components.Binary{}, err
			}
			return cluster.Binaries(b)["clusterctl-fetch"], nil
		},
	}
	return func(h inventory.Host) host.Host { return from.On(open(h)) }
}

// wayTo returns how hosts reach the registry of the bundle; an error where only this machine does.
func wayTo(ctx context.Context, c *spec.Cluster) (fetch.Way, error) {
	at, authority, err := bundleAt(c, c.Spec.Kubernetes.Version)
	if err != nil {
		return fetch.Way{}, err
	}
	if at.PlainHTTP {
		return fetch.Way{}, errors.New("the registry has a loopback address, which hosts cannot reach")
	}
	out, err := routeTo(c, at.Repository.Reference.Host(), authority)
	if err != nil {
		return out, err
	}
	out.Served, err = transport.Locate(ctx, at, cmp.Or(c.Spec.Bundle.Digest, at.Reference))
	return out, err
}

// routeTo returns the proxy and the CAs with which hosts reach the bundle's registry. A server of spec.registries bypasses
// the proxy unless its useProxy is true.
func routeTo(c *spec.Cluster, registry string, authority []byte) (fetch.Way, error) {
	settings, out := c.Spec.Host, fetch.Way{CA: string(authority)}
	if server, listed := serverOf(c, registry); listed && (server.UseProxy == nil || !*server.UseProxy) {
		return out, nil
	}
	config := httpproxy.Config{HTTPSProxy: settings.ImageProxy, NoProxy: strings.Join(settings.NoProxy, ",")}
	if proxy, err := config.ProxyFunc()(&url.URL{Scheme: "https", Host: registry}); err != nil || proxy == nil {
		return out, err
	}
	out.Proxy = settings.ImageProxy
	if settings.ImageProxyCAPath == "" {
		return out, nil
	}
	proxyCA, err := inputs.TextOf(c, spec.Elsewhere{Path: settings.ImageProxyCAPath}, os.Getenv)
	out.CA += "\n" + string(proxyCA)
	return out, err
}

// bundleAt returns where the bundle of a version is, and the authority that the spec names for that registry, in PEM; nil: none.
func bundleAt(c *spec.Cluster, kubernetes string) (at transport.Place, authority []byte, err error) {
	if at, err = transport.At(c.Spec.Bundle.Registry, kubernetes); err != nil {
		return at, nil, err
	}
	near, _ := serverOf(c, at.Repository.Reference.Host())
	path, field := near.CAPath, "caPath in spec.registries"
	if c.Spec.Bundle.CAPath != "" {
		path, field = c.Spec.Bundle.CAPath, "spec.bundle.caPath"
	}
	if path == "" {
		return at, nil, nil
	}
	if authority, err = inputs.TextOf(c, spec.Elsewhere{Path: path}, os.Getenv); err == nil {
		err = at.TrustAuthority(authority)
	}
	if err != nil {
		return at, nil, fmt.Errorf("cannot use %s (%s): %w", path, field, err)
	}
	return at, authority, nil
}

// serverOf finds a server of images in the spec.
func serverOf(c *spec.Cluster, name string) (spec.RegistryServer, bool) {
	for _, r := range c.Spec.Registries {
		for _, s := range r.Servers {
			if u, err := url.Parse(s.URL); err == nil && u.Host == name {
				return s, true
			}
		}
	}
	return spec.RegistryServer{}, false
}
