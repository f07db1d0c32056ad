package state

import (
	"encoding/json"
	"slices"
)

// BundleRecord describes a bundle that was applied to the cluster, so that drift can be detected on a machine without it.
type BundleRecord struct {
	Kubernetes string                    `json:"kubernetes"`
	Arch       string                    `json:"arch"`
	Artifacts  map[string]ArtifactRecord `json:"artifacts"`
	// Publisher is the repository from which a release pulled the bundle by default.
	Publisher string `json:"publisher,omitempty"`
}

// Digest identifies the artifacts of the bundle.
func (r BundleRecord) Digest() string {
	text, _ := json.Marshal([]any{r.Kubernetes, r.Arch, r.Artifacts}) // It has only strings and numbers.
	return versionOf(text)
}

// HasVerified reports whether a recipient vouches for the checksums of a record, so that its artifacts may come from anywhere.
func (id Identity) HasVerified(r BundleRecord) bool {
	return slices.Contains(id.Verified.Bundles, r.Digest())
}

// ArtifactRecord identifies one binary or image of a bundle.
type ArtifactRecord struct {
	Version     string `json:"version"`
	SHA256      string `json:"sha256"`
	Size        int64  `json:"size"`
	Reference   string `json:"reference,omitempty"`
	ImageDigest string `json:"imageDigest,omitempty"`
}
