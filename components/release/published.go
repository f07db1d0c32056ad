package release

// The linker sets these in the binaries of a release.
var bundleRepository, bundleKey string

// Publisher is where a release of clusterctl gets its bundles by default. It is zero in other builds.
type Publisher struct {
	Repository string // oci://REGISTRY/NAME
	Key        string // the public key that verifies the bundles, as PKIX DER in base64
}

// Published returns the publisher that this binary was built with.
func Published() Publisher { return Publisher{bundleRepository, bundleKey} }
