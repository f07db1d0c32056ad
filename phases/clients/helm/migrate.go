package helm

import (
	"bytes"
	"context"
	"time"

	"helm.sh/helm/v4/pkg/release/common"
	release "helm.sh/helm/v4/pkg/release/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
)

// appliedWithoutRelease reports whether a version of clusterctl that created no releases applied the chart. Objects that
// outlive the removal of a chart are no evidence.
func appliedWithoutRelease(live liveObjects) bool {
	for _, o := range live {
		if kube.Owned(o) && kube.ReleaseOf(o) == "" && !kube.MayHoldData(o) {
			return true
		}
	}
	return false
}

// migrate turns an install into a migration: the live objects become revision 1, and no install hook runs. If they
// differ from the chart, an ordinary upgrade follows.
func (r *renderer) migrate(ctx context.Context, c *change, live liveObjects) error {
	if err := r.pin(ctx, c, 1, live); err != nil {
		return err
	}
	loaded, values, err := load(r.release, r.release.Values)
	if err != nil {
		return err
	}
	now := time.Now()
	c.operation, c.why = none, "adopt the existing objects into a new Helm release"
	c.baseline = &release.Release{
		Name: r.release.Name, Namespace: r.release.Namespace, Version: 1, Chart: loaded, Config: values,
		Manifest: c.target.manifest, Hooks: c.target.hooks,
		Labels: revisionLabels(r.release, 1), ApplyMethod: string(release.ApplyMethodServerSideApply),
		Info: &release.Info{FirstDeployed: now, LastDeployed: now, Status: common.StatusDeployed, Description: "Migrated by clusterctl"},
	}
	c.baseline.Labels[migratedLabel] = "true"
	if same, err := r.unchanged(ctx, c.target, live); err != nil || same {
		return err
	}
	c.operation, c.why = upgrade, c.why+", then upgrade it"
	c.baseline.Labels[chartLabel] = unknownChart
	if c.baseline.Manifest, err = liveManifest(c.target, live); err != nil {
		return err
	}
	if c.target, c.passwords, err = r.renderStable(ctx, 2); err != nil {
		return err
	}
	return r.pin(ctx, c, 2, live)
}

// unchanged reports whether the live objects are what the chart renders.
func (r *renderer) unchanged(ctx context.Context, target rendering, live liveObjects) (bool, error) {
	for _, m := range target.objects {
		if live[m.Key()] == nil {
			return false, nil
		}
		if m.Object.GetKind() == "Namespace" || r.release.Missing != nil { // applied earlier in the run, or not comparable
			continue
		}
		if selfDeleting(m) { // without a release, Jobs were applied without their TTL
			m.Object = m.Object.DeepCopy()
			unstructured.RemoveNestedField(m.Object.Object, "spec", "ttlSecondsAfterFinished")
		}
		if same, err := r.api.Matches(ctx, m, live[m.Key()]); err != nil || !same {
			return false, err
		}
	}
	return true, nil
}

// liveManifest returns the objects as they were last applied, so that "helm rollback" can return to them.
func liveManifest(target rendering, live liveObjects) (string, error) {
	var objects []resource.Manifest
	for _, m := range target.objects {
		o := live[m.Key()]
		if o == nil {
			continue
		}
		applied, err := kube.AppliedFields(o, kube.FieldManager)
		if err != nil {
			return "", err
		}
		if isSecret(o) { // stringData is stored as data
			applied.Object["data"] = o.Object["data"]
		}
		objects = append(objects, resource.Manifest{Object: applied})
	}
	return marshal(objects)
}

func marshal(objects []resource.Manifest) (string, error) {
	var out bytes.Buffer
	for _, m := range objects {
		text, err := yaml.Marshal(m.Object.Object)
		if err != nil {
			return "", err
		}
		out.WriteString("---\n")
		out.Write(text)
	}
	return out.String(), nil
}
