package addon

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// entry is an add-on of the spec. See Addon for overtaken and first.
type entry struct {
	spec.AddonEntry
	overtaken, first bool
}

func (e entry) read(ctx context.Context, files source.Reader) (objects []resource.Resource, err error) {
	if e.Manifests != nil {
		objects, err = files.Manifests(*e.Manifests)
	} else {
		objects, err = files.Chart(ctx, *e.Chart)
	}
	if err != nil {
		return nil, &spec.AddonError{Entry: e.AddonEntry, Err: err}
	}
	return objects, nil
}

// installOrder returns the spec's add-ons, with those of the cloud controller and the pod network as early as possible.
func installOrder(ctx context.Context, c *spec.Cluster, files source.Reader) ([]entry, error) {
	var entries []entry
	for _, e := range c.AddonOrder() {
		if n := c.Spec.Network; n.IsPreset() && e.Name == n.CNI {
			chart, err := PresetChart(c, files)
			if err != nil {
				return nil, err
			}
			e.Chart = &chart
		}
		entries = append(entries, entry{AddonEntry: e})
	}
	entries, err := controllerFirst(ctx, c.Spec.Provider.CloudControllerAddon(), entries, files)
	agent := c.Spec.Network.Agent()
	if err != nil || agent == "" {
		return entries, err
	}
	ahead := map[string]bool{}
	for i, e := range entries {
		objects, err := e.read(ctx, files)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(objects, func(o resource.Resource) bool { return installsAgent(o, agent) }) {
			ahead[e.Name] = true
			return append(moveAhead(entries[:i+1], ahead), entries[i+1:]...), nil
		}
		ahead[e.Name] = e.first || isPrerequisite(objects)
	}
	return entries, nil
}

// moveAhead moves the named entries and their dependencies to the front. Each entry must follow its dependencies.
func moveAhead(entries []entry, ahead map[string]bool) []entry {
	var front, rest []entry
	for _, e := range slices.Backward(entries) {
		if !ahead[e.Name] {
			e.overtaken = true
			rest = slices.Insert(rest, 0, e)
			continue
		}
		for _, name := range e.After {
			ahead[name] = true
		}
		e.After = nil // No pod can become ready before the network is installed.
		front = slices.Insert(front, 0, e)
	}
	return append(front, rest...)
}

// agentCharts matches the name and version of the vendor's chart, by the name of the DaemonSet that it leads to.
var agentCharts = map[string]*regexp.Regexp{
	"cilium":      regexp.MustCompile(`^cilium-v?\d`),
	"calico-node": regexp.MustCompile(`^tigera-operator-v?\d`),
}

// installsAgent reports whether an object or a release leads to the DaemonSet with this namespace/name.
func installsAgent(o resource.Resource, agent string) bool {
	if r, ok := o.(resource.Release); ok {
		_, name, _ := strings.Cut(agent, "/")
		chart, known := agentCharts[name]
		return known && chart.MatchString(r.Chart) || r.Namespace+"/"+r.Name == agent
	}
	return o.Key().Name == "DaemonSet.apps/"+agent
}

// isPrerequisite reports whether the network may need an add-on: it has CRDs, or it has only configuration.
func isPrerequisite(objects []resource.Resource) bool {
	const crd = "CustomResourceDefinition"
	configuration := []string{"Namespace", "Secret", "ConfigMap", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding", "PriorityClass"}
	onlyConfiguration := true
	for _, o := range objects {
		switch o := o.(type) {
		case resource.Manifest:
			if o.Object.GetKind() == crd {
				return true
			}
			onlyConfiguration = onlyConfiguration && slices.Contains(configuration, o.Object.GetKind())
		case resource.Release:
			if slices.ContainsFunc(o.Files, func(f resource.ChartFile) bool { return bytes.Contains(f.Data, []byte("kind: "+crd)) }) {
				return true
			}
			onlyConfiguration = false
		}
	}
	return onlyConfiguration
}
