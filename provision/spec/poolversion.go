package spec

import (
	"fmt"
	"regexp"

	"github.com/hashicorp/go-version"

	"clusterctl/provision/remedy"
)

// NodeSkew is how many minor versions a kubelet or kube-proxy may be older than an API server (Kubernetes, "Version Skew
// Policy").
const NodeSkew = 3

// HeldPools returns the version of each pool that stays older than a version of the cluster. No pool is ever newer: during
// a chain of upgrades or an emulation, a pool with a newer version follows the cluster.
func (c *Cluster) HeldPools(cluster string) map[string]string {
	out := map[string]string{}
	for _, p := range c.Spec.Workers {
		if p.KubernetesVersion != "" && older(p.KubernetesVersion, cluster) {
			out[p.Name] = p.KubernetesVersion
		}
	}
	return out
}

func older(a, b string) bool {
	one, err := version.NewSemver(a)
	two, other := version.NewSemver(b)
	return err == nil && other == nil && one.LessThan(two)
}

func (v *validator) checkPoolVersions() {
	s := v.c.Spec
	cluster, unknown := version.NewSemver(s.Kubernetes.Version)
	for i, p := range s.Workers {
		path := at("workers").Index(i).Child("kubernetesVersion")
		pool, err := version.NewSemver(p.KubernetesVersion)
		switch {
		case p.KubernetesVersion == "":
		case err != nil || !regexp.MustCompile(versionPattern).MatchString(p.KubernetesVersion):
			v.add(path, "must be x.y.z, got "+p.KubernetesVersion, nil)
		case unknown != nil: // checkKubernetes reports it.
		case cluster.LessThan(pool):
			v.add(path, fmt.Sprintf("%s is newer than spec.kubernetes.version, %s", p.KubernetesVersion, s.Kubernetes.Version),
				remedy.Do("to upgrade only this pool, raise spec.kubernetes.version and set kubernetesVersion on the other pools"))
		case pool.Segments()[0] != cluster.Segments()[0] || pool.Segments()[1]+NodeSkew < cluster.Segments()[1]:
			v.add(path, fmt.Sprintf("%s is more than %d minor versions behind spec.kubernetes.version, %s", p.KubernetesVersion, NodeSkew, s.Kubernetes.Version),
				remedy.Do("upgrade the pool first"))
		case pool.LessThan(cluster) && s.Bundle != nil && s.Bundle.Digest != "":
			v.add(path, "needs the bundle of a second version, but spec.bundle.digest allows only one", remedy.Do("verify the bundles with spec.bundle.keyPath instead of a digest"))
		}
	}
}
