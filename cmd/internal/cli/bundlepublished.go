package cli

import (
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"

	"oras.land/oras-go/v2/errdef"

	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/components/release"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

type openBundle = func(kubernetes, arch string) (*bundle.Bundle, error)

// orPublished extends open with the bundles of a release. The spec's bundle, and one that the user put into the cache, take
// precedence. An existing cluster gets only the artifacts that it already runs. Without download, only the manifest is read.
func (s *session) orPublished(open openBundle, download bool) openBundle {
	if s.publisher.Repository == "" || s.Spec.Spec.Bundle != nil {
		return open
	}
	return func(kubernetes, arch string) (*bundle.Bundle, error) {
		cached, missing := open(kubernetes, arch)
		if _, absent := errors.AsType[*bundle.NotBuiltError](missing); !absent && (missing != nil || cached.Publisher() == "") {
			return cached, missing
		}
		id, _, err := s.State.Identity()
		if err != nil {
			return nil, err
		}
		installed, known := installedBundle(id, kubernetes, arch)
		if !known && missing != nil {
			return nil, missing
		}
		if !known {
			return nil, withOtherSources(fmt.Errorf("the cached bundle is from %s, and the cluster was not installed from it", cached.Publisher()), kubernetes)
		}
		repository := cmp.Or(installed.Publisher, s.publisher.Repository)
		if missing == nil && hasArtifacts(cached, installed) && (installed.Artifacts != nil || cached.Publisher() == repository) {
			return cached, nil
		}
		b, err := s.pullPublished(repository, transport.Wanted{Kubernetes: kubernetes, Arch: arch}, installed, download)
		if err == nil {
			return b, nil
		}
		err = fmt.Errorf("cannot use the Kubernetes %s bundle in %s: %w", kubernetes, repository, err)
		if missing != nil && installed.Publisher == "" && mayBuildInstead(err) {
			return nil, errors.Join(err, missing)
		}
		return nil, withOtherSources(err, kubernetes)
	}
}

func withOtherSources(err error, kubernetes string) error {
	return remedy.With(err, remedy.Do("choose another source with spec.bundle, or build the bundle").Run("clusterctl", "bundle", "build", "--kubernetes", kubernetes))
}

// installedBundle returns what a published bundle must match, which is nothing for a new cluster or version. It returns false
// if the cluster has bundles of its own, and the state has no checksums for this one.
func installedBundle(id state.Identity, kubernetes, arch string) (record state.BundleRecord, known bool) {
	known = id.ClusterUID == "" || !id.Format.Lacks(release.ImageNames) || len(id.Bundles) > 0
	for _, r := range id.Bundles {
		if r.Kubernetes == kubernetes && r.Arch == arch {
			return r, true
		}
		if r.Kubernetes == kubernetes {
			record.Publisher, known = r.Publisher, r.Publisher != ""
		}
	}
	return record, known
}

var errOtherArtifacts = errors.New("the cluster runs other binaries")

// mayBuildInstead is false for a failed signature check, which must not go unnoticed.
func mayBuildInstead(err error) bool {
	_, unreachable := errors.AsType[*url.Error](err)
	return unreachable || errors.Is(err, errdef.ErrNotFound) || errors.Is(err, errOtherArtifacts)
}

func hasArtifacts(b *bundle.Bundle, installed state.BundleRecord) bool {
	for name, want := range installed.Artifacts {
		if a, _ := b.Artifact(name); a.SHA256 != want.SHA256 {
			return false
		}
	}
	return true
}

func (s *session) pullPublished(repository string, want transport.Wanted, installed state.BundleRecord, download bool) (*bundle.Bundle, error) {
	der, _ := base64.StdEncoding.DecodeString(s.publisher.Key) // A partial result does not parse.
	key, err := x509.ParsePKIXPublicKey(der)
	if err != nil {
		return nil, fmt.Errorf("this binary was built with an invalid public key: %w", err)
	}
	dir, err := bundleDir(s.bundleDir)
	if err != nil {
		return nil, err
	}
	at, err := transport.At(repository, want.Kubernetes)
	if err != nil {
		return nil, err
	}
	root, err := at.Resolve(s.ctx, at.Reference) // The tag may move between the comparison and the download.
	if err != nil {
		return nil, err
	}
	trust := transport.Trust{Key: key, Digest: root.Digest}
	b, err := transport.Describe(s.ctx, at, root.Digest.String(), want, trust, dir)
	if err == nil && !hasArtifacts(b, installed) {
		return nil, errOtherArtifacts
	}
	if err != nil || !download {
		return b, err
	}
	if b, err = s.download(&spec.BundleSource{Registry: repository})(s.ctx, at, root.Digest.String(), want, trust, dir); err != nil {
		return nil, err
	}
	return b, b.SetPublisher(repository)
}
