package kubernetes

import (
	"path"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeletv1 "k8s.io/kubelet/config/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
)

const (
	ecrProvider  = "ecr-credential-provider"
	ecrComponent = "aws-cloud-controller-manager" // both are built from one module
	ecrConfig    = components.KubernetesDir + "/credential-providers.yaml"
)

func usesECR(n components.Node) bool {
	return n.Spec.Spec.Provider.AWS != nil && n.Spec.Spec.Provider.AWS.ECR
}

// ecrResources lets the kubelet pull images from Amazon ECR with the instance's IAM role.
func ecrResources(n components.Node) ([]resource.Resource, error) {
	if !usesECR(n) {
		return nil, nil
	}
	binary, err := n.Program(ecrProvider, ecrComponent, ecrProvider)
	if err != nil {
		return nil, err
	}
	config, err := n.YAML(ecrConfig, kubeletv1.CredentialProviderConfig{
		TypeMeta: metav1.TypeMeta{APIVersion: "kubelet.config.k8s.io/v1", Kind: "CredentialProviderConfig"},
		Providers: []kubeletv1.CredentialProvider{{
			Name: ecrProvider, APIVersion: "credentialprovider.kubelet.k8s.io/v1", DefaultCacheDuration: &metav1.Duration{Duration: 6 * time.Hour},
			MatchImages: []string{"*.dkr.ecr.*.amazonaws.com", "*.dkr.ecr.*.amazonaws.com.cn", "*.dkr.ecr-fips.*.amazonaws.com", "*.dkr-ecr.*.on.aws"},
		}},
	})
	return []resource.Resource{binary, config}, err
}

func ecrArgs(n components.Node) map[string]string {
	if !usesECR(n) {
		return nil
	}
	return map[string]string{
		"image-credential-provider-config":  ecrConfig,
		"image-credential-provider-bin-dir": path.Dir(components.Install(ecrComponent, n.Binaries[ecrProvider].Version, ecrProvider)),
	}
}
