package helm

import (
	"helm.sh/helm/v4/pkg/release/common"
	release "helm.sh/helm/v4/pkg/release/v1"

	"clusterctl/components/resource"
)

// Revisions is the Helm storage of a cluster that exists only as a model, by the titles of its releases.
type Revisions map[string]history

// deploy records a rendering as the first revision of a release. It does nothing for a nil map.
func (all Revisions) deploy(r resource.Release, rendered rendering) error {
	if all == nil {
		return nil
	}
	chart, values, err := load(r, r.Values)
	all[r.Title()] = history{{Name: r.Name, Namespace: r.Namespace, Version: 1, Info: &release.Info{Status: common.StatusDeployed},
		Chart: chart, Config: values, Manifest: rendered.manifest, Hooks: rendered.hooks, Labels: revisionLabels(r, 1)}}
	return err
}
