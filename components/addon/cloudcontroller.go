package addon

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// controllerFirst moves the cloud controller's add-on to the front, with its dependencies and with the earlier add-ons
// that have only configuration, such as the Secret with its credentials.
func controllerFirst(ctx context.Context, controller string, entries []entry, files source.Reader) ([]entry, error) {
	index := slices.IndexFunc(entries, func(e entry) bool { return e.Name == controller })
	if index < 0 {
		return entries, nil
	}
	needed := []string{controller}
	var front, rest []entry
	for _, e := range slices.Backward(entries[:index+1]) {
		e.first = slices.Contains(needed, e.Name)
		if !e.first && e.Manifests != nil && len(e.After) == 0 {
			objects, err := e.read(ctx, files)
			if err != nil {
				return nil, err
			}
			e.first = isPrerequisite(objects) && !slices.ContainsFunc(objects, isCRD)
		}
		if !e.first {
			rest = slices.Insert(rest, 0, e)
			continue
		}
		needed = append(needed, e.After...)
		e.After = nil // Most pods cannot start before the controller has initialized the nodes.
		front = slices.Insert(front, 0, e)
	}
	return slices.Concat(front, rest, entries[index+1:]), nil
}

func isCRD(o resource.Resource) bool {
	m, ok := o.(resource.Manifest)
	return ok && m.Object.GetKind() == "CustomResourceDefinition"
}

// scrapeExternalIPs lets metrics-server reach the nodes for which an add-on's cloud controller reports no InternalIP.
func scrapeExternalIPs(c *spec.Cluster, addons []Addon) error {
	if c.Spec.Provider.CloudControllerAddon() == "" {
		return nil
	}
	for _, a := range addons {
		for i, o := range a.Objects {
			if o.Key().Name != "Deployment.apps/kube-system/metrics-server" {
				continue
			}
			fields := o.(resource.Manifest).Object.DeepCopy().Object
			containers, _, err := unstructured.NestedFieldNoCopy(fields, "spec", "template", "spec", "containers")
			if err != nil {
				return fmt.Errorf("cannot configure metrics-server: %w", err)
			}
			const flag = "--kubelet-preferred-address-types=InternalIP"
			args := containers.([]any)[0].(map[string]any)["args"].([]any)
			args[slices.Index(args, any(flag))] = flag + ",ExternalIP"
			if a.Objects[i], err = resource.ManifestOf(fields); err != nil {
				return err
			}
		}
	}
	return nil
}
