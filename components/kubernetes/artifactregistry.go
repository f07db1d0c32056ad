package kubernetes

import (
	_ "embed"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeletv1 "k8s.io/kubelet/config/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
)

//go:embed artifact-registry.sh
var artifactRegistryScript []byte

const (
	artifactRegistryProvider = "artifact-registry"
	credentialProviderDir    = components.KubernetesDir + "/credential-providers"
)

func usesArtifactRegistry(n components.Node) bool {
	return n.Spec.Spec.Provider.GCP != nil && n.Spec.Spec.Provider.GCP.ArtifactRegistry
}

// artifactRegistryResources lets the kubelet pull images from Artifact Registry with the instance's service account.
func artifactRegistryResources(n components.Node) ([]resource.Resource, error) {
	if !usesArtifactRegistry(n) {
		return nil, nil
	}
	script := resource.File{Host: n.Host.Name, Path: credentialProviderDir + "/" + artifactRegistryProvider, Mode: 0o700, Content: artifactRegistryScript}
	config, err := n.YAML(ecrConfig, kubeletv1.CredentialProviderConfig{
		TypeMeta: metav1.TypeMeta{APIVersion: "kubelet.config.k8s.io/v1", Kind: "CredentialProviderConfig"},
		Providers: []kubeletv1.CredentialProvider{{
			Name: artifactRegistryProvider, APIVersion: "credentialprovider.kubelet.k8s.io/v1", MatchImages: []string{"*.pkg.dev", "gcr.io", "*.gcr.io"},
			// The metadata server returns cached tokens, which may expire within minutes.
			DefaultCacheDuration: &metav1.Duration{Duration: time.Minute},
		}},
	})
	return []resource.Resource{script, config}, err
}

func artifactRegistryArgs(n components.Node) map[string]string {
	if !usesArtifactRegistry(n) {
		return nil
	}
	return map[string]string{"image-credential-provider-config": ecrConfig, "image-credential-provider-bin-dir": credentialProviderDir}
}
