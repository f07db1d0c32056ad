package cli

import (
	"runtime"

	"clusterctl/provision"
	"clusterctl/provision/local"
)

func (s *session) chooseLocalProvider(cache string) error {
	provider := func() *local.Provider {
		opts := local.Options{StateDir: s.State.Path(), CacheDir: cache, Log: s.log}
		if b, err := s.localBundle(s.Spec.Spec.Kubernetes.Version, runtime.GOARCH); err == nil {
			if a, ok := b.Artifact("runc"); ok {
				opts.Runc = b.Path(a)
			}
		}
		return local.New(opts)
	}
	s.Provider = provider()
	s.Preload = func(programs []provision.Program) provision.Provider { return provider().WithPrograms(programs) } // the bundle may have been built or fetched by then
	return nil
}
