package cli

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"

	"clusterctl/components/bundle"
	"clusterctl/provision/remedy"
)

// requireLinux returns an error for a feature that needs Linux on the machine that runs clusterctl.
func requireLinux(feature, goos string) error {
	if goos == "linux" {
		return nil
	}
	return remedy.With(fmt.Errorf("%s is not available on %s", feature, goos), remedy.Do("run this command in a Linux virtual machine"))
}

// nativeBundle opens the spec's bundle for this machine's platform, so that its binaries can run here.
func (s *session) nativeBundle() (*bundle.Bundle, error) {
	if err := requireLinux("the bundled kubectl", runtime.GOOS); err != nil {
		return nil, err
	}
	if b, err := s.localBundle(s.Spec.Spec.Kubernetes.Version, runtime.GOARCH); err == nil && s.Spec.Spec.Bundle == nil {
		return b, nil // even if its minor version is no longer supported
	}
	return s.Bundles.Source(s.Spec.Spec.Kubernetes.Version, runtime.GOARCH)
}

// kubectlPath returns the bundle's kubectl, or the one on PATH if this machine has no bundle that it can run.
func (s *session) kubectlPath() (string, error) {
	path, notFound := exec.LookPath("kubectl")
	b, err := s.nativeBundle()
	if err == nil && (b.Digest() != "" || notFound != nil) { // An installed kubectl saves a download from the cluster.
		if a, ok := b.Artifact("kubernetes"); ok {
			return b.Path(a), b.Fetch(a)
		}
		err = remedy.With(fmt.Errorf("the bundle for %s has no kubectl", b.Kubernetes), remedy.Do("build the bundle again").Run(b.BuildCommand()...))
	}
	if notFound != nil {
		return "", noKubectl(err, runtime.GOOS)
	}
	return path, nil
}

func noKubectl(bundleErr error, goos string) error {
	if goos != "linux" {
		return remedy.With(errors.New("kubectl is not on PATH, and the bundled kubectl runs only on Linux"), remedy.Do("install kubectl, or run this command in a Linux virtual machine"))
	}
	return fmt.Errorf("kubectl is not on PATH, and the bundled kubectl is unavailable: %w", bundleErr)
}
