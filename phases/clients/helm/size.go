package helm

import (
	"context"
	"fmt"

	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	release "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/storage/driver"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

// checkSize returns an error if a revision does not fit into the Secret that Helm stores it in.
func checkSize(r resource.Release, target rendering) error {
	chart, values, err := load(r, r.Values)
	if err != nil {
		return err
	}
	if err := chartutil.ProcessDependencies(chart, values); err != nil {
		return err
	}
	var scale secretScale
	revision := &release.Release{Name: r.Name, Namespace: r.Namespace, Info: &release.Info{}, Chart: chart, Config: values, Manifest: target.manifest, Hooks: target.hooks}
	if err := driver.NewSecrets(&scale).Create(r.Name, revision); err != nil || scale.bytes <= corev1.MaxSecretSize {
		return err
	}
	return remedy.With(fmt.Errorf("the release needs %d KiB in Helm's Secret, which holds at most %d KiB", (scale.bytes+1023)>>10, corev1.MaxSecretSize>>10),
		remedy.Do("exclude large files with .helmignore, or move large objects to spec.addons.manifests"))
}

// secretScale measures the Secret that Helm's storage driver would create.
type secretScale struct {
	typedcorev1.SecretInterface
	bytes int
}

func (s *secretScale) Create(_ context.Context, secret *corev1.Secret, _ metav1.CreateOptions) (*corev1.Secret, error) {
	for _, value := range secret.Data {
		s.bytes += len(value)
	}
	return secret, nil
}
