package session

import (
	"cmp"
	"errors"
	"runtime"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
)

// Bundles opens each bundle once, so that all runs of a command install the same binaries.
type Bundles struct {
	Source func(kubernetes, arch string) (*bundle.Bundle, error)
	opened []*bundle.Bundle
}

// Open returns the bundle of a Kubernetes version and an architecture.
func (b *Bundles) Open(kubernetes, arch string) (*bundle.Bundle, error) {
	for _, known := range b.opened {
		if known.Kubernetes == kubernetes && known.Arch == arch {
			return known, nil
		}
	}
	found, err := b.Source(kubernetes, arch)
	if err == nil {
		b.opened = append(b.opened, found)
	}
	return found, err
}

// Opened returns the bundles that Open has returned.
func (b *Bundles) Opened() []*bundle.Bundle { return b.opened }

// OpenBundle returns a bundle of the spec's version. The architectures of remote hosts are known only after a survey.
func (s Session) OpenBundle() (*bundle.Bundle, error) {
	likely := release.Architectures()
	if s.Spec.Spec.Provider.Local != nil {
		likely = release.ArchitecturesFrom(runtime.GOARCH)
	}
	var first error
	for _, arch := range likely {
		b, err := s.Bundles.Open(s.Spec.Spec.Kubernetes.Version, arch)
		if _, missing := errors.AsType[*bundle.NotBuiltError](err); !missing {
			return b, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}
